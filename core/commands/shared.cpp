#include "commands/shared.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/alerts.hpp"
#include "model/login.hpp"
#include "os/host.hpp"
#include "output/words.hpp"

namespace pgcm::commands {

std::string user_and_host() {
    const auto host = host_name();
    return host.empty() ? user_name() : user_name() + "@" + host;
}

std::string told(const Reason& reason) {
    return fmt::format("{} ({})", output::words(reason), name_of(reason.rule));
}

std::string told(const Reasons& reasons) {
    std::string text;
    for (const auto& reason : reasons) text += (text.empty() ? "" : "; ") + told(reason);
    return text;
}

Step step_of(std::string name, std::string what, StepState state, std::string detail, milliseconds took) {
    return {std::move(name), std::move(what), state, took, std::move(detail), {}, {}};
}

StepRunner::StepRunner(OperationReport& report, const Progress& progress, std::string name, std::string what)
    : report_(report), progress_(progress), name_(std::move(name)), what_(std::move(what)) {}

bool StepRunner::begin() {
    publish(report_.dry_run ? StepState::planned : StepState::running, "");
    return !report_.dry_run;
}

Result<void> StepRunner::end(Result<void> outcome) {
    publish(outcome ? StepState::done : StepState::failed, outcome ? "" : outcome.error().what);
    return outcome;
}

void StepRunner::publish(StepState state, std::string detail) {
    auto step = step_of(name_, what_, state, std::move(detail), to_ms(clock_.now() - began_));
    if (progress_) progress_(step);
    if (state != StepState::running) report_.steps.push_back(std::move(step));
}

Result<void> run_blocking_step(OperationReport& report, const Progress& progress, std::string name, std::string what,
                               const std::function<Result<void>()>& work) {
    StepRunner step{report, progress, std::move(name), std::move(what)};
    return step.begin() ? step.end(work()) : Result<void>{};
}

tl::unexpected<Error> many_primaries() {
    return fail(ErrorCode::refused, "more than one node is primary (many_primaries)",
                "run `pgcm status`, then `pgcm demote` on each extra primary");
}

tl::unexpected<Error> no_primary(const View& view, std::string hint) {
    if (auto error = failed_login(view)) return fail(std::move(*error));
    if (!failover::majority_responds(view)) {
        if (const auto* local = view.local_node(); local != nullptr && local->reach == Reach::accepting)
            hint += "; if the hosts have new addresses, run `pgcm alter --addresses NODE=HOST...` on each";
        hint += "; if the unreachable hosts are lost for good, run `pgcm recover`";
    }
    return fail(ErrorCode::refused, "no primary accepts connections (no_primary)", std::move(hint));
}

std::optional<Error> failed_login(const View& view) {
    const auto node = std::ranges::find_if(view.nodes, rejects_login);
    if (node == view.nodes.end() || !primaries(view, cluster_system(view)).empty()) return std::nullopt;
    return Error{
        ErrorCode::refused,
        fmt::format("could not log in to {}: {}; the primary is unknown (no_primary)", node->node.str(), node->message),
        "sudo pgcm config check"};
}

}  // namespace pgcm::commands
