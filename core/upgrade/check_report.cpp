// The result of `pgcm upgrade --check`, for people and as JSON.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "output/units.hpp"
#include "upgrade/command.hpp"

namespace pgcm::upgrade {
namespace {

std::string rollback_text(const UpgradeCheck& check) {
    const std::string until = " until `pgcm upgrade --finish`";
    if (check.keeper.str().empty()) return "each node keeps its old data" + until;
    return fmt::format("{} keeps the old data{}; in a rollback, the nodes that link clone it", check.keeper.str(),
                       until);
}

}  // namespace

std::optional<Error> UpgradeCheck::first_problem() const {
    for (const auto& node : nodes) {
        if (node.problems.empty()) continue;
        auto error = node.problems.front();
        error.what = fmt::format("cannot upgrade {}: {}; nothing was changed", node.node, error.what);
        return error;
    }
    return std::nullopt;
}

std::string check_text(const UpgradeCheck& check, const output::Style& style) {
    using output::Paint;
    const auto list = [](const std::vector<std::string>& names) {
        return output::printable(fmt::format("{}", fmt::join(names, ", ")));
    };

    output::Table table{{"NODE", "BINARIES", "METHOD", ">FREE", ">NEEDED", ">DOWNTIME", "EXTENSIONS", "OTHER SLOTS"}};
    std::string notes;
    const auto note = [&](std::string_view label, Paint paint, const std::string& text) {
        notes += output::labelled(label, paint, output::printable(text), style);
    };
    for (const auto& node : check.nodes) {
        const bool was_checked = node.write_bytes_per_second > 0;
        const auto figure = [&](const std::string& text) { return was_checked ? text : ""; };
        const auto extensions = node.missing_extensions.empty() ? fmt::format("{} found", node.extensions.size())
                                                                : "missing: " + list(node.missing_extensions);
        table.add(
            {output::printable(node.node), output::printable(node.bin_dir), figure(std::string{name_of(node.method)}),
             figure(output::size(node.free_bytes)), figure(output::size(node.needed_bytes)),
             figure(output::duration(milliseconds{node.downtime_ms})), figure(extensions), list(node.slots)},
            node.is_primary);

        if (!node.dropped_settings.empty())
            note("warning", Paint::warn,
                 fmt::format("{}: not in PostgreSQL {}, and commented out: {}", node.node, check.new_version,
                             list(node.dropped_settings)));
        for (const auto& warning : node.warnings) note("warning", Paint::warn, node.node + ": " + warning);
        for (const auto& problem : node.problems)
            note("problem", Paint::bad,
                 node.node + ": " + problem.what + (problem.hint.empty() ? "" : "; " + problem.hint));
    }
    if (!check.first_problem()) {
        note("writes", Paint::plain, "stop for about " + output::duration(check.without_writes));
        note("failover", Paint::plain, "is off for about " + output::duration(check.without_failover));
        note("commits", Paint::plain, check.durability);
        note("rollback", Paint::plain, rollback_text(check));
    }
    return fmt::format("PostgreSQL {} to {}: {}\n\n{}\n{}", check.old_version, check.new_version,
                       check.first_problem() ? "not ready" : "ready", table.str(style), notes);
}

std::string check_json(const UpgradeCheck& check) {
    const nlohmann::ordered_json document{{"schema", "pgcm.upgrade_check/1"},
                                          {"from", check.old_version},
                                          {"to", check.new_version},
                                          {"ready", !check.first_problem()},
                                          {"without_writes_ms", check.without_writes.count()},
                                          {"without_failover_ms", check.without_failover.count()},
                                          {"durability", check.durability},
                                          {"keeper", check.keeper.str()},
                                          {"nodes", nlohmann::json(check.nodes)}};
    return document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace pgcm::upgrade
