// The tasks of an upgrade, as upgrade/*_tasks.cpp and upgrade/host.cpp carry them out.
#include "failover/promises.hpp"
#include "host.hpp"
#include "upgrade/participant.hpp"

namespace pgcm::sim {
namespace {

class UpgradingHost : public SimulatedHost {
  public:
    using SimulatedHost::SimulatedHost;
    upgrade::UpgradeRecord record = disk.upgrade;

    bool links() const { return record.method_of(node_name(node)) == FileTransfer::link; }

    Result<void> save() const override {
        return task("save").transform([this] {
            disk.upgrade = record;
            if (node == 0) operations.result = record.operation;
        });
    }

    Result<void> start(bool as_is) override {
        operations.require(server.upgraded || !disk.is_old_copy_corrupt, "a spent copy is started");
        return SimulatedHost::start(as_is).transform(
            [this] { disk.is_old_copy_corrupt |= server.upgraded && links(); });
    }

    Result<void> select(bool new_copy) {
        if (server.upgraded == new_copy) return {};
        return stop().and_then([this] { return task("select"); }).transform([this] {
            require_hold("selects a copy");
            exchange_data(server, disk.other_copy);
            auto& of_agent = operations.agent(node).disk;
            of_agent = {{}, of_agent.members, {}};
            of_agent.state.memory_lost = true;
        });
    }

    bool runs_old_version(int other) const { return answers(other) && !world.server(other).upgraded; }

    Result<void> restore_old_copy(int source) {
        if (auto selected = select(false); !selected) return selected;
        if (std::exchange(disk.lacks_space, false)) disk.has_no_data = true;
        if (auto done = task("restore_old_copy", disk.has_no_data ? 8s : 300ms); !done) return done;
        if (!runs_old_version(source)) return fail("the source does not run the old version");
        world.kill_server(node);
        become_standby(world.server(source), source);
        disk.has_no_data = disk.is_old_copy_corrupt = record.is_old_copy_spent = false;
        return start(true).and_then([this] { return finish_copy(); });
    }

    // The server runs already, and the record does not know of that yet.
    Result<void> finish_copy() {
        return task("apply_access", 600ms).and_then([this] { return save(); });
    }

    Result<void> abandon() override {
        const auto& new_copy = server.upgraded ? server : disk.other_copy;
        const auto plan = plan_abandonment(*this, record, server.upgraded, !new_copy.rewinding);
        auto done = hold_agent().and_then([&] { return select(plan.keeps_new_copy); });
        if (done && !server.upgraded && record.is_old_copy_spent) {
            const auto* source = source_of_old_data(probe(), record);
            done = source == nullptr ? fail("nobody runs the old version") : restore_old_copy(number_of(source->node));
        }
        if (done) plan.apply_to(operations.agent(node).disk.state);
        return done.and_then([this] { return start(server.standby_signal); }).and_then([this] { return end(); });
    }
};

class UpgradingPrimary : public upgrade::UpgradeCoordinator {
  public:
    explicit UpgradingPrimary(UpgradingHost& host) : UpgradeCoordinator(host, host.record), at_(host) {}

  private:
    Detail prepare() override { return at_.task("prepare").transform(operation::no_detail); }
    Result<void> pause_poolers() override { return at_.task("pause_poolers"); }
    void resume_poolers() override { (void)at_.task("resume_poolers"); }
    Result<void> select_copy() override { return at_.select(goes_forward()); }
    Result<void> start_new_copy() override { return at_.start(true); }
    Detail serve() override {
        return await_commits().transform([this] { return describe_outage(); });
    }
    Detail report_standbys() override { return await_standbys(); }
    void note_probe(const View& /*view*/) override {}
    void remove_seed() override { (void)at_.task("remove_seed"); }
    Detail remove_copy(const NodeName& /*node*/) override {
        return at_.task("remove_copy").transform(operation::no_detail);
    }
    Detail analyze() override { return at_.task("analyze") ? "" : "run ANALYZE"; }

    Result<void> order_holds() override {
        auto ordered = at_.task("order_holds");
        for (const auto& node : participants_)
            if (ordered && !shows(postgres::held_session, node)) ordered = at_.enlist(number_of(node), operation_);
        return ordered;
    }

    Term highest_term() const override {
        const auto& disk = at_.operations.agent(at_.node).disk;
        return std::max(failover::highest_term(cluster_.view(), disk.state, config().policy), disk.record.term);
    }

    bool await_participants(const std::function<bool(const Server&)>& condition) {
        const auto lags = [&](const NodeName& node) {
            return !at_.answers(number_of(node)) || !condition(at_.world.server(number_of(node)));
        };
        return cluster_.wait_until(2s, [&](const View&) { return participants_that(lags).empty(); });
    }

    Result<void> shut_down_cleanly() override {
        const auto has_all = [this](const Server& standby) {
            return at_.server.shut_down && standby.wal == at_.server.wal;
        };
        if (auto stopped = at_.stop(); !stopped || await_participants(has_all)) return stopped;
        if (auto running = run_server(); !running) return running;
        await_participants([](const Server& standby) { return standby.streams_from.has_value(); });
        if (auto stopped = at_.stop(); !stopped || await_participants(has_all)) return stopped;
        return fail("the last WAL has not reached all standbys");
    }

    Result<void> upgrade_data() override {
        const auto stopped = is_repeated_ ? shut_down_cleanly() : Result<void>{};
        return stopped.and_then([this] { return at_.task("pg_upgrade", 300ms); }).transform([this] {
            at_.operations.require(!at_.is_running(), "pg_upgrade reads a running server");
            auto& copy = at_.disk.other_copy = at_.server;
            copy.upgraded = true;
            copy.lineage = 1;
            copy.timeline = Timeline{1};
            copy.history.clear();
            if (!config().policy.sync_strict) copy.sync_names.clear();
        });
    }

    Result<void> restore_from_keeper() {
        const int keeper = number_of(record_.keeper);
        cluster_.wait_until(config().command_timeout, [&](const View&) {
            (void)cluster_.open_session(record_.keeper, postgres::old_copy_session);
            return at_.runs_old_version(keeper);
        });
        cluster_.close_session(record_.keeper, postgres::old_copy_session);
        return at_.restore_old_copy(keeper);
    }

    Result<void> make_primary() override {
        auto& server = at_.server;
        auto done = record_.is_old_copy_spent && !goes_forward() ? restore_from_keeper() : Result<void>{};
        done = done.and_then([&] { return run_server(!server.standby_signal); }).and_then([this] {
            return at_.task("make_primary");
        });
        if (!done) return done;

        const bool is_promoted = at_.is_running() && !server.primary;
        if (is_promoted) at_.world.promote_server(at_.node);
        if (!cluster_.wait_until(2s, [&](const View&) { return server.writable(); })) return fail("it is no primary");
        if (is_promoted || (local().mark && local().mark->timeline != server.timeline))
            at_.operations.mark(server, record_.term);
        return {};
    }

    UpgradingHost& at_;
};

class UpgradingStandby : public upgrade::UpgradeParticipant {
  public:
    explicit UpgradingStandby(UpgradingHost& host) : UpgradeParticipant(host, host.record), at_(host) {}

  private:
    bool is_on_new_copy() const override { return at_.server.upgraded; }
    Result<void> select(const upgrade::Copy& copy) override { return at_.select(&copy == &record_.new_copy); }
    Result<void> start() override { return at_.start(at_.server.standby_signal); }
    bool must_delete_new_copy() const override { return at_.disk.lacks_space; }

    Result<void> restore_old_copy(const NodeName& primary) override {
        if (!at_.world.server(number_of(primary)).primary) return fail("the source is a standby");
        return at_.restore_old_copy(number_of(primary));
    }

    Result<void> clone() override {
        if (!is_on_new_copy()) {
            auto& copy = at_.disk.other_copy = at_.server;
            copy.upgraded = copy.rewinding = true;
        }
        if (auto done = at_.select(true).and_then([this] { return at_.task("clone", 200ms); }); !done) return done;
        cluster_.probe();
        const auto primary = cluster_.primary().transform([](const NodeName& name) { return number_of(name); });
        if (!primary) return fail(primary.error());
        const auto& source = at_.world.server(*primary);
        if (!at_.answers(*primary) || !source.upgraded) return fail("the source does not run the new version");
        at_.world.kill_server(at_.node);
        at_.become_standby(source, *primary);
        record_.is_old_copy_spent = at_.links();
        if (auto started = at_.save().and_then([this] { return at_.start(true); }); !started) return started;
        if (!cluster_.wait_until(2s, [this](const View&) { return local().wal_receiver.has_value(); }))
            return fail("it does not stream");
        record_.is_cloned = true;
        return at_.finish_copy();
    }

    UpgradingHost& at_;
};

}  // namespace

Result<void> work_on_upgrade(Operations& operations, int node) {
    UpgradingHost host{operations, node};
    return node == 0 ? UpgradingPrimary{host}.run() : UpgradingStandby{host}.run();
}

}  // namespace pgcm::sim
