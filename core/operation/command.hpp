#pragma once
// The operator's side of a command that sends orders to all agents.
#include "operation/hold.hpp"
#include "operation/orders.hpp"
#include "server/steps.hpp"

namespace pgcm::operation {

struct CommandOptions {
    bool dry_run = false;
    server::StepProgress progress{};                               // may be empty
    std::function<Result<void>(const std::string& plan)> agree{};  // gets the plan also in a dry run
};

class Command {
  public:
    Command(const config::Config& config, CommandOptions options) : cluster_(config), options_(std::move(options)) {}

  protected:
    const config::Config& config() const { return cluster_.config(); }
    const NodeName& primary() const { return nodes_.front(); }

    // Fills nodes_ and absent_. Error: the agents would not carry out an operation now.
    Result<void> find_nodes();
    // Error: also, a node is absent.
    Result<void> find_all_nodes();

    // Once the operator agrees to the plan, calls `begin`, which sends an order to the primary, and reports the steps.
    Result<PlannedOperation> carry_out(const PlannedOperation& operation, const std::string& plan,
                                       milliseconds step_timeout, const std::function<Result<nlohmann::json>()>& begin);
    // Has the local worker leave the operation. `consequence` ends the plan.
    Result<OperationReport> abandon(const HostRecord& record, LocalRequest request, const std::string& consequence);

    BlockingCluster cluster_;
    const CommandOptions options_;
    OrderClient agents_{cluster_};
    std::vector<NodeName> nodes_;  // whose server and agent run, the primary first
    std::vector<std::string> absent_;
};

}  // namespace pgcm::operation
