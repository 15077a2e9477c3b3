// Runs failover::MembershipChange on a cluster: for join, remove, alter, witness and config set.
#include <fmt/format.h>

#include <algorithm>

#include "commands/etcd_change.hpp"
#include "commands/member_catalog.hpp"
#include "commands/member_checks.hpp"
#include "commands/member_versions.hpp"
#include "commands/poolers.hpp"
#include "commands/witness.hpp"
#include "config/etcd.hpp"
#include "config/moves.hpp"
#include "etcd/setup.hpp"
#include "failover/membership/change.hpp"
#include "failover/membership/change_checks.hpp"
#include "failover/membership/etcd_vote_change.hpp"
#include "failover/membership/members.hpp"
#include "model/load_balancers.hpp"
#include "model/login.hpp"
#include "model/slot_names.hpp"
#include "monitor/observer.hpp"
#include "node/pooler/console.hpp"
#include "operation/preconditions.hpp"
#include "os/blocking.hpp"
#include "server/synchronous_commit.hpp"

namespace pgcm::commands {
namespace {

class MembersCommand {
  public:
    MembersCommand(asio::io_context& io, const config::Config& config, MembersRequest request)
        : io_(io), request_(std::move(request)) {
        describe_request();
        observe(config);
    }

    asio::awaitable<Result<CommandResult>> run() {
        answer_.report = {"members", request_.dry_run, {}};
        co_await probe();
        preserve_replication_source();

        auto done = co_await load_membership();
        if (done) done = co_await check_member_exists();
        if (done) done = co_await check_request();
        if (done && request_.dry_run) done = co_await run_steps();
        if (done && !request_.dry_run) done = co_await carry_out_request();
        if (done && request_.removes) note_load_balancers();
        if (!done) co_return fail(done.error());
        co_return answer_;
    }

  private:
    using Change = failover::MembershipChange;
    using Outcome = asio::awaitable<Result<void>>;
    static constexpr milliseconds probe_interval = 200ms;
    static constexpr milliseconds reload_grace_period = 2s;

    void describe_request() {
        const auto describe = [this](const std::string& verb, const NodeName& member, const std::string& effect) {
            member_ = member;
            answer_.action = verb + " " + member.str();
            summary_ = member.str() + " will " + effect;
        };
        if (request_.adds) describe("add", request_.adds->name, "be a member of the cluster.");
        if (request_.alters) describe("alter", request_.alters->node, "be reconfigured.");
        if (request_.removes)
            describe("remove", *request_.removes,
                     "be removed from the cluster. Its agent exits, its replication slot is dropped, and its server "
                     "and data stay as they are: stop that server yourself.");
        if (request_.adds_witness) describe("add witness", request_.adds_witness->name, "vote as a witness.");
        if (request_.removes_witness) describe("remove witness", *request_.removes_witness, "no longer vote.");
        if (request_.reconfigures) {
            answer_.action = request_.reconfigures->action;
            summary_ = "The configuration of all nodes will change: " + answer_.action + ".";
        }
    }

    void observe(config::Config config) {
        observer_.reset();
        config_ = std::move(config);
        observer_.emplace(io_.get_executor(), config_, clock_);
    }

    asio::awaitable<void> probe(bool with_inventory = false) {
        co_await observer_->look(with_inventory);
        answer_.view = observer_->view();
    }

    server::ServerConnection connection_to(const NodeName& node) {
        return {io_.get_executor(), resolver_, config_.reach(*config_.find(node)), node.str(), config_.command_timeout};
    }

    Outcome check_request() {
        auto done = plan_request();
        if (done) done = co_await check_connections();
        if (done) done = co_await require_pooler_files();
        if (done) done = co_await check_cluster();
        if (done && request_.agree && !request_.dry_run)
            done = request_.agree(summary_ + consequences(config_.policy, target_.policy));
        if (done && request_.note_values) request_.note_values(changed_values(original_, target_));
        co_return done;
    }

    Outcome carry_out_request() {
        using Votes = failover::EtcdVoteChange;
        Votes votes{config_.lease.etcd.votes, config::intended_etcd_votes(target_), answer_.view};
        for (bool is_planned = true;; is_planned = false) {
            const auto instruction = votes.advance(config_.lease.etcd.votes, answer_.view);
            if (std::holds_alternative<Votes::Done>(instruction)) co_return Result<void>{};

            const auto* wanted = std::get_if<Votes::SetVotes>(&instruction);
            auto work = wanted != nullptr ? change_etcd_votes(wanted->votes) : make_requested_change(is_planned);
            if (auto done = co_await std::move(work); !done) co_return done;
        }
    }

    Outcome make_requested_change(bool is_planned) {
        auto done = is_planned ? Result<void>{} : plan_request();
        const bool drops_etcd = config_.lease.etcd.votes > 0 && target_.lease.etcd.votes == 0;
        const auto before = stored_.edition;
        if (done) done = co_await run_steps();
        if (!done && stored_.edition != before && can_undo()) {
            const auto undone = co_await undo();
            done.error().what +=
                undone ? "; the change was undone" : "; its undo is not complete: " + undone.error().what;
        }
        if (done && failover::replaces_standby(planned_)) note_lost_standby();
        // An etcd that is lost for good must not keep the cluster from leaving it.
        if (done && drops_etcd) (void)co_await etcd::release_name(original_, stored_.edition);
        co_return done;
    }

    // An intermediate version may block commits. Once the voters have changed, the way forward is the shorter one.
    bool can_undo() const {
        return stored_.transition && config_.policy.voter_names() == original_.policy.voter_names();
    }

    Outcome undo() {
        auto original = requested_configuration(original_, {});
        if (!original) co_return fail(original.error());
        if (auto planned = plan(std::move(*original)); !planned) co_return planned;
        if (auto why = failover::against_request(planned_, answer_.view); !why.empty()) co_return fail(std::move(why));
        co_return co_await run_as_one_step("undo", "restore the previous membership");
    }

    void note_lost_standby() {
        const auto& nodes = planned_.current.nodes;
        const auto& lost = (nodes.front().name == planned_.primary ? nodes.back() : nodes.front()).name.str();
        const auto& step = answer_.report.steps.emplace_back(server::step_of(
            std::string{lost_standby_step}, "remove " + lost, StepState::skipped,
            fmt::format("no node may fail while {0} is down; if it is lost for good, run: pgcm remove {0}", lost)));
        if (request_.progress) request_.progress(step);
    }

    void note_load_balancers() {
        const auto addresses = load_balancers_text(answer_.view);
        if (addresses.empty()) return;
        const auto& step = answer_.report.steps.emplace_back(server::step_of(
            "load_balancers", "remove " + member_.str() + " from the load balancer at " + addresses, StepState::skipped,
            "pgcm-routes does that where it runs; elsewhere, delete that server from its configuration"));
        if (request_.progress) request_.progress(step);
    }

    Outcome change_etcd_votes(int votes) {
        auto target = with_etcd_votes(intended_configuration(config_, stored_.transition), votes);
        if (!target) co_return fail(target.error());
        auto done = plan(std::move(*target));
        if (!done) co_return done;

        std::string what = fmt::format("give etcd {} of {} votes", target_.lease.etcd.votes, target_.policy.voters());
        co_return co_await run_as_one_step("etcd_votes", std::move(what));
    }

    Outcome run_as_one_step(std::string name, std::string what) {
        planned_.drops_slot = false;
        change_.emplace(planned_);
        auto& primary = primary_connection();
        auto done = co_await lock_membership(primary, config_.cluster);
        const auto work = [&]() -> Outcome {
            while (done && !change_->is_done()) done = co_await run_machine(primary);
            co_return done;
        };
        co_return co_await server::run_step(answer_.report, request_.progress, name, what, work);
    }

    // It holds the membership lock from one change to the next.
    server::ServerConnection& primary_connection() {
        const auto& node = planned_.primary;
        return primaries_
            .try_emplace(node, io_.get_executor(), resolver_, config_.reach(*config_.find(node)), node.str(),
                         config_.command_timeout)
            .first->second;
    }

    // --- checks, which change nothing

    // A cascading or delayed standby joins as such.
    void preserve_replication_source() {
        auto& node = request_.adds;
        const auto* seen = node ? answer_.view.find(member_) : nullptr;
        if (seen == nullptr || node->passive) return;
        const auto* source = upstream_of(*seen, config_.policy);
        const auto* upstream = source != nullptr ? answer_.view.find(source->name) : nullptr;
        if (upstream != nullptr && accepts_as(Role::standby, *upstream)) node->follows = source->name.str();
        if (accepts_as(Role::standby, *seen)) node->delay = std::max(node->delay, seen->replay_delay.value_or(0ms));
    }

    Result<config::Membership> local_membership() const {
        if (auto kept = config::kept_members(config_.state_dir, config_.cluster)) return *kept;

        // The file of a new host has its node already; those of the other hosts do not.
        auto config = config_;
        if (request_.adds) std::erase_if(config.nodes, [&](const auto& node) { return node.name == member_; });
        config.lease.etcd.votes = config::intended_etcd_votes(config);
        return config::members_of(config, config.policy.members);
    }

    // A host that is no member yet, or whose agent was down, has an older version.
    Outcome load_membership() {
        auto members = local_membership();
        if (const auto* newest = failover::newest_list(answer_.view, config_.policy)) {
            auto node = connection_to(newest->node);
            members = co_await read_membership(node);
        }
        if (!members) co_return fail(members.error());
        auto config = configuration_with(config_, *members);
        if (!config) co_return fail(config.error());

        // The next version stores the addresses that this host has verified.
        members = config::with_verified_moves(*members, *config, config::read_moves(config_.state_dir));
        config = configuration_with(config_, *members);
        if (!config) co_return fail(config.error());

        stored_ = std::move(*members);
        observe(std::move(*config));
        co_await probe();
        co_return Result<void>{};
    }

    Outcome check_member_exists() {
        const bool is_witness = std::ranges::contains(config_.witnesses, member_, &config::Witness::name);
        if (std::ranges::contains(config::etcd_voters(config_), member_) && !request_.adds && !request_.adds_witness)
            co_return fail(ErrorCode::usage, member_.str() + " is a vote of lease.etcd",
                           "pgcm config unset lease.etcd");
        if (request_.removes_witness && !is_witness)
            co_return fail(ErrorCode::usage, member_.str() + " is not a witness of the cluster",
                           "`pgcm status` lists them");
        if (!request_.removes || config_.find(member_) != nullptr) co_return Result<void>{};

        co_await probe(true);
        if (has_leftover_slot()) co_return Result<void>{};
        const char* hint = is_witness ? "use `pgcm witness remove`" : "`pgcm status` lists them";
        co_return fail(ErrorCode::usage, member_.str() + " is not a node of the cluster", hint);
    }

    // A removal was interrupted before its last step. A misspelled name may map to the slot of a member, or,
    // without our prefix, to one of the site's own.
    bool has_leftover_slot() const {
        const auto slot = slot_name(config_.server.slot, member_);
        const auto uses_slot = [&](const auto& node) { return slot_name(config_.server.slot, node.name) == slot; };
        const auto has_slot = [&](const Observation* primary) {
            const auto& inventory = primary->inventory;
            const auto is_it = [&](const Slot& found) { return found.name == slot && found.physical; };
            return inventory && inventory->slots && std::ranges::any_of(*inventory->slots, is_it);
        };
        return has_own_prefix(config_.server.slot, slot) && std::ranges::none_of(config_.nodes, uses_slot) &&
               std::ranges::any_of(primaries(answer_.view, cluster_system(answer_.view)), has_slot);
    }

    Result<void> plan_request() {
        const auto current = intended_configuration(config_, stored_.transition);
        auto target = requested_configuration(current, request_);
        if (!target) return fail(target.error());

        const auto votes =
            failover::etcd_votes_during(current.lease.etcd.votes, config::intended_etcd_votes(*target), answer_.view);
        return plan(std::move(*target), std::max(votes, 1));
    }

    // As if etcd had no more than so many votes, before and after.
    Result<void> plan(config::Config target, int etcd_votes = std::numeric_limits<int>::max()) {
        const auto unfinished = stored_.transition;
        original_ = intended_configuration(config_, unfinished);
        target_ = std::move(target);

        const auto serving = primaries(answer_.view, cluster_system(answer_.view));
        if (serving.size() > 1) return operation::many_primaries();
        if (serving.empty()) return operation::no_primary(answer_.view);
        const auto primary = serving.front()->node;
        if (const auto* after = target_.find(primary); after == nullptr || after->is_copy())
            return fail(ErrorCode::refused, primary.str() + " is the primary",
                        "make another node primary first: pgcm switchover");

        planned_ = {.current = policy_with_etcd_votes(config_, etcd_votes),
                    .target = policy_with_etcd_votes(target_, etcd_votes),
                    .primary = primary,
                    .unfinished = unfinished,
                    .needs_upgraded_agents = request_.reconfigures || request_.adds_witness,
                    .drops_slot = request_.removes && !config_.server.slot.empty(),
                    .timeout = config_.command_timeout,
                    .tests_logins = has_new_witness() || has_new_etcd()};
        planned_.lacks_standby =
            !failover::against_replication(*serving.front(), planned_.current, Lsn{}, answer_.view).empty();
        const bool has_tags = std::ranges::any_of(target_.nodes, [](const auto& node) { return !node.tags.empty(); });
        planned_.least_protocol = protocol_needed_by(target_);
        if (has_tags || planned_.least_protocol >= failover::protocol_with_sites) planned_.needs_upgraded_agents = true;
        change_.emplace(planned_);
        return {};
    }

    bool has_new_witness() const { return target_.witnesses.size() > original_.witnesses.size(); }
    bool has_new_etcd() const { return proposes_etcd(original_, target_); }
    std::string system_identifier() const { return std::to_string(cluster_system(answer_.view).value_or(0)); }

    Outcome check_connections() {
        if (request_.alters) co_return co_await test_new_addresses(config_, target_, member_, answer_.view);
        if (has_new_witness()) co_return co_await check_new_witness(config_, *request_.adds_witness, answer_.view);
        if (has_new_etcd()) co_return co_await check_proposed_etcd(original_, target_, system_identifier());

        // A witness that is down does not fail a join, just as a node that is down does not.
        for (const auto& witness : answer_.view.witnesses)
            if (request_.adds && rejects_login(witness))
                co_return fail(
                    ErrorCode::refused,
                    fmt::format("could not log in to the witness {}: {}", witness.node.str(), witness.message),
                    "check its pg_hba.conf and the password file of this host, then run pgcm join again");
        co_return Result<void>{};
    }

    // The files are written from the membership, so a new node has none yet, and joins as nofailover.
    Outcome require_pooler_files() {
        const auto missing = co_await find_missing_pooler_file(original_, target_);
        if (!missing || (!missing->is_certain && !request_.adds)) co_return Result<void>{};

        const auto& node = missing->node.str();
        const auto problem = fmt::format("pooler {} {} for {}", missing->pooler.str(),
                                         missing->is_certain ? "has no file" : "could not be asked for its file", node);
        const auto remedy = fmt::format("{}; then run: pgcm alter {} nofailover=false", node::pooler_files_hint, node);
        if (!request_.adds)
            co_return fail(ErrorCode::refused, problem, "make this change with nofailover=true; " + remedy);

        request_.adds->nofailover = true;
        const auto& step = answer_.report.steps.emplace_back(
            server::step_of(std::string{pooler_files_step}, "allow the promotion of " + node, StepState::skipped,
                            fmt::format("{}, which therefore has nofailover = true: {}", problem, remedy)));
        if (request_.progress) request_.progress(step);
        co_return plan_request();
    }

    // A joining standby may still be catching up, so a join waits instead of being refused.
    Outcome check_cluster() {
        const auto deadline = clock_.now() + reload_grace_period;
        for (;;) {
            auto why = failover::against_request(planned_, answer_.view);
            if (why.empty()) why = against_absent_agents(original_, target_, answer_.view);
            if (why.empty() || request_.adds) co_return Result<void>{};
            if (clock_.now() >= deadline)
                co_return fail(ErrorCode::refused, "cannot " + answer_.action + ": " + why,
                               "check `pgcm status`, then retry");
            co_await server::pause_for(probe_interval);
            co_await probe();
        }
    }

    // --- steps

    std::string description_of(failover::ChangeStepKind kind) const {
        using enum failover::ChangeStepKind;
        const auto& primary = planned_.primary.str();
        const auto standby = member_.str().empty() ? "a node" : member_.str();
        switch (kind) {
            case test_witness: return "test the login of every agent on " + (has_new_etcd() ? "etcd" : member_.str());
            case prepare: return "prepare the standbys for the new failover rules";
            case do_without: return "remove " + standby + " from the synchronous standbys";
            case list: return "store the new membership on " + primary;
            case count_on: return "add " + standby + " to the synchronous standbys";
            case activate: return "activate the new failover rules on the standbys";
            case adopt: return "wait until all agents use the new membership";
            case drop_slot: break;
        }
        return "drop the slot " + slot_name(original_.server.slot, member_) + " on " + primary;
    }

    Outcome run_steps() {
        auto& primary = primary_connection();
        if (!request_.dry_run)
            if (auto locked = co_await lock_membership(primary, config_.cluster); !locked) co_return locked;

        for (const auto& step : change_->steps()) {
            const auto work = [&] {
                return step.kind == failover::ChangeStepKind::test_witness ? run_witness_test(primary)
                                                                           : run_machine(primary);
            };
            std::string name{name_of(step.kind)};
            auto done =
                co_await server::run_step(answer_.report, request_.progress, name, description_of(step.kind), work);
            if (!done) co_return done;
        }
        co_return Result<void>{};
    }

    Outcome run_witness_test(server::ServerConnection& primary) {
        // Another command may have added this witness since the checks; its record must stay.
        const auto stored = co_await read_membership(primary);
        if (!stored) co_return fail(stored.error());
        if (stored->edition > stored_.edition) co_return co_await run_machine(primary);
        if (has_new_etcd()) co_return co_await run_etcd_test(primary);

        auto done = co_await reset_witness_record(config_, *request_.adds_witness);
        if (done) done = co_await run_machine(primary);
        if (!done) (void)co_await drop_witness_record(config_, *request_.adds_witness);
        co_return done;
    }

    Outcome run_etcd_test(server::ServerConnection& primary) {
        const bool is_first_use = original_.lease.etcd.votes == 0;
        auto done = Result<void>{};
        if (is_first_use) done = co_await etcd::claim_name(target_, system_identifier());
        if (!done) co_return done;

        done = co_await etcd::clear_logins(target_);
        if (done) done = co_await run_machine(primary);
        if (!done && is_first_use) (void)co_await etcd::release_name(target_, stored_.edition);
        if (done) done = co_await etcd::clear_logins(target_);
        co_return done;
    }

    Outcome record(const Change::RecordOnWitness& instruction) {
        const auto witness = std::ranges::find(config_.witnesses, instruction.witness, &config::Witness::name);
        if (witness == config_.witnesses.end())
            co_return co_await etcd::record_membership(config_, instruction.edition);
        co_return co_await record_on_witness(config_, *witness, instruction.edition);
    }

    asio::awaitable<Result<std::vector<NodeName>>> read_logins() {
        if (has_new_etcd()) co_return co_await etcd::read_logins(target_);
        co_return co_await read_witness_logins(config_, *request_.adds_witness);
    }

    // Until the end of the step.
    Outcome run_machine(server::ServerConnection& primary) {
        for (;;) {
            co_await probe();
            const auto instruction = change_->advance(answer_.view, config_.policy);
            if (std::holds_alternative<Change::StepDone>(instruction)) co_return Result<void>{};
            if (auto done = co_await execute(instruction, primary); !done) co_return done;
        }
    }

    Outcome execute(const Change::Instruction& instruction, server::ServerConnection& primary) {
        if (const auto* error = std::get_if<Error>(&instruction))
            co_return fail(error->code, error->what + witness_failure_, error->hint);
        if (const auto* version = std::get_if<Change::Store>(&instruction)) co_return co_await store(*version, primary);
        if (std::holds_alternative<Change::DropSlot>(instruction))
            co_return co_await drop_member_slot(primary, slot_name(original_.server.slot, member_));

        if (const auto* wanted = std::get_if<Change::RecordOnWitness>(&instruction)) {
            const auto recorded = co_await record(*wanted);
            if (recorded)
                change_->witness_recorded(wanted->witness);
            else
                witness_failure_ = "; " + recorded.error().what;
            co_return Result<void>{};
        }

        if (std::holds_alternative<Change::TestCommit>(instruction)) {
            const auto waits = co_await server::does_commit_wait(primary);
            if (!waits) co_return fail(waits.error());
            if (*waits) change_->commit_waited();
        }

        co_await server::pause_for(probe_interval);
        if (std::holds_alternative<Change::ReadWitnessLogins>(instruction)) {
            auto nodes = co_await read_logins();
            if (nodes) change_->witness_logins(std::move(*nodes));
        }
        co_return Result<void>{};
    }

    Result<config::Membership> membership_for(const failover::MembersVersion& version) const {
        using Base = failover::MembersVersion::Base;
        if (version.base == Base::stored) {
            auto members = stored_;
            members.proposed_etcd.clear();
            members.proposed_witness.reset();
            if (version.proposes_witness && has_new_etcd()) members.proposed_etcd = target_.lease.etcd.endpoints;
            if (version.proposes_witness && !has_new_etcd()) members.proposed_witness = request_.adds_witness;
            return members;
        }
        return membership_version(version.base == Base::target ? target_ : original_, version.transition);
    }

    Outcome store(const Change::Store& instruction, server::ServerConnection& primary) {
        auto members = membership_for(instruction.version);
        if (!members) co_return fail(members.error());
        members->edition = instruction.edition;
        auto next = configuration_with(config_, *members);
        if (!next) co_return fail(next.error());

        auto done = co_await replace_membership(primary, config_.cluster, stored_.edition, *members);
        if (!done) co_return done;
        stored_ = std::move(*members);
        observe(std::move(*next));
        co_return done;
    }

    asio::io_context& io_;
    MembersRequest request_;
    NodeName member_;  // that is added, removed or altered
    std::string summary_;
    SystemClock clock_;
    postgres::Resolver resolver_;
    config::Membership stored_;  // the newest version
    config::Config config_;      // by that version
    config::Config original_;
    config::Config target_;
    std::optional<monitor::Observer> observer_;
    failover::ChangeRequest planned_;
    std::optional<Change> change_;
    std::map<NodeName, server::ServerConnection> primaries_;
    std::string witness_failure_;
    CommandResult answer_;
};

}  // namespace

Result<CommandResult> change_members(config::Config config, const MembersRequest& request) {
    asio::io_context io{1};
    MembersCommand command(io, config, request);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
