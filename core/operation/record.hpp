#pragma once
// A planned operation: a list of repeatable steps, stored in the primary's catalog so that any agent can continue it
// (PROTOCOL.md, "Planned operations").
#include "model/error.hpp"
#include "model/operation.hpp"
#include "model/operation_kind.hpp"

namespace pgcm::operation {

// The names appear in reports. Those from `prepare` to `swap` belong to `pgcm upgrade` and `pgcm restore`.
enum class PlannedStepKind {
    restart,
    switchover,
    maintenance,
    prepare,
    hold,
    stop,
    pg_upgrade,
    start,
    serve,
    standbys,
    release,
    analyze,
    remove_copy,
    restore,
    promote,
    swap,
    activate,
    passivate,
    verify_site,
};

// The outcome of a step, with what its report says about it.
using Detail = Result<std::string>;
inline std::string no_detail() {
    return {};
}

struct PlannedStep {
    PlannedStepKind kind{};
    std::string what;
    NodeName node{};
    std::string argument{};  // the target of a switchover, or the reason for maintenance
    StepState state = StepState::planned;
    std::optional<WallTime> began{};
    milliseconds took{0};
    std::string detail{};
    std::string before{};  // what a repeated step compares with, such as the start time of the server

    Step report() const { return {std::string{name_of(kind)}, what, state, took, detail, {}, {}}; }
    void begin(WallTime now);
    void end(const Result<std::string>& outcome, WallTime now);
};

using pgcm::OperationKind;
enum class OperationState { active, done, failed, cancelled };

// Of a switch of sites, whose remaining steps are derived from it before each step.
struct SiteGoal {
    std::string site;
    std::optional<NodeName> primary{};  // empty: the best node there
    bool is_given_up = false;           // only the site of the present primary is to be active
};

struct PlannedOperation {
    OperationKind kind{};
    std::string title;
    std::vector<PlannedStep> steps{};
    std::optional<WallTime> not_before{};
    std::string id{}, by{};
    OperationState state = OperationState::active;
    bool is_cancelled = false;     // ends after the running step
    std::optional<Error> error{};  // of a failed operation
    std::optional<SiteGoal> goal{};

    bool is_active() const { return state == OperationState::active; }
    // A worker with a record on the primary's disk runs it, because the servers are down for part of the time.
    bool has_coordinator() const { return is_of_upgrade() || is_of_restore(); }
    bool is_of_upgrade() const { return pgcm::is_of_upgrade(kind); }
    bool is_of_restore() const { return pgcm::is_of_restore(kind); }
    bool has_begun() const { return !steps.empty() && steps.front().state != StepState::planned; }
    // The step that runs or comes next; null after the last.
    PlannedStep* current_step();
    void fail_with(Error failure);
    void skip_remaining_steps();
    // For where its progress is not updated.
    PlannedOperation without_steps() const { return {kind, title, {}, not_before, id, by}; }
    OperationReport report(bool dry_run = false) const;
};

using StoredOperation = std::optional<PlannedOperation>;

// With a new id, and the caller as `by`.
PlannedOperation new_operation(OperationKind kind, std::string title);

// The document pgcm.planned_operation/1. It begins with the state, by which postgres::parse_planned() skips it.
std::string operation_text(const PlannedOperation& operation, int indent = -1);
std::optional<PlannedOperation> parse_operation(std::string_view text);

}  // namespace pgcm::operation
