#pragma once
// What `pgcm backup setup` stores for all nodes: where the repository is, and when backups are due.
#include <nlohmann/json_fwd.hpp>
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
    // Null: not set for all commands.
    const Option* find(std::string_view name) const;
    bool operator==(const Settings&) const = default;
};

// The options that apply to that stanza, without those that describe a host. `name` is that of the file, for errors,
// which never quote a value. Error: usage.
Result<std::vector<Option>> parse_options(std::string_view text, const std::string& name, const std::string& stanza);
// Adds pgcm's defaults. Error: usage.
Result<Settings> completed(Settings settings);
// `work_dir` is for this host's locks and spool files.
std::string pgbackrest_conf(const Settings& settings, const std::string& work_dir);
// Without secrets.
std::string describe(const Settings& settings);

void to_json(nlohmann::json& json, const Settings& settings);
void from_json(const nlohmann::json& json, Settings& settings);

}  // namespace pgcm::backup
