#include "node/report.hpp"

#include <nlohmann/json.hpp>

#include "config/subcommands.hpp"
#include "model/json_reader.hpp"
#include "model/version.hpp"
#include "node/journal_timeline.hpp"
#include "os/invocation.hpp"
#include "output/human.hpp"

namespace pgcm::node {

nlohmann::ordered_json configuration_for_strangers(const config::Config& config) {
    using Document = nlohmann::ordered_json;
    auto json = read_ordered_json(config::show_json(config));
    // Nobody can tell which word of a site's command is a secret.
    const auto hide = [](Document& value) {
        if (value.is_array() || value.is_string()) value = value.empty() ? Document(nullptr) : Document("(configured)");
    };
    for (const auto* section : {"hooks", "commands"}) std::ranges::for_each(json[section], hide);
    hide(json["network"]["command"]);
    hide(json["rejoin"]["barman_recover"]);
    return json;
}

std::string report_of_node(const config::Config& config, std::optional<WallTime> since) {
    constexpr std::size_t most_bytes = 60'000;
    nlohmann::json report{
        {"pgcm", release_version()}, {"host", host_name()}, {"configuration", configuration_for_strangers(config)}};

    auto lines =
        postgres::split(without_secrets(output::history_text(read_history(config.state_dir, since), {})), '\n');
    auto first = lines.end();
    for (auto size = json_text(report).size(); first != lines.begin(); --first) {
        size += json_text(*std::prev(first)).size() + 1;
        if (size > most_bytes) break;
    }
    lines.erase(lines.begin(), first);
    report["history"] = lines;
    return json_text(report);
}

}  // namespace pgcm::node
