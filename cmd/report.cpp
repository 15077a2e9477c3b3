#include "report.hpp"

#include <nlohmann/json.hpp>

#include "commands/change_log.hpp"
#include "commands/timeline.hpp"
#include "config/subcommands.hpp"
#include "failover/alerts.hpp"
#include "model/json_reader.hpp"
#include "model/version.hpp"
#include "node/journal_timeline.hpp"
#include "node/report.hpp"
#include "output/changes.hpp"
#include "output/document.hpp"
#include "output/json.hpp"
#include "preflight/checkup.hpp"
#include "preflight/findings.hpp"

namespace pgcm::cmd {
namespace {

std::string status_for_report(const View& view, const Policy& policy) {
    const auto alerts = failover::assess(view, policy);
    return output::status_json(view, alerts, failover::verdict(view, alerts),
                               output::write_view(view, output::Layout::line), output::Layout::line, &policy);
}

std::string findings_for_report(const config::Config& config, const Clock& clock) {
    auto findings = config::check(config);
    for (const auto& result : preflight::check_up(config, clock)) findings.push_back(preflight::told(result));
    return preflight::findings_json(config.path, true, findings, output::Layout::line);
}

}  // namespace

Result<std::string> gather_report(std::optional<WallTime> since, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());
    operation::BlockingCluster cluster{*config};
    const auto status = status_for_report(cluster.probe(true), config->policy);

    auto nodes = commands::reports_of_others(cluster, since);
    if (config->local) nodes[*config->local] = node::report_of_node(*config, since);
    auto timeline = commands::timeline_of_others(cluster, since);
    timeline.merge(output::timeline_of(node::read_history(config->state_dir, since)));

    nlohmann::ordered_json report{
        {"schema", "pgcm.report/1"},
        {"made_at", format_time(options.clock.wall())},
        {"pgcm", release_version()},
        {"commit", built_commit()},
        {"libraries", library_versions()},
        {"status", read_ordered_json(status)},
        {"check", read_ordered_json(findings_for_report(*config, options.clock))},
        {"timeline", read_ordered_json(output::timeline_json(timeline, output::Layout::line))}};
    for (const auto& [name, part] : nodes)
        report["nodes"][name.str()] =
            part ? read_ordered_json(*part) : nlohmann::ordered_json{{"error", part.error().what}};

    return output::with_changes(
        report.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace),
        commands::with_published_changes(commands::local_changes(config->state_dir), cluster, since));
}

}  // namespace pgcm::cmd
