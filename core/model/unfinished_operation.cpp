#include "model/unfinished_operation.hpp"

#include "model/instance_hint.hpp"
#include "model/operation_kind.hpp"

namespace pgcm {
namespace {

std::optional<PlannedSummary> newest_summary(const View& view) {
    const auto serving = primaries(view, std::nullopt);  // during an upgrade, the nodes' system identifiers differ
    auto published = serving.size() == 1 ? serving.front()->planned : std::nullopt;
    if (const auto& own = view.planned) {
        // A participant's record has no steps.
        const bool is_published = published && published->id == own->id && published->coordinator;
        return is_published && own->coordinator != view.local ? published : own;
    }
    if (!serving.empty()) return published;

    for (const auto& node : view.nodes)
        if (node.planned) return node.planned;
    return std::nullopt;
}

// All nodes must end with the same version: that of a successor, or else the old one unless all standbys run the new.
bool can_keep_new_version(const View& view, const PlannedSummary& planned) {
    const auto runs_new_version = [&](const Observation& node) {
        // The title is "upgrade to 17" or "rollback to 15".
        const bool runs_target = planned.title.ends_with(" " + std::to_string(node.server_version.value_or(0) / 10000));
        return node.reach == Reach::accepting && runs_target == (planned.kind == name_of(OperationKind::upgrade));
    };
    const auto successor = std::ranges::find_if(view.nodes, [&](const Observation& node) {
        return node.node != planned.coordinator && accepts_as(Role::primary, node);
    });
    const auto can_keep_it = [&](const Observation& node) {
        return node.node == planned.coordinator || runs_new_version(node);
    };
    return successor != view.nodes.end() ? runs_new_version(*successor) : std::ranges::all_of(view.nodes, can_keep_it);
}

}  // namespace

std::optional<Alert> unfinished_operation(const View& view, const std::string& instance) {
    const auto planned = newest_summary(view);
    if (!planned) return std::nullopt;

    const bool is_scheduled = planned->not_before && planned->step.empty();
    Facts facts{{"title", planned->title},
                {"by", planned->by},
                {"state", std::string{is_scheduled ? "scheduled" : "in progress"}},
                is_scheduled ? Fact{"not_before", format_time(*planned->not_before)} : Fact{"step", planned->step}};
    if (!planned->obstacle.empty()) facts.push_back({"message", planned->obstacle});
    if (planned->coordinator) facts.push_back({"coordinator", planned->coordinator->str()});

    const auto offer = [&](const char* key, const std::string& command) {
        facts.push_back({key, hint_for_instance(command, instance)});
    };
    const auto kind = from_name<OperationKind>(planned->kind);
    if (kind) offer("wait", "pgcm operation --wait");
    const bool has_primary = !primaries(view, std::nullopt).empty();
    if (kind && !is_of_upgrade(*kind) && planned->can_go_back && has_primary)
        offer("cancel", "pgcm operation --cancel");
    if (kind == OperationKind::upgrade && planned->can_go_back) offer("rollback", "pgcm upgrade --rollback");
    if (kind && planned->coordinator && is_of_restore(*kind)) offer("abandon", "pgcm restore --abandon");
    if (planned->coordinator && (kind == OperationKind::upgrade || kind == OperationKind::rollback)) {
        const bool keeps = can_keep_new_version(view, *planned);
        offer("abandon", keeps ? "pgcm upgrade --abandon" : "pgcm upgrade --rollback --abandon");
        if (!keeps) facts.push_back({"loses", std::string{"any writes on the new version"}});
    }
    return Alert{AlertCode::operation_planned, Severity::notice, std::nullopt, std::move(facts)};
}

}  // namespace pgcm
