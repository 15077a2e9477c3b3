// What is wrong with a command line, to whoever typed it.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "config/nearest.hpp"
#include "options.hpp"

namespace pgcm::cmd {
namespace {

using Names = std::vector<std::string>;

std::string name_of(const CLI::App* command) {
    std::string name;
    for (; command != nullptr; command = command->get_parent())
        name = command->get_name() + (name.empty() ? "" : " ") + name;
    return name;
}

Names parts_of(const CLI::App* command) {
    Names names;
    for (const auto* part : command->get_subcommands([](const CLI::App*) { return true; }))
        names.push_back(part->get_name());
    return names;
}

// Its own and those that go with every command.
Names flags_of(const CLI::App* command) {
    Names names;
    for (; command != nullptr; command = command->get_parent())
        for (const auto* option : command->get_options()) {
            for (const auto& name : option->get_snames()) names.push_back("-" + name);
            for (const auto& name : option->get_lnames()) names.push_back("--" + name);
        }
    return names;
}

bool has(const Names& names, const std::string& name) {
    return std::find(names.begin(), names.end(), name) != names.end();
}

// "; the nearest is NAME", where one is most_letters.
std::string nearest(const std::string& word, const Names& names) {
    constexpr std::size_t most_letters = 2;
    const auto distance = [&](const std::string& name) {
        return name.starts_with(word) ? 0 : config::edit_distance(name, word);
    };
    const auto best = std::min_element(names.begin(), names.end(),
                                       [&](const auto& a, const auto& b) { return distance(a) < distance(b); });
    if (best == names.end() || distance(*best) > most_letters) return {};
    return "; the nearest is " + *best;
}

// What nothing was there for: the first flag, else the first word.
std::string superfluous(const CLI::App& app) {
    const auto words = app.remaining(true);
    const auto is_flag = [](const std::string& word) { return word.size() > 1 && word.front() == '-'; };
    const auto flag = std::find_if(words.begin(), words.end(), is_flag);
    if (flag != words.end()) return flag->substr(0, flag->find('='));
    return words.empty() ? "" : words.front();
}

// The commands of patronictl that pgcm has under another name.
std::optional<Error> counterpart_of(const std::string& word) {
    static const std::map<std::string, std::string> counterparts{
        {"list", "pgcm status"},
        {"topology", "pgcm status"},
        {"reinit", "pgcm rebuild NODE"},
        {"failover", "pgcm switchover --to NODE; if the primary is lost, run on a standby: pgcm promote"},
        {"edit-config",
         "pgcm config set KEY=VALUE; for PostgreSQL: pgcm settings SETTING=VALUE, or pgcm hba add ENTRY"},
        {"show-config", "pgcm config show; for PostgreSQL: pgcm settings"},
        {"reload", "sudo systemctl reload pgcm-watch"},
        {"flush", "pgcm operation --cancel"}};
    const auto found = counterparts.find(word);
    if (found == counterparts.end()) return std::nullopt;
    return Error{ErrorCode::usage, fmt::format("pgcm has no command \"{}\", which is one of patronictl", word),
                 found->second};
}

Error unexpected(const CLI::App& app, const CLI::App* command) {
    if (const auto words = app.remaining(); command == &app && !words.empty())
        if (auto error = counterpart_of(words.front())) return *error;

    const auto word = superfluous(app);
    const auto name = name_of(command);
    if (word.starts_with("-")) {
        const auto flags = flags_of(command);
        if (has(flags, word))
            return {ErrorCode::usage, fmt::format("option {} must follow its command", word),
                    fmt::format("write {} {}", name, word)};
        return {ErrorCode::usage, fmt::format("{} has no flag {}{}", name, word, nearest(word, flags)),
                name + " --help"};
    }
    if (const auto parts = parts_of(command); !parts.empty())
        return {ErrorCode::usage, fmt::format("{} has no command \"{}\"{}", name, word, nearest(word, parts)),
                name + " --help lists them"};
    if (has(flags_of(command), "--to"))
        return {ErrorCode::usage, fmt::format("{} does not take \"{}\"", name, word),
                fmt::format("{} --to {}", name, word)};
    return {ErrorCode::usage, fmt::format("{} does not take \"{}\"", name, word), name + " --help"};
}

}  // namespace

Error misspelled(const CLI::App& app, const CLI::ParseError& found) {
    const CLI::App* command = &app;
    while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
    if (dynamic_cast<const CLI::ExtrasError*>(&found) != nullptr) return unexpected(app, command);

    const std::string what = found.what();
    Error error{ErrorCode::usage, what, name_of(command) + " --help"};
    const auto flag = what.substr(0, what.find(':'));
    // "--to: 1 required NODE missing", "Could not convert: --explain = x".
    if (dynamic_cast<const CLI::ArgumentMismatch*>(&found) != nullptr && what.ends_with(" missing")) {
        const auto kind = what.rfind(' ', what.size() - std::string_view{" missing"}.size() - 1);
        error.what = fmt::format("{} is given without its{}", flag,
                                 what.substr(kind, what.size() - std::string_view{" missing"}.size() - kind));
    }
    if (dynamic_cast<const CLI::ConversionError*>(&found) != nullptr)
        if (const auto given = what.find(" = "); given != std::string::npos && what.contains(": "))
            error.what =
                fmt::format("{}: \"{}\" is not a number", what.substr(what.find(": ") + 2, given - what.find(": ") - 2),
                            what.substr(given + 3));
    return error;
}

}  // namespace pgcm::cmd
