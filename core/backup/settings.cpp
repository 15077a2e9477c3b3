#include "backup/settings.hpp"

#include <fmt/format.h>

#include <charconv>
#include <nlohmann/json.hpp>

#include "os/files.hpp"
#include "output/units.hpp"

namespace pgcm::backup {
namespace {

constexpr std::string_view lower_case_and_digits = "abcdefghijklmnopqrstuvwxyz0123456789";

// pgBackRest ignores a passphrase without a cipher, and a cipher that one command lacks makes the stanza unusable.
Result<void> check_cipher(const Settings& settings, int repository) {
    const auto type = option_name(repository, "cipher-type");
    for (const auto& option : settings.options)
        if (option.name.starts_with(option_name(repository, "cipher")) && settings.value_of(type).empty())
            return fail(ErrorCode::usage,
                        fmt::format("the options have {}, but no {} for all commands", option.name, type),
                        "set that to aes-256-cbc, or to none");
    return {};
}

Result<void> check_repository(const Settings& settings) {
    if (!settings.program.empty()) {
        if (!settings.options.empty()) return fail(ErrorCode::usage, "--program excludes --repository and --options");
        if (is_absolute(settings.program) && !has_control_characters(settings.program)) return {};
        return fail(ErrorCode::usage, "--program must be an absolute path");
    }

    const auto numbers = settings.repositories();
    for (const int number : numbers.empty() ? std::set{1} : numbers) {
        const auto path = settings.value_of(option_name(number, "path"));
        const bool is_first = numbers.empty() || number == *numbers.begin();
        if (path.empty() && is_first && !settings.is_remote(number))
            return fail(ErrorCode::usage, "no repository specified",
                        "use --repository DIR, or --options with a file that sets " + option_name(number, "path"));
        if (!path.empty() && (!path.starts_with('/') || has_control_characters(path)))
            return fail(ErrorCode::usage, "the repository must be an absolute path");
        if (auto valid = check_cipher(settings, number); !valid) return valid;
    }
    if (settings.is_remote(*numbers.begin()) && settings.every > 0ms)
        return fail(ErrorCode::usage,
                    fmt::format("with repo{}-host, pgBackRest takes backups only on that host", *numbers.begin()),
                    "schedule them there, and use --every off");
    return {};
}

}  // namespace

std::string Settings::value_of(std::string_view name, std::string_view command) const {
    for (const auto section : {command, std::string_view{}})
        for (const auto& option : options)
            if (option.command == section && option.name == name) return option.value;
    return "";
}

std::set<int> Settings::repositories() const {
    constexpr std::string_view prefix = "repo";
    std::set<int> numbers;
    for (const auto& [command, name, value] : options) {
        int number = 0;
        if (name.starts_with(prefix)) std::from_chars(name.data() + prefix.size(), name.data() + name.size(), number);
        if (number > 0 && command.empty()) numbers.insert(number);
    }
    return numbers;
}

bool Settings::is_remote(int repository) const {
    return !value_of(option_name(repository, "host")).empty();
}

std::string option_name(int repository, std::string_view name) {
    return fmt::format("repo{}-{}", repository, name);
}

bool has_control_characters(std::string_view text) {
    return std::ranges::any_of(text, [](char c) { return static_cast<unsigned char>(c) < ' '; });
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

    const std::vector<Option> defaults{{"", "start-fast", "y"},
                                       {"", "compress-type", settings.value_of("compress") == "n" ? "none" : "lz4"},
                                       {"", "log-level-file", "off"}};
    for (const auto& option : defaults)
        if (!std::ranges::contains(settings.options, option.name, &Option::name)) settings.options.push_back(option);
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
    return output::joined(
        settings.repositories(), [&](int number) { return describe(settings, number); }, " and ");
}

std::string describe(const Settings& settings, int repository) {
    std::string place;
    for (const auto* name :
         {"type", "host", "sftp-host", "s3-endpoint", "s3-bucket", "gcs-bucket", "azure-container", "path"})
        if (const auto value = settings.value_of(option_name(repository, name)); !value.empty() && value != "posix")
            place += (place.empty() ? "" : ":") + without_trailing_slash(value);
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
