// recover: makes the survivors of a lost majority the cluster.
#include "commands/recover.hpp"

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "options.hpp"
#include "output/json.hpp"

namespace pgcm::cmd {
namespace {

nlohmann::ordered_json recovery_plan_json(const commands::RecoverySummary& summary) {
    const auto names = [](const std::vector<NodeName>& nodes) {
        auto list = nlohmann::ordered_json::array();
        for (const auto& node : nodes) list.push_back(node.str());
        return list;
    };
    nlohmann::ordered_json plan{{"primary", summary.primary.str()},   {"survivors", names(summary.plan.survivors)},
                                {"lost", names(summary.plan.lost)},   {"removed_witnesses", names(summary.witnesses)},
                                {"timeline", summary.timeline.value}, {"lsn", to_string(summary.lsn)},
                                {"changes", summary.changes},         {"guarantee", commands::recovery_guarantee}};
    if (summary.last_commit) plan["last_commit"] = format_time(*summary.last_commit);
    if (summary.missing_bytes) plan["missing_bytes"] = *summary.missing_bytes;
    if (summary.plan.is_takeover()) {
        plan["active"] = names(summary.plan.active);
        plan["passive"] = names(summary.passive);
    }
    if (const auto& contact = summary.last_contact) {
        plan["last_contact"] = format_time(contact->at);
        plan["lost_logical_slots"] = contact->logical_slots;
    }
    return plan;
}

Result<int> recover(const ChangeOptions& flags, const Options& options) {
    const auto config = configuration_to_change(options, true);
    if (!config) return fail(config.error());

    const auto agree = [&](const std::string& plan) -> Result<void> {
        const bool prompts = !flags.dry_run && !flags.yes;
        if (prompts || !options.for_people()) return flags.confirm(options, plan);
        return print(plan).transform([](int) {});
    };
    const auto done = commands::recover(*config, {flags.dry_run, progress(options), agree});
    if (!done) return fail(done.error());
    if (options.for_people()) return tell_steps(done->report, options);

    auto document = read_ordered_json(output::operation_json("recover", done->report, {}, output::Layout::line));
    if (done->summary) document["plan"] = recovery_plan_json(*done->summary);
    return print(document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace));
}

}  // namespace

Command add_recover(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("recover", "Make the surviving nodes the cluster after the majority is lost");
    auto flags = std::make_shared<ChangeOptions>();
    flags->add_to(*command, true);
    return {command, [=, &options] { return recover(*flags, options); }};
}

}  // namespace pgcm::cmd
