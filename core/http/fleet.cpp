#include "http/fleet.hpp"

#include <fmt/core.h>

#include "http/page.hpp"

namespace pgcm::http {
namespace {

constexpr milliseconds longest_beat_gap = 5s;

// {0} is the summary, {1} its tone, {2} the rows.
constexpr std::string_view fleet_template = R"(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{0}</title>
<link rel="icon" href="page/icon.svg" type="image/svg+xml">
<link rel="stylesheet" href="page/style.css">
<noscript><meta http-equiv="refresh" content="2"></noscript>
<script type="module" src="page/fleet.js"></script>
</head>
<body>
<header>
<div class="title"><h1 id="title">Clusters</h1></div>
<p id="verdict" class="verdict {1}" role="status">{0}</p>
</header>
<main id="main" class="fresh">
<section id="clusters" aria-labelledby="title">
<div class="scroll" role="region" aria-labelledby="title" tabindex="0">
<table>
<thead><tr><th scope="col">Cluster</th><th scope="col">State</th><th scope="col">Primary</th><th scope="col">Nodes</th>
<th scope="col">Lag</th><th scope="col">Problem</th></tr></thead>
<tbody id="rows">
{2}</tbody>
</table>
</div>
</section>
</main>
<footer class="soft"><nav aria-label="Documents">pgcm · <a href="status">status</a> · <a href="metrics">metrics</a></nav>
</footer>
</body>
</html>
)";

std::string_view state_tone(output::ClusterState state) {
    const auto paint = output::paint_of(state);
    return paint == output::Paint::good ? "good" : paint == output::Paint::warn ? "warn" : "bad";
}

std::string fleet_row_html(const output::FleetRow& row) {
    const auto cells = output::cells_of(row);
    const auto cell = [](std::string_view label, const std::string& text) {
        return fmt::format(R"(<td data-label="{}">{}</td>)", label, text.empty() ? "–" : escape_html(text));
    };
    return fmt::format(R"(<tr><th scope="row">{}</th><td data-label="State"><span class="state {}">{}</span></td>)",
                       escape_html(cells.title), state_tone(row.state()), cells.state) +
           cell("Primary", cells.primary) + cell("Nodes", cells.nodes) + cell("Lag", cells.lag) +
           cell("Problem", cells.problem) + "</tr>\n";
}

}  // namespace

void FleetBoard::replace(const output::Fleet& rows, BootTime now) {
    const std::lock_guard hold(mutex_);
    std::map<std::string, Entry> next;
    for (const auto& row : rows) {
        const auto old = entries_.find(row.name);
        const bool stays =
            old != entries_.end() && !row.error && !old->second.row.error && old->second.row.cluster == row.cluster;
        next.emplace(row.name, stays ? old->second : Entry{row, now});
    }
    entries_ = std::move(next);
    last_beat_ = now;
}

void FleetBoard::publish(const std::string& name, output::ProbedCluster probed, BootTime valid_until) {
    auto shared = std::make_shared<const output::ProbedCluster>(std::move(probed));
    const std::lock_guard hold(mutex_);
    auto& entry = entries_.at(name);
    entry.row.probed = std::move(shared);
    entry.valid_until = valid_until;
}

void FleetBoard::beat(BootTime now) {
    const std::lock_guard hold(mutex_);
    last_beat_ = now;
}

output::Fleet FleetBoard::read(BootTime now) const {
    output::Fleet fleet;
    {
        const std::lock_guard hold(mutex_);
        for (const auto& [name, entry] : entries_) {
            fleet.push_back(entry.row);
            if (now >= entry.valid_until) fleet.back().probed.reset();
        }
    }
    output::sort_worst_first(fleet);
    return fleet;
}

bool FleetBoard::is_alive(BootTime now) const {
    const std::lock_guard hold(mutex_);
    return now - last_beat_ < longest_beat_gap;
}

std::string fleet_page(const output::Fleet& fleet) {
    std::string rows;
    for (const auto& row : fleet) rows += fleet_row_html(row);
    return fmt::format(fleet_template, output::fleet_summary(fleet), state_tone(fleet.front().state()), rows);
}

}  // namespace pgcm::http
