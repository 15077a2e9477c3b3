#include "backup/settings.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/trim.hpp>
#include <nlohmann/json.hpp>
#include <set>

#include "os/files.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::backup {
namespace {

constexpr std::string_view lower_case_and_digits = "abcdefghijklmnopqrstuvwxyz0123456789";

bool is_option_name(const std::string& name) {
    return !name.empty() && name.find_first_not_of(std::string{lower_case_and_digits} + "-") == std::string::npos;
}

// pgcm passes these for each node, or needs its own values: a standby's host may not reach the primary's, and a link or
// a tablespace that a restore maps by the file's rule could lead into the running server.
bool is_left_to_pgcm(const std::string& name) {
    static const std::set<std::string> names{"lock-path",      "spool-path", "log-level-console", "log-level-stderr",
                                             "backup-standby", "link-all",   "link-map",          "resume",
                                             "stanza",         "db-include", "db-exclude",        "recovery-option",
                                             "archive-mode"};
    const bool is_of_a_server = name.starts_with("pg") && name.size() > 2 && name.find_first_of("-0123456789") == 2;
    const bool is_old_form = name.starts_with("db") && name != "db-timeout";
    return is_of_a_server || is_old_form || name.starts_with("tablespace-map") || names.contains(name);
}

bool has_control_characters(std::string_view text) {
    return std::ranges::any_of(text, [](char c) { return static_cast<unsigned char>(c) < ' '; });
}

Result<void> check_repository(const Settings& settings) {
    if (!settings.program.empty()) {
        if (!settings.options.empty()) return fail(ErrorCode::usage, "--program excludes --repository and --options");
        if (is_absolute(settings.program) && !has_control_characters(settings.program)) return {};
        return fail(ErrorCode::usage, "--program must be an absolute path");
    }

    const auto* path = settings.find("repo1-path");
    const bool is_remote = settings.find("repo1-host") != nullptr;
    if (path == nullptr && !is_remote)
        return fail(ErrorCode::usage, "no repository specified",
                    "use --repository DIR, or --options with a file that sets repo1-path");
    if (path != nullptr && (!path->value.starts_with('/') || has_control_characters(path->value)))
        return fail(ErrorCode::usage, "the repository must be an absolute path");
    if (is_remote && settings.every > 0ms)
        return fail(ErrorCode::usage, "with repo1-host, pgBackRest takes backups only on that host",
                    "schedule them there, and use --every off");
    return {};
}

}  // namespace

const Option* Settings::find(std::string_view name) const {
    const auto found =
        std::ranges::find_if(options, [&](const Option& one) { return one.command.empty() && one.name == name; });
    return found == options.end() ? nullptr : &*found;
}

Result<std::vector<Option>> parse_options(std::string_view text, const std::string& name, const std::string& stanza) {
    std::vector<Option> global, of_stanza;
    std::string section = "global", command;
    int number = 0;
    for (auto line : postgres::split(text, '\n')) {
        ++number;
        boost::trim(line);
        if (line.empty() || line.starts_with('#')) continue;
        const auto wrong = [&](std::string_view what) {
            return fail(ErrorCode::usage, fmt::format("{}:{}: {}", name, number, what));
        };

        if (line.starts_with('[') && line.ends_with(']')) {
            const auto colon = std::min(line.find(':'), line.size() - 1);
            section = line.substr(1, colon - 1);
            command = colon + 1 < line.size() ? line.substr(colon + 1, line.size() - colon - 2) : "";
            if (!command.empty() && !is_option_name(command)) return wrong("invalid section");
            continue;
        }

        const auto equals = line.find('=');
        Option option{command, boost::trim_copy(line.substr(0, equals)), ""};
        if (equals != std::string::npos) option.value = boost::trim_copy(line.substr(equals + 1));
        if (!is_option_name(option.name) || option.value.empty() || has_control_characters(option.value))
            return wrong("expected NAME=VALUE, as in pgbackrest.conf");
        // pgBackRest still accepts the names from before it had several repositories.
        if (option.name.starts_with("repo-")) option.name.insert(4, "1");
        if (option.name.starts_with("retention-")) option.name.insert(0, "repo1-");

        if (is_left_to_pgcm(option.name)) continue;
        if (section == "global") global.push_back(option);
        if (section == stanza) of_stanza.push_back(option);
    }

    std::erase_if(global, [&](const Option& option) {
        return std::ranges::any_of(of_stanza, [&](const Option& own) {
            return own.name == option.name && (own.command.empty() || own.command == option.command);
        });
    });
    global.insert(global.end(), of_stanza.begin(), of_stanza.end());
    return global;
}

Result<Settings> completed(Settings settings) {
    constexpr std::size_t most_bytes = 16'000;  // they travel in one answer of a child process
    const auto stanza_characters = std::string{lower_case_and_digits} + "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_.";
    if (settings.stanza.empty() || settings.stanza.front() == '.' ||
        settings.stanza.find_first_not_of(stanza_characters) != std::string::npos)
        return fail(ErrorCode::usage, "the name of the stanza may have only letters, digits, '-', '_' and '.'",
                    "choose one with --stanza");
    if (auto valid = check_repository(settings); !valid) return fail(valid.error());
    if (!settings.program.empty()) return settings;

    const std::vector<Option> defaults{{"", "repo1-retention-full", "2"},
                                       {"", "start-fast", "y"},
                                       {"", "compress-type", "lz4"},
                                       {"", "log-level-file", "off"}};
    for (const auto& option : defaults)
        if (std::ranges::count(settings.options, option.name, &Option::name) == 0) settings.options.push_back(option);
    if (pgbackrest_conf(settings, "").size() > most_bytes) return fail(ErrorCode::usage, "the options are too long");
    return settings;
}

std::string pgbackrest_conf(const Settings& settings, const std::string& work_dir) {
    // A backup that a new primary resumed could still be written by the former one.
    auto text = fmt::format(
        "# Written by pgcm; change it with `pgcm backup setup`.\n[global]\nlock-path={0}/lock\nspool-path={0}/spool\n"
        "resume=n\n",
        work_dir);
    auto options = settings.options;
    std::ranges::stable_sort(options, {}, &Option::command);
    std::string section;
    for (const auto& [command, name, value] : options) {
        if (std::exchange(section, command) != command) text += fmt::format("[global:{}]\n", command);
        text += fmt::format("{}={}\n", name, value);
    }
    return text;
}

std::string describe(const Settings& settings) {
    if (!settings.program.empty()) return "the repository of " + settings.program;
    std::string place;
    for (const auto* name : {"repo1-type", "repo1-host", "repo1-s3-bucket", "repo1-path"})
        if (const auto* option = settings.find(name)) place += (place.empty() ? "" : ":") + option->value;
    return fmt::format("the stanza {} in {}", settings.stanza, place);
}

void to_json(nlohmann::json& json, const Settings& settings) {
    auto options = nlohmann::json::array();
    for (const auto& [command, name, value] : settings.options) options.push_back({command, name, value});
    json = {{"stanza", settings.stanza},
            {"options", options},
            {"program", settings.program},
            {"every_ms", settings.every.count()},
            {"full_every_ms", settings.full_every.count()}};
}

void from_json(const nlohmann::json& json, Settings& settings) {
    settings = {json.at("stanza"),
                {},
                json.at("program"),
                milliseconds{json.at("every_ms").get<std::int64_t>()},
                milliseconds{json.at("full_every_ms").get<std::int64_t>()}};
    for (const auto& option : json.at("options"))
        settings.options.push_back({option.at(0), option.at(1), option.at(2)});
}

}  // namespace pgcm::backup
