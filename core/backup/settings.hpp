#pragma once
// What `pgcm backup setup` stores for all nodes: where the repository is, and when backups are due.
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <vector>

#include "model/error.hpp"
#include "model/time.hpp"

namespace pgcm::backup {

// A line of pgbackrest.conf. `command` is "archive-push" for the section [global:archive-push], or empty.
struct Option {
    std::string command, name, value;
    bool operator==(const Option&) const = default;
};

struct Settings {
    std::string stanza;
    std::vector<Option> options{};  // may have secrets
    std::string program{};          // the site's own, in the place of pgBackRest
    milliseconds every{24h};        // zero: no backups by schedule
    milliseconds full_every{7 * 24h};

    // `pgcm backup off` stores settings without a repository.
    bool is_off() const { return options.empty() && program.empty(); }
    // For that command, or for all. Empty: not set.
    std::string value_of(std::string_view name, std::string_view command = {}) const;
    // The numbers of pgBackRest's repositories. Restores use the first.
    std::set<int> repositories() const;
    // pgBackRest then takes its backups only on that host.
    bool is_remote(int repository) const;
    bool operator==(const Settings&) const = default;
};

// "repo2-path" for 2 and "path".
std::string option_name(int repository, std::string_view name);
bool has_control_characters(std::string_view text);

// Adds pgcm's defaults, except the retention, which depends on the repository (retention.hpp). Error: usage.
Result<Settings> completed(Settings settings);
// `work_dir` is for this host's locks and spool files.
std::string pgbackrest_conf(const Settings& settings, const std::string& work_dir);
// Without secrets.
std::string describe(const Settings& settings);
std::string describe(const Settings& settings, int repository);

void to_json(nlohmann::json& json, const Settings& settings);
void from_json(const nlohmann::json& json, Settings& settings);

}  // namespace pgcm::backup
