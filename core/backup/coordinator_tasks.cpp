// Carries out the tasks of the RestoreCoordinator on the primary's host.

#include "backup/carry_over.hpp"
#include "backup/coordinator.hpp"
#include "backup/orders.hpp"
#include "backup/restore_host.hpp"
#include "backup/unlogged.hpp"

namespace pgcm::backup {
namespace {

class CoordinatorTasks final : public RestoreCoordinator {
  public:
    explicit CoordinatorTasks(RestoreHost& host) : RestoreCoordinator(host, host.record()), copies_(host) {}

  private:
    Result<void> adopt_membership() override { return copies_.adopt_membership(); }
    Result<void> discard() override { return copies_.discard(); }
    Detail promote_kept_copy() override { return promote({}); }

    Detail restore() override {
        // After a reboot, the agent may still be starting the server.
        cluster_.wait_until(config().command_timeout, [this](const View&) { return cluster_.primary().has_value(); });
        if (const auto begun = check_goes_on().and_then([this] { return order_participants(); }); !begun)
            return fail(begun.error());
        if (!record_.plan) return "";

        const auto watch = once_a_second([this] { return check_goes_on(); });
        const auto copy = copies_.incoming();
        return local_repository(config())
            .and_then([&](const auto& repository) { return copy.restore(*repository, *record_.plan, watch); })
            .and_then([&] { return promote(watch); })
            .transform([this](const std::string& reached) { return describe(*record_.plan) + "; " + reached; });
    }

    Result<void> order_participants() {
        auto order = record_;
        order.operation.steps.clear();
        operation::OrderClient agents{copies_.cluster()};
        if (auto opened = agents.open(participants_); !opened) return opened;
        for (const auto& node : participants_) {
            if (const auto begun = agents.send(node, Order::begin, {{"record", order}}); !begun)
                return fail(begun.error());
            agents.close(node);
        }
        return {};
    }

    std::string captured_path() const { return config().state_dir + "/restore.sql"; }

    Result<void> capture() const {
        return local_server(config()).and_then(capture_catalog).and_then([this](const std::string& sql) {
            return write_file(captured_path(), sql);
        });
    }

    // A restore does it while the present server runs, and an undo after it has stopped. Returns how far it has
    // replayed.
    Detail promote(const Watch& watch) {
        const auto members = config::members_of(config(), {record_.term, config().policy.members.number + 1});
        const auto repository = local_repository(config());
        if (!members || !repository) return fail(members ? repository.error() : members.error());
        record_.members = config::setting_text(*members);

        std::string detail;
        const auto carry_over = [&](const node::HostServer& restored, const std::string& reached) -> Result<void> {
            detail = reached;
            const auto captured = (record_.plan ? capture() : restore_unlogged_files(restored)).and_then([this] {
                return read_file(captured_path());
            });
            if (!captured) return fail(captured.error());
            if (!*captured) return fail(captured_path() + " is missing");
            return carry_over_catalog(restored, **captured, config(), *members, operation_.without_steps())
                .transform([this](Timeline timeline) { record_.timeline = timeline; });
        };
        const auto copy = copies_.incoming();
        auto done = copy.adopt_configuration();
        if (done && !record_.plan) done = save_unlogged_files(copy.path(), config().server.bin_dir);
        if (done) done = copy.promote(**repository, record_.plan, carry_over, watch);
        if (done && record_.timeline <= record_.left)
            return fail("the copy got the timeline " + to_string(record_.timeline) + ", which is in use");
        return done.transform([&] { return detail; });
    }

    // Each program of a participant ends by itself if it makes no progress.
    Result<void> await_copy(const NodeName& node) {
        operation::OrderClient agents{copies_.cluster()};
        for (auto answered_at = cluster_.clock().now();; cluster_.sleep(200ms)) {
            if (auto goes_on = check_goes_on(); !goes_on) return goes_on;
            const auto answer = agents.send(node, Order::record, {{"id", record_.operation.id}});
            // Its host may reboot.
            if (!answer && cluster_.clock().now() < answered_at + config().command_timeout) continue;
            if (!answer) return fail(answer.error());
            if (answer->is_null()) return fail(node.str() + " has left the restore", "on its host: pgcm history");

            answered_at = cluster_.clock().now();
            const auto theirs = answer->get<RestoreRecord>();
            if (const auto& error = theirs.error)
                return fail(error->code, "on " + node.str() + ": " + error->what, error->hint);
            if (theirs.phase == Phase::restored) return {};
        }
    }

    Result<void> await_copies() override {
        for (const auto& node : participants_)
            if (auto ready = await_copy(node); !ready) return ready;
        return {};
    }

    Result<void> archive_last_commit() override {
        record_.left_at = now();
        const auto archive = [this](const node::HostServer& server) {
            return archive_until_now(server, config().command_timeout);
        };
        return local_server(config()).and_then(archive).and_then(
            [this] { return record_.plan ? Result<void>{} : capture(); });
    }

    // The agent may have changed the configuration since the copy was made, as may the operator.
    Result<void> complete_copy(const SideCopy& copy) const {
        const Departure departure{record_.left_at.value_or(now()), record_.left, Departure::Kind::in_place};
        return copy.adopt_configuration().and_then([&] { return discard_unlogged_files(copy.path()); }).and_then([&] {
            return note_departure(copy.path(), record_.timeline, departure);
        });
    }

    Detail swap() override {
        if (copies_.incoming().exists() && !copies_.outgoing().exists())
            if (const auto completed = complete_copy(copies_.incoming()); !completed) return fail(completed.error());
        return copies_.swap().transform([this] { return copies_.outgoing().path(); });
    }

    RestoreHost& copies_;
};

}  // namespace

Result<void> coordinate_restore(RestoreHost& host) {
    return CoordinatorTasks{host}.run();
}

}  // namespace pgcm::backup
