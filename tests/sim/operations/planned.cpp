// The tasks of a rolling restart, as commands/planned/worker.cpp asks the agents for them.
#include "host.hpp"
#include "operation/planned_coordinator.hpp"
#include "postgres/protocol.hpp"

namespace pgcm::sim {
namespace {

class PlannedWorker : public operation::PlannedCoordinator {
  public:
    explicit PlannedWorker(SimulatedCluster& cluster) : PlannedCoordinator(cluster), at_(cluster) {}

  private:
    Result<bool> take_locks(const NodeName& primary) override {
        if (has_session(*at_.operations.probe(at_.node).find(primary), std::string{postgres::worker_session}))
            return false;
        return at_.open_session(primary, postgres::worker_session).transform([] { return true; });
    }
    bool has_other_worker() const override { return at_.disk.needs_worker; }
    std::string state_before(const operation::PlannedStep& step) override {
        return std::to_string(at_.world.server(number_of(step.node)).life);
    }

    Detail execute(const operation::PlannedStep& step) override {
        if (const auto begun = at_.task("request"); !begun) return fail(begun.error());
        const int node = number_of(step.node);
        auto& server = at_.world.server(node);
        if (step.kind == operation::PlannedStepKind::restart) {
            at_.operations.require(!step.before.empty(), "a repeated restart has nothing to compare with");
            if (step.before == state_before(step)) at_.world.kill_server(node);
        } else if (server.writable()) {
            const auto asked = std::chrono::floor<milliseconds>(now());
            const SwitchoverRequest request{"s" + std::to_string(at_.world.orders.size()),
                                            step.node,
                                            node_name(1),
                                            server.timeline,
                                            "me",
                                            asked,
                                            asked + 3s,
                                            {}};
            at_.world.keep(node, {FaultKind::switchover, {}, request});
        }
        (void)at_.task("wait");
        if (cluster_.wait_until(config().command_timeout, [&](const View&) { return server.streams_from.has_value(); }))
            return "";
        return fail(step.node.str() + " does not stream");
    }

    SimulatedCluster& at_;
};

}  // namespace

Result<void> work_on_planned(Operations& operations, int node) {
    for (;; operations.host(node).sessions.clear()) {
        SimulatedCluster cluster{operations, node};
        PlannedWorker worker{cluster};
        if (auto done = worker.run(); !done || !worker.has_more_steps()) return done;
    }
}

}  // namespace pgcm::sim
