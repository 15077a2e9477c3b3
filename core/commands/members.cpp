#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>

#include "commands/shared.hpp"
#include "config/load.hpp"
#include "failover/members.hpp"
#include "failover/sync_names.hpp"
#include "model/sync_set.hpp"
#include "monitor/observer.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "postgres/lock_keys.hpp"
#include "postgres/role_settings.hpp"
#include "server/server_connection.hpp"

namespace pgcm::commands {
namespace {

using Done = asio::awaitable<Result<void>>;

constexpr milliseconds between_looks = 200ms;
// Beside postgres::lease_object, in the class of the locks by which standbys take turns.
constexpr int members_object = 2;

class MembersCommand {
  public:
    MembersCommand(asio::io_context& io, const config::Config& config, const MembersRequest& request)
        : io_(io),
          request_(request),
          adds_(request.adds),
          node_(request.removes ? *request.removes
                : request.adds  ? request.adds->name
                                : request.alters->node) {
        work_by(config);
    }

    asio::awaitable<Result<CommandResult>> run() {
        co_await observer_->look(false);
        answer_.view = observer_->view();
        answer_.report = {"members", request_.dry_run, {}};
        answer_.action = (request_.removes ? "remove " : request_.adds ? "add " : "alter ") + node_.str();
        keep_its_ways();
        if (auto known = co_await learn_list(); !known) co_return fail(known.error());
        auto next = changed(config_);
        if (!next) co_return fail(next.error());
        const auto serving = primaries(answer_.view, cluster_system(answer_.view));
        if (serving.size() > 1) co_return many_primaries();
        if (serving.empty()) co_return no_primary(answer_.view);
        primary_ = serving.front()->node;
        const auto* after = next->find(node_);
        if (node_ == primary_ && (after == nullptr || after->is_copy()))
            co_return fail(ErrorCode::refused, primary_.str() + " is the primary",
                           "make another node primary first: pgcm switchover");
        if (auto leads = co_await try_addresses(*next); !leads) co_return fail(leads.error());
        if (request_.agree && !request_.dry_run)
            if (auto agreed = request_.agree(plan(*next)); !agreed) co_return fail(agreed.error());
        auto done = co_await carry_out(counts(after));
        if (!done) co_return fail(done.error());
        co_return answer_;
    }

  private:
    // A host that is no member yet, or whose agent was down, knows an older list.
    asio::awaitable<Result<void>> learn_list() {
        const auto* newest = failover::newest_list(answer_.view, config_.policy);
        if (newest == nullptr) co_return forget_new_node();
        server::ServerConnection node{io_.get_executor(), resolver_, config_.reach(*config_.find(newest->node)),
                                      newest->node.str(), config_.command_timeout};
        const auto told = co_await node.get("read the members on", postgres::read_setting(postgres::members_setting));
        if (!told) co_return fail(told.error());
        const auto members = config::read_setting(told->single().value_or(""));
        if (!members) co_return fail("could not parse the membership stored on " + newest->node.str());
        auto config = by_list(*members);
        if (!config) co_return fail(config.error());
        work_by(std::move(*config));
        co_await observer_->look(false);
        answer_.view = observer_->view();
        co_return Result<void>{};
    }

    // A wrong address would hide the node from all agents, or from its own.
    Done try_addresses(config::Config next) {
        const auto *before = config_.find(node_), *after = next.find(node_);
        if (!request_.alters || before == nullptr || after == nullptr) co_return Result<void>{};
        const bool moves = after->conninfo.str() != before->conninfo.str();
        const bool moves_here = config::local_reach(*after).str() != config::local_reach(*before).str();
        if (moves_here && !moves && config_.local != node_)
            co_return fail(ErrorCode::refused, "local_conninfo can be verified only on the host of " + node_.str(),
                           "run this command there");
        server::ServerConnection known{io_.get_executor(), resolver_, config_.reach(*before), node_.str(),
                                       config_.command_timeout};
        const auto old = co_await server::facts_of(known);
        for (const bool here : {false, true}) {
            if (here ? !moves_here || config_.local != node_ : !moves) continue;
            next.local = here ? std::optional(node_) : std::nullopt;
            server::ServerConnection there{io_.get_executor(), resolver_, next.reach(*next.find(node_)),
                                           "the new address of " + node_.str(), config_.command_timeout};
            const auto found = co_await server::facts_of(there);
            if (!found) co_return fail(found.error());
            const bool is_it = old ? found->started == old->started
                                   : found->system_identifier == cluster_system(answer_.view).value_or(0);
            if (!is_it)
                co_return fail(ErrorCode::refused, "the new address of " + node_.str() + " leads to another server");
        }
        co_return Result<void>{};
    }

    // A standby that streams from another one goes on with that, and one that replays late does, too.
    void keep_its_ways() {
        const auto* seen = adds_ ? answer_.view.find(node_) : nullptr;
        if (seen == nullptr) return;
        const auto* source = upstream_of(*seen, config_.policy);
        const auto* upstream = source != nullptr ? answer_.view.find(source->name) : nullptr;
        if (upstream != nullptr && accepts_as(Role::standby, *upstream)) adds_->follows = source->name.str();
        if (accepts_as(Role::standby, *seen)) adds_->delay = std::max(adds_->delay, seen->replay_delay.value_or(0ms));
    }

    // Under sync.strict a commit may wait for it, and a failover counts on that.
    static bool counts(const config::Node* node) { return node != nullptr && !node->is_copy() && node->synchronous; }

    // The file of a new host has its node already; those of the other hosts have not.
    Result<void> forget_new_node() {
        if (!adds_ || config_.policy.members != Edition{}) return {};
        auto before = config_;
        std::erase_if(before.nodes, [&](const auto& node) { return node.name == node_; });
        auto known = checked(before, Edition{});
        if (!known) return fail(known.error());
        work_by(std::move(*known));
        return {};
    }

    Result<config::Config> by_list(const config::Members& members) const {
        const auto file = config::read_file(config_.path);
        if (!file) return fail(file.error());
        return config::parse(file->text, config_.path, config::host_identity(), file->others_may_read, members);
    }

    // The configuration with the change in it, checked as every agent will check it.
    Result<config::Config> changed(config::Config config) const {
        if (request_.alters) {
            auto members = config::members_of(config, config_.policy.members);
            if (members) members = config::altered(std::move(*members), node_, request_.alters->keys);
            if (!members) return fail(members.error());
            auto next = by_list(*members);
            // Nobody has written that file by hand.
            if (!next && next.error().what.starts_with(config::members_path(config.state_dir)))
                next.error().what.erase(0, next.error().what.find(": ") + 2);
            return next;
        }
        if (adds_) {
            if (config.find(node_) == nullptr) config.nodes.push_back(*adds_);
        } else if (std::erase_if(config.nodes, [&](const auto& node) { return node.name == node_; }) == 0) {
            return fail(ErrorCode::usage, node_.str() + " is not a node of the cluster", "`pgcm status` lists them");
        }
        return checked(config, config_.policy.members);
    }

    Result<config::Config> checked(const config::Config& config, Edition edition) const {
        const auto members = config::members_of(config, edition);
        if (!members) return fail(members.error());
        return by_list(*members);
    }

    void work_by(config::Config config) {
        observer_.reset();
        config_ = std::move(config);
        observer_.emplace(io_.get_executor(), config_, clock_);
    }

    std::string plan(const config::Config& next) const {
        std::string text = node_.str();
        if (request_.removes)
            text +=
                " will be removed from the cluster. Its agent exits, its replication slot is dropped, and "
                "its data directory stays as it is.";
        else
            text += adds_ ? " will be a member of the cluster." : " will be reconfigured.";
        if (next.policy.quorum != config_.policy.quorum)
            text += fmt::format("\nfailover.quorum will be \"{}\", and is \"{}\" now.", name_of(next.policy.quorum),
                                name_of(config_.policy.quorum));
        return text;
    }

    template <class Work>
    asio::awaitable<Result<void>> step(std::string name, std::string what, Work work) {
        return run_step(answer_.report, request_.progress, std::move(name), std::move(what), std::move(work));
    }

    // Who holds this lock changes the list; it is free again when the session ends.
    asio::awaitable<Result<void>> take_turn(server::ServerConnection& primary) {
        std::string sql = fmt::format("SELECT pg_catalog.pg_try_advisory_lock({}, {})",
                                      postgres::lock_keys(config_.cluster).turn_class, members_object);
        const auto taken = co_await primary.get("lock the membership on", std::move(sql));
        if (!taken) co_return fail(taken.error());
        if (taken->single() == "t") co_return Result<void>{};
        co_return fail(ErrorCode::busy, "another membership change is in progress", "try again when it is done");
    }

    using Against = std::string (*)(const View&, const Policy&);

    // Until nothing speaks against it, for so long without a break.
    Done settle(Against against, nanoseconds lasts) {
        const auto until = clock_.now() + lasts + config_.command_timeout;
        std::optional<BootTime> since;
        for (;;) {
            co_await observer_->look(false);
            answer_.view = observer_->view();
            const auto why = against(answer_.view, config_.policy);
            const auto now = clock_.now();
            since = why.empty() ? std::optional(since.value_or(now)) : std::nullopt;
            if (since && now - *since >= lasts) co_return Result<void>{};
            if (!since && now >= until)
                co_return fail(ErrorCode::timeout, "cannot change the membership yet: " + why,
                               "check `pgcm status`, then retry");
            co_await server::pause_for(between_looks);
        }
    }

    Done write(server::ServerConnection& primary, config::Config wanted) {
        auto next = checked(wanted, failover::next_edition(answer_.view, config_.policy));
        if (!next) co_return fail(next.error());
        std::string text = config::setting_text(config::members_of(*next, next->policy.members).value());
        const auto kept = co_await server::keep_role_setting(primary, postgres::members_setting, std::move(text));
        if (!kept) co_return fail(kept.error());
        work_by(std::move(*next));
        co_return Result<void>{};
    }

    // The same nodes vote, and the same ones have what was acknowledged: all majorities stay as they are.
    bool is_harmless(const config::Config& wanted) const {
        const auto key = [](const config::Config& config) {
            std::map<NodeName, std::pair<bool, bool>> nodes;
            for (const auto& node : config.nodes) nodes[node.name] = {node.votes, counts(&node)};
            return std::pair{nodes, config.leaders()};
        };
        return key(wanted) == key(config_);
    }

    Done change(server::ServerConnection& primary, config::Config wanted) {
        if (auto ready = co_await settle(failover::against_writing, 0ms); !ready) co_return ready;
        if (failover::must_be_written(answer_.view, config_.policy)) {
            config::Config same = config_;
            if (auto written = co_await write(primary, std::move(same)); !written) co_return written;
        }
        const auto lasts = is_harmless(wanted) ? 0ms : failover::changes_after(config_.policy);
        if (auto settled = co_await settle(failover::against_change, lasts); !settled) co_return settled;
        co_return co_await write(primary, std::move(wanted));
    }

    config::Config with_synchronous(const NodeName& node, bool synchronous) const {
        auto wanted = config_;
        for (auto& one : wanted.nodes)
            if (one.name == node) one.synchronous = synchronous;
        return wanted;
    }

    // No commit waits for the node any more, and all that was acknowledged because of it is on enough others.
    asio::awaitable<Result<void>> do_without(NodeName node) {
        const auto until = clock_.now() + config_.command_timeout;
        std::optional<Lsn> from;
        for (;;) {
            co_await observer_->look(false);
            const auto view = observer_->view();
            const auto* primary = view.find(primary_);
            const auto names = read_sync_names(primary->synchronous_standby_names.value_or(""));
            const auto name = boost::to_lower_copy(application_name(node), std::locale::classic());
            const bool named = names && (names->all || std::ranges::find(names->names, name) != names->names.end());
            if (!from && !named) from = primary->written;
            const auto have_it =
                std::ranges::count_if(primary->replicas.value_or(std::vector<Replica>{}), [&](const Replica& replica) {
                    const auto is_it = [&](const config::Node& one) {
                        return one.name != node && counts(&one) &&
                               replica.application_name == application_name(one.name);
                    };
                    return from && replica.flushed >= from && std::ranges::any_of(config_.nodes, is_it);
                });
            if (from && have_it >= (names ? names->count : 0)) co_return Result<void>{};
            if (clock_.now() >= until)
                co_return fail(ErrorCode::timeout,
                               fmt::format("{} still needs {} as a synchronous standby", primary_.str(), node.str()),
                               "retry when `pgcm status` shows enough other streaming standbys");
            co_await server::pause_for(between_looks);
        }
    }

    // Its standby may still stream: then the slot is in use, and taken the moment it is free again.
    asio::awaitable<Result<void>> drop_slot(server::ServerConnection& primary, std::string slot) {
        const auto until = clock_.now() + config_.command_timeout;
        const auto name = postgres::Session::quote_literal(slot);
        for (;;) {
            std::string end = fmt::format(
                "SELECT pg_catalog.pg_terminate_backend(active_pid) FROM pg_catalog.pg_replication_slots WHERE "
                "slot_name = {} AND active",
                name);
            std::string drop = fmt::format(
                "SELECT pg_catalog.pg_drop_replication_slot(slot_name) FROM pg_catalog.pg_replication_slots WHERE "
                "slot_name = {} AND NOT active",
                name);
            (void)co_await primary.ask(std::move(end));
            const auto dropped = co_await primary.ask(std::move(drop));
            std::string left = "SELECT FROM pg_catalog.pg_replication_slots WHERE slot_name = " + name;
            const auto there = co_await primary.get("read the replication slots of", std::move(left));
            if (!there) co_return fail(there.error());
            if (there->rows.empty()) co_return Result<void>{};
            if (clock_.now() >= until)
                co_return fail(ErrorCode::timeout, "the slot " + slot + " is still in use",
                               dropped ? "" : dropped.error().message);
            co_await server::pause_for(10ms);
        }
    }

    asio::awaitable<Result<void>> carry_out(bool will_count) {
        server::ServerConnection primary{io_.get_executor(), resolver_, config_.reach(*config_.find(primary_)),
                                         primary_.str(), config_.command_timeout};
        if (!request_.dry_run)
            if (auto turn = co_await take_turn(primary); !turn) co_return turn;
        const bool waits = failover::counts_nodes(config_.policy);  // else an acknowledged commit may be lost anyway
        const bool counted = counts(config_.find(node_));
        if (waits && counted && !will_count) {
            auto done =
                co_await step("do_without", "remove " + node_.str() + " from the synchronous standbys", [&]() -> Done {
                    auto changed = co_await change(primary, with_synchronous(node_, false));
                    if (!changed) co_return changed;
                    co_return co_await do_without(node_);
                });
            if (!done) co_return done;
        }
        const bool joins = waits && !counted && will_count;
        auto listed = co_await step("list", "store the new membership on " + primary_.str(), [&]() -> Done {
            auto wanted = changed(config_);
            if (!wanted) co_return fail(wanted.error());
            for (auto& one : wanted->nodes)
                if (joins && one.name == node_) one.synchronous = false;
            co_return co_await change(primary, std::move(*wanted));
        });
        if (!listed) co_return listed;
        if (joins) {
            auto done = co_await step("count_on", "add " + node_.str() + " to the synchronous standbys", [&]() -> Done {
                co_return co_await change(primary, with_synchronous(node_, true));
            });
            if (!done) co_return done;
        }
        auto known = co_await step("adopt", "wait until all agents use the new membership",
                                   [&]() -> Done { co_return co_await settle(failover::agent_behind, 0ms); });
        if (!known || !request_.removes || config_.server.slot.empty()) co_return known;
        const auto slot = slot_name(config_.server.slot, node_);
        co_return co_await step("drop_slot", "drop the slot " + slot + " on " + primary_.str(),
                                [&]() -> Done { co_return co_await drop_slot(primary, slot); });
    }

    asio::io_context& io_;
    const MembersRequest& request_;
    std::optional<config::Node> adds_;
    const NodeName node_;  // that comes, goes or changes
    SystemClock clock_;
    postgres::Resolver resolver_;
    config::Config config_;
    std::optional<monitor::Observer> observer_;
    NodeName primary_;
    CommandResult answer_;
};

}  // namespace

Result<CommandResult> change_members(config::Config config, const MembersRequest& request) {
    return run_blocking([&](asio::io_context& io) -> asio::awaitable<Result<CommandResult>> {
        MembersCommand command(io, config, request);  // its sessions end before the loop does
        co_return co_await command.run();
    });
}

}  // namespace pgcm::commands
