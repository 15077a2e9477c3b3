#include "commands/recover.hpp"

#include <fmt/format.h>

#include <list>

#include "commands/cluster_wait.hpp"
#include "commands/commands.hpp"
#include "commands/recovery_plan.hpp"
#include "commands/witness.hpp"
#include "config/load.hpp"
#include "failover/sync_names.hpp"
#include "model/operation_kind.hpp"
#include "monitor/observer.hpp"
#include "node/admin/superuser.hpp"
#include "node/admission.hpp"
#include "node/hooks.hpp"
#include "node/journal_writer.hpp"
#include "node/local_node.hpp"
#include "node/recovery.hpp"
#include "node/state_store.hpp"
#include "operation/admin_client.hpp"
#include "operation/agent_hold.hpp"
#include "os/blocking.hpp"
#include "os/lock.hpp"
#include "postgres/role_settings.hpp"
#include "server/alter_system.hpp"

namespace pgcm::commands {
namespace {

// Keeps the addresses of a lost node in pg_hba.conf, for the role pgcm only: its agent must log in to learn of the
// recovery.
std::string admit_lost_host_sql(const config::Config& config, const NodeName& lost) {
    using postgres::Session;
    std::string addresses =
        "SELECT address FROM pgcm.client_addresses WHERE node = " + Session::quote_literal(lost.str());
    for (const auto& [node, host] : node::member_hosts(config)) {
        if (node != lost.str()) continue;
        for (const auto& address : node::ip_addresses_of(host))
            addresses += " UNION SELECT " + Session::quote_literal(address);
    }
    return fmt::format(
        "INSERT INTO pgcm.client_addresses SELECT {}, '', address, 'infinity' FROM ({}) a ON CONFLICT DO NOTHING;",
        Session::quote_literal("lost-host." + lost.str()), addresses);
}

class RecoverCommand {
  public:
    RecoverCommand(asio::io_context& io, config::Config config, const RecoverRequest& request)
        : io_(io), config_(std::move(config)), request_(request) {}

    asio::awaitable<Result<Recovery>> run() {
        const auto plan = co_await wait_for_plan();
        std::optional<RecoverySummary> summary;
        if (plan) {
            auto next = recovered_cluster(config_, *plan, view_, agent_state());
            if (!next) co_return fail(next.error());
            next_ = std::move(*next);
            summary = next_.summary;
            if (auto agreed = request_.agree(recovery_text(*summary)); !agreed) co_return fail(agreed.error());

            const auto done = co_await take_over();
            operation_lock_.reset();
            hold_.reset();
            if (!done) co_return fail(done.error());
        } else if (plan.error().obstacle == failover::RecoveryObstacle::already_recovered) {
            next_.config = config_;
        } else {
            co_return fail(recovery_error(plan.error(), view_));
        }

        const auto done = co_await step("adopt", "wait until the survivors use the new membership and can commit",
                                        &RecoverCommand::wait_for_cluster);
        if (!done) co_return fail(done.error());
        Recovery recovery{std::move(summary), std::move(report_)};
        co_return recovery;
    }

  private:
    using Task = asio::awaitable<Result<void>>;
    using Plan = std::expected<failover::RecoveryPlan, failover::RecoveryRefusal>;

    // Until the membership is stored, an interruption leaves the old cluster, whose agent fences the promoted server.
    Task take_over() {
        auto done = co_await step("lock", "lock the survivors and check them again", &RecoverCommand::lock_survivors);
        if (done) done = co_await step("suspend", "suspend the local agent", &RecoverCommand::suspend_agent);
        if (done) done = co_await step("promote", "promote the local server", &RecoverCommand::promote);
        if (is_takeover()) {
            if (done) done = co_await step("witnesses", "tell the witnesses", &RecoverCommand::tell_witnesses);
        } else {
            if (done)
                done = co_await step("admit", "let lost hosts learn of the recovery", &RecoverCommand::admit_lost);
            if (done)
                done = co_await step("drop_slots", "drop the slots of the lost nodes", &RecoverCommand::drop_slots);
        }
        if (done) done = co_await step("membership", "store the new membership", &RecoverCommand::store_membership);
        co_return done;
    }

    Task step(const char* name, const char* what, Task (RecoverCommand::*work)()) {
        return server::run_step(report_, request_.progress, name, what, [this, work] { return (this->*work)(); });
    }

    bool is_takeover() const { return next_.summary.plan.is_takeover(); }
    State agent_state() const { return node::load_state(config_.state_dir, boot_id()).state; }

    server::ServerConnection connection_to(const NodeName& node, const std::string& database = {}) {
        auto conninfo = config_.reach(*config_.find(node));
        if (!database.empty()) conninfo.set("dbname", database);
        return {io_.get_executor(), resolver_, std::move(conninfo), node.str(), config_.command_timeout};
    }

    asio::awaitable<Plan> probe() {
        monitor::Observer observer(io_.get_executor(), config_, clock_);
        co_await observer.look(false);
        view_ = observer.view();
        co_return failover::plan_recovery(view_, agent_state(), config_.policy);
    }

    // Right after the loss a primary is still being fenced and restarted, and the lost agents still have sessions.
    asio::awaitable<Plan> wait_for_plan() {
        const auto timeout = config_.command_timeout;
        for (const auto deadline = clock_.now() + timeout;;) {
            auto plan = co_await probe();
            if (plan || !is_transient(plan.error().obstacle) || clock_.now() >= deadline) co_return plan;
            const auto cause = recovery_error(plan.error(), view_).what;
            if (request_.progress)
                request_.progress(server::step_of("check", "wait and retry", StepState::running, cause));
            co_await server::pause_for(1s);

            // The agent may have stored a newer membership.
            if (auto fresh = config::load(config_.path); fresh && fresh->local) config_ = std::move(*fresh);
            config_.command_timeout = timeout;
        }
    }

    // Two survivors with the same WAL may both qualify, and hosts may have returned while the operator read the plan.
    Task lock_survivors() {
        const auto sql = "SELECT pg_catalog.pg_try_advisory_lock" +
                         postgres::lock_arguments(config_.cluster, postgres::TurnLock::recovery);
        for (const auto& node : next_.summary.plan.survivors) {
            auto conninfo = config_.reach(*config_.find(node)).set("application_name", std::string{recovery_session});
            auto& survivor = locked_survivors_.emplace_back(io_.get_executor(), resolver_, std::move(conninfo),
                                                            node.str(), config_.command_timeout);
            const auto taken = co_await survivor.get("take the recovery lock on", sql);
            if (!taken) co_return fail(taken.error());
            if (taken->single() != "t")
                co_return fail(ErrorCode::busy, "another recovery is in progress", "pgcm status");
        }

        const auto plan = co_await probe();
        if (!plan) co_return fail(recovery_error(plan.error(), view_));
        if (*plan == next_.summary.plan) co_return Result<void>{};
        co_return fail(ErrorCode::refused, "cannot recover the cluster: the survivors have changed", "pgcm recover");
    }

    // With the old membership the agent would fence the promoted server.
    Task suspend_agent() {
        hold_.emplace(config_.state_dir, node::HoldReason::promotion);
        auto suspended = co_await hold_->begin("recover", config_.command_timeout);
        if (!suspended) co_return suspended;

        auto lock = FileLock::take(config_.state_dir + "/operation.lock", "recover");
        if (!lock) co_return fail(lock.error());
        operation_lock_ = std::move(*lock);
        co_return Result<void>{};
    }

    OperationEvent record(std::string action, EventState state, std::string text) const {
        OperationEvent event{clock_.wall(), *config_.local,  std::move(action), {}, state,
                             0ms,           std::move(text), user_name()};
        (void)node::append_to_journal(config_.state_dir, output::write_event(event));
        return event;
    }

    // The passive standbys follow at once, and would confirm commits that an interrupted takeover then loses.
    Task block_commits() {
        if (!is_takeover() || next_.config.policy.sync_mode == SyncMode::off) co_return Result<void>{};
        auto local = connection_to(*config_.local);
        if (auto opened = co_await local.order("query", "SELECT 1"); !opened) co_return opened;
        std::string nobody = fmt::format("\"{}\"", recovery_session);
        co_return co_await server::set_synchronous_standby_names(local.session(), std::move(nobody),
                                                                 config_.command_timeout);
    }

    // One that has voted for the lost site must deny it its vote from now on.
    Task tell_witnesses() {
        for (const auto& witness : config_.witnesses) {
            if (witness.passive || !std::ranges::contains(next_.summary.plan.active, witness.name)) continue;
            if (auto told = co_await record_on_witness(config_, witness, next_.members.edition); !told) co_return told;
        }
        co_return Result<void>{};
    }

    Task promote() {
        if (view_.local_node()->role == Role::primary) co_return Result<void>{};
        node::Hooks hooks(io_.get_executor(), config_, clock_,
                          [this](node::Level level, const std::string& text, const Facts&) {
                              if (level == node::Level::error && request_.progress)
                                  request_.progress(server::step_of("hook", "a hook failed", StepState::skipped, text));
                          });
        if (!hooks.permits(clock_.now())) {
            const auto veto = co_await hooks.ask();
            if (veto)
                co_return fail(ErrorCode::refused, "hooks.before_promote vetoed the recovery: " + *veto,
                               "resolve what the hook reports, then run `pgcm recover` again");
        }

        if (auto blocked = co_await block_commits(); !blocked) co_return blocked;
        const auto action = "promote " + config_.local->str();
        hooks.tell(record("promote", EventState::begins, action));
        node::LocalNode node(next_.config, clock_, false, {});
        auto site = node.site(resolver_);
        server::PromoteRequest promotion{node.peer_slots(true)};
        const auto done = co_await server::promote(site, std::move(promotion));
        hooks.tell(done ? record("promote", EventState::done, action)
                        : record("promote", EventState::failed, done.error().what));
        co_await hooks.settled();
        if (!done) co_return fail(done.error());
        co_return Result<void>{};
    }

    // Only in a cluster made by `pgcm init` do the agents maintain pg_hba.conf.
    Task admit_lost() {
        auto local = connection_to(*config_.local);
        const auto role = co_await local.get("query", "SELECT pg_catalog.to_regrole('pgcm_join')");
        if (!role) co_return fail(role.error());
        if (!role->single()) co_return Result<void>{};

        auto database = connection_to(*config_.local, "pgcm");
        const auto table = co_await database.get("query", "SELECT pg_catalog.to_regclass('pgcm.client_addresses')");
        if (!table) co_return fail(table.error());
        if (!table->single()) co_return Result<void>{};

        std::string sql = "SET TRANSACTION READ WRITE; SET synchronous_commit = local;";
        for (const auto& lost : next_.summary.plan.lost) sql += admit_lost_host_sql(config_, lost);
        const auto may_write =
            co_await database.get("query", "SELECT pg_catalog.has_table_privilege('pgcm.client_addresses', 'INSERT')");
        if (!may_write) co_return fail(may_write.error());
        if (may_write->single() == "t")
            co_return co_await database.order("store the addresses of the lost hosts on", std::move(sql));

        postgres::Resolver resolver;
        node::LocalSuperuser superuser{co_await asio::this_coro::executor, config_, resolver};
        const auto stored = co_await superuser.query(std::move(sql));
        if (!stored) co_return operation::failed_to("store the addresses of the lost hosts", stored.error());
        co_return Result<void>{};
    }

    Task drop_slots() {
        if (config_.server.slot.empty()) co_return Result<void>{};
        std::vector<std::string> slots;
        slots.reserve(next_.summary.plan.lost.size());
        for (const auto& lost : next_.summary.plan.lost) slots.push_back(slot_name(config_.server.slot, lost));

        for (auto& survivor : locked_survivors_) {
            const auto dropped = co_await server::drop_idle_slots(survivor, slots);
            if (!dropped) co_return fail(dropped.error());
        }
        co_return Result<void>{};
    }

    // One transaction: a lost host that saw the new term without the new membership would continue above that term.
    std::string membership_sql(const server::ServerFacts& facts) const {
        PromotionMark mark{node::promotion_id(), facts.timeline.value_or(Timeline{}), next_.members.edition.term};
        // A second identifier for one timeline would make the standbys look diverged.
        if (const auto& last = view_.local_node()->mark; last && last->timeline == mark.timeline) mark.id = last->id;

        auto sql = postgres::keep_setting(postgres::mark_setting, postgres::mark_text(mark, facts.lsn.value_or(Lsn{})));
        sql += ";" + postgres::keep_setting(postgres::members_setting, config::setting_text(next_.members));
        if (view_.local_node()->pause) sql += ";" + postgres::keep_setting(postgres::pause_setting, "");
        if (const auto& planned = view_.local_node()->planned;
            planned && planned->kind == name_of(OperationKind::site_switch))
            sql += ";" + postgres::keep_setting(postgres::operation_setting, "");
        return sql;
    }

    Task store_membership() {
        auto local = connection_to(*config_.local);
        const auto facts = co_await server::facts_of(local);
        if (!facts) co_return fail(facts.error());

        // Commits stay blocked until the membership is stored, unless no agent would unblock them after an
        // interruption.
        const bool agent_sets_names = next_.config.policy.sync_mode != SyncMode::off;
        Result<void> done;
        if (config_.find(*config_.local)->delay > 0ms)
            done = co_await server::set_parameter(local.session(), "recovery_min_apply_delay", "0",
                                                  config_.command_timeout);
        if (done && !agent_sets_names) done = co_await wait_only_for_survivors(local);
        std::string sql = membership_sql(*facts);
        if (done) done = co_await local.order("store the membership on", std::move(sql));
        if (!done) co_return done;

        record("recover", EventState::done, recovery_text(next_.summary));
        if (is_takeover()) done = node::write_site_confirmation(config_.state_dir, clock_.now());
        if (done) done = node::store_recovery(config_, next_.members, agent_state());
        if (done && agent_sets_names) done = co_await wait_only_for_survivors(local);
        co_return done;
    }

    Task wait_only_for_survivors(server::ServerConnection& local) {
        auto names = failover::sync_names_when_primary(*config_.local, State{}, next_.config.policy).value_or("");
        if (!is_takeover() && names == view_.local_node()->synchronous_standby_names) co_return Result<void>{};
        co_return co_await server::set_synchronous_standby_names(local.session(), std::move(names),
                                                                 config_.command_timeout);
    }

    Task wait_for_cluster() {
        const std::function complete = [this](const View& view) {
            return failover::is_recovery_complete(view, next_.config.policy);
        };
        const bool completed = co_await probe_until(next_.config, config_.command_timeout, complete);
        if (completed) co_return Result<void>{};
        co_return fail(ErrorCode::timeout, "the new membership is stored, but the survivors are not ready yet",
                       "`pgcm status` shows why; `pgcm recover` continues to wait");
    }

    asio::io_context& io_;
    config::Config config_;  // with the old membership
    const RecoverRequest& request_;
    OperationReport report_{"recover", request_.dry_run, {}};
    SystemClock clock_;
    postgres::Resolver resolver_;
    View view_;
    RecoveredCluster next_;
    std::list<server::ServerConnection> locked_survivors_;
    std::optional<operation::AgentHold> hold_;
    std::optional<FileLock> operation_lock_;
};

}  // namespace

Result<Recovery> recover(const config::Config& config, const RecoverRequest& request) {
    asio::io_context io{1};
    RecoverCommand command(io, config, request);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
