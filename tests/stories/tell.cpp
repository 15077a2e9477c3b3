#include "tell.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "failover/alerts.hpp"
#include "failover/manual_checks.hpp"
#include "output/story.hpp"

namespace pgcm::stories {

std::string tell(const Reasons& against) {
    if (against.empty()) return "nothing speaks against it\n";
    const bool impossible = std::any_of(against.begin(), against.end(),
                                        [](const Reason& reason) { return failover::is_impossible(reason.rule); });
    return (impossible ? "impossible\n" : "not without force\n") + output::ending(against);
}

std::string tell(const failover::LossOutlook& outlook) {
    return outlook.primary ? outlook.primary->str() + " commits\n" : "writes stop\n" + output::ending(outlook.reasons);
}

std::string tell(const Alerts& alerts, const View& view) {
    std::vector<output::EndingRow> rows;
    for (const auto& alert : alerts)
        rows.push_back({std::string(name_of(alert.severity)), std::string(name_of(alert.code)),
                        alert.node ? alert.node->str() : "", output::ending(alert.facts)});
    return fmt::format("{}\n", name_of(failover::verdict(view, alerts))) + output::ending_table(rows, "    ");
}

}  // namespace pgcm::stories
