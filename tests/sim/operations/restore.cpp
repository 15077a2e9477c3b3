// The tasks of a restore, as backup/*_tasks.cpp and backup/restore_host.cpp carry them out.
#include "backup/participant.hpp"
#include "host.hpp"

namespace pgcm::sim {
namespace {

class RestoringHost : public SimulatedHost {
  public:
    using SimulatedHost::SimulatedHost;
    backup::RestoreRecord record = disk.restore;

    Result<void> save() const override {
        return task("save").transform([this] {
            disk.restore = record;
            if (node == 0) operations.result = record.operation;
        });
    }

    Result<void> swap() {
        if (auto done = task("swap"); !done || disk.has_swapped) return done;
        operations.require(disk.has_restored_copy, "a copy is swapped in that was not restored");
        disk.has_swapped = true;
        disk.has_restored_copy = false;
        disk.other_copy = server;
        become_standby(operations.restored, 0);
        if (node != 0) return {};
        server.standby_signal = false;
        server.upstream.reset();
        server.slots.assign(server.slots.size(), true);
        return {};
    }

    Result<void> adopt_membership() {
        return task("adopt_membership").transform([this] {
            const auto& members = world.members_at(operations.restored);
            operations.agent(node).disk = {{}, members, {}};
            config_.policy.members = members.edition;
        });
    }

    Result<void> discard() {
        return task("discard").transform([this] { disk.has_restored_copy = false; });
    }

    Result<void> abandon() override {
        if (!is_agent_held()) return discard().and_then([this] { return end(); });
        auto done = hold_agent();
        if (done && node == 0) done = stop();
        if (done && node == 0 && std::exchange(disk.has_swapped, false)) exchange_data(server, disk.other_copy);
        if (done && record.has_begun_swap()) done = swap().and_then([this] { return adopt_membership(); });
        return done.and_then([this] { return start(server.standby_signal); })
            .and_then([this] { return discard(); })
            .and_then([this] { return end(); });
    }
};

class RestoringPrimary : public backup::RestoreCoordinator {
  public:
    explicit RestoringPrimary(RestoringHost& host) : RestoreCoordinator(host, host.record), at_(host) {}

  private:
    Result<void> archive_last_commit() override { return at_.task("archive_last_commit"); }
    Detail promote_kept_copy() override { return promote(at_.disk.other_copy); }
    Detail swap() override { return at_.swap().transform(operation::no_detail); }
    Result<void> adopt_membership() override { return at_.adopt_membership(); }
    Result<void> discard() override { return at_.discard(); }

    Detail restore() override {
        cluster_.wait_until(config().command_timeout, [this](const View&) { return cluster_.primary().has_value(); });
        auto done = check_goes_on().and_then([this] { return at_.task("order_participants"); });
        for (const auto& node : participants_)
            if (done) done = at_.enlist(number_of(node), operation_);
        return done.and_then([this] { return record_.plan ? promote(at_.operations.backup) : ""; });
    }

    Detail promote(const Server& data) {
        if (const auto done = at_.task("promote", 200ms); !done) return fail(done.error());
        auto& copy = at_.operations.restored = data;
        copy.primary = true;
        copy.lineage = at_.server.lineage + 1;
        copy.history.push_back({copy.timeline, lsn_of(copy.wal.size())});
        copy.timeline.value = record_.left.value + 1;
        at_.operations.mark(copy, record_.term);

        auto members = at_.world.first_list;
        members.edition = {record_.term, config().policy.members.number + 1};
        for (const auto& order :
             {Order{FaultKind::change_members, {}, {}, members}, Order{FaultKind::operation, {}, {}}}) {
            copy.wal.push_back(first_order - static_cast<Record>(at_.world.orders.size()));
            at_.world.orders.push_back(order);
        }
        at_.operations.records[at_.world.orders.size() - 1] = operation_.without_steps();
        at_.disk.has_restored_copy = true;
        return "";
    }

    Result<void> await_copies() override {
        Result<void> goes_on;
        const auto lacks_copy = [&](const NodeName& node) {
            const auto& other = at_.operations.host(number_of(node));
            if (!other.needs_worker) goes_on = fail(node.str() + " has left the restore");
            if (other.restore.error) goes_on = fail(*other.restore.error);
            return !at_.answers(number_of(node)) || other.restore.phase != backup::Phase::restored;
        };
        const bool has_ended = cluster_.wait_until(config().command_timeout, [&](const View&) {
            goes_on = check_goes_on();
            return participants_that(lacks_copy).empty() || !goes_on;
        });
        return has_ended ? goes_on : fail("the agent did not answer");
    }

    RestoringHost& at_;
};

class RestoringStandby : public backup::RestoreParticipant {
  public:
    explicit RestoringStandby(RestoringHost& host) : RestoreParticipant(host, host.record), at_(host) {}

  private:
    Result<void> prepare_swap() override { return at_.task("prepare_swap"); }
    Result<void> adopt_membership() override { return at_.adopt_membership(); }
    Result<void> discard() override { return at_.discard(); }

    Result<void> restore() override {
        return at_.task("restore", 300ms).transform([this] { at_.disk.has_restored_copy = true; }).and_then([this] {
            return check_goes_on();
        });
    }

    Result<bool> swap_and_follow() override {
        const int primary = number_of(new_primary()->node);
        return at_.swap().and_then([this] { return at_.start(true); }).transform([&] {
            at_.server.upstream = primary;
            return cluster_.wait_until(
                2s, [this](const View&) { return new_primary() != nullptr && local().wal_receiver; });
        });
    }

    RestoringHost& at_;
};

}  // namespace

Result<void> work_on_restore(Operations& operations, int node) {
    RestoringHost host{operations, node};
    return node == 0 ? RestoringPrimary{host}.run() : RestoringStandby{host}.run();
}

}  // namespace pgcm::sim
