#include "backup/options_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/trim.hpp>
#include <map>

#include "output/units.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::backup {
namespace {

using Sections = std::map<std::string, std::vector<Option>>;

bool is_option_name(const std::string& name) {
    return !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

// pgcm passes these for each node, or needs its own values: a standby's host may not reach the primary's, and a link or
// a tablespace that a restore maps by the file's rule could lead into the running server.
bool is_left_to_pgcm(const Option& option) {
    static const std::set<std::string> names{
        "spool-path", "log-level-console", "log-level-stderr", "backup-standby", "link-all", "link-map", "resume",
        "stanza",     "recovery-option",   "archive-mode"};
    const auto& name = option.name;
    const bool is_of_a_server = name.starts_with("pg") && name.size() > 2 && name.find_first_of("-0123456789") == 2;
    const bool is_of_a_database = name.starts_with("db") && name != "db-timeout";
    const bool is_other_lock = name == "lock-path" && option.command != "backup";
    return is_of_a_server || is_of_a_database || is_other_lock || name.starts_with("tablespace-map") ||
           names.contains(name);
}

// pgBackRest still accepts the names from before it had several repositories.
std::string current_name(const std::string& name) {
    static const std::map<std::string, std::string> renamed{
        {"backup-host", "repo1-host"},          {"backup-user", "repo1-host-user"},
        {"backup-cmd", "repo1-host-cmd"},       {"backup-config", "repo1-host-config"},
        {"backup-ssh-port", "repo1-host-port"}, {"archive-queue-max", "archive-push-queue-max"}};
    if (name.starts_with("repo-") && name != "repo-target-time") return "repo1" + name.substr(4);
    if (name.starts_with("retention-")) return "repo1-" + name;
    return renamed.contains(name) ? renamed.at(name) : name;
}

Result<void> add_sections(const OptionsFile& file, Sections& sections) {
    std::string section = "global", command;
    int number = 0;
    for (auto line : postgres::split(file.text, '\n')) {
        ++number;
        boost::trim(line);
        if (line.empty() || line.starts_with('#')) continue;
        const auto wrong = [&](std::string_view what) {
            return fail(ErrorCode::usage, fmt::format("{}:{}: {}", file.name, number, what));
        };

        if (line.starts_with('[') && line.ends_with(']')) {
            const auto colon = std::min(line.find(':'), line.size() - 1);
            section = line.substr(1, colon - 1);
            command = colon + 1 < line.size() ? line.substr(colon + 1, line.size() - colon - 2) : "";
            if (!command.empty() && !is_option_name(command)) return wrong("invalid section");
            sections.try_emplace(section);
            continue;
        }

        const auto equals = line.find('=');
        Option option{command, current_name(boost::trim_copy(line.substr(0, equals))), ""};
        if (equals != std::string::npos) option.value = boost::trim_copy(line.substr(equals + 1));
        if (!is_option_name(option.name) || option.value.empty() || has_control_characters(option.value))
            return wrong("expected NAME=VALUE, as in pgbackrest.conf");
        // Only backups share the site's lock. The other commands lock pgcm's own spool.
        if (option.name == "lock-path" && command.empty()) option.command = "backup";
        sections[section].push_back(option);
    }
    return {};
}

std::string section_names(const Sections& sections) {
    return output::joined(sections, [](const auto& section) { return "[" + output::printable(section.first) + "]"; });
}

Result<std::string> default_stanza(const Sections& stanzas, const std::string& cluster) {
    const auto has_options = [](const auto& stanza) { return !std::ranges::all_of(stanza.second, is_left_to_pgcm); };
    if (stanzas.contains(cluster) || std::ranges::none_of(stanzas, has_options)) return cluster;
    if (stanzas.size() == 1) return stanzas.begin()->first;
    return fail(ErrorCode::usage, "the options have several stanzas: " + section_names(stanzas),
                "choose one with --stanza");
}

// A mistyped --stanza must not lead to unencrypted backups.
Result<void> check_no_cipher_is_left_out(const Sections& others, const SiteOptions& chosen) {
    for (const auto& [name, options] : others)
        for (const auto& option : options) {
            const bool is_cipher = option.name.ends_with("-cipher-type") && option.value != "none";
            if (!is_cipher || std::ranges::contains(chosen.options, option.name, &Option::name)) continue;
            return fail(ErrorCode::usage,
                        output::printable(
                            fmt::format("the options have a cipher in [{}], but no section [{}]", name, chosen.stanza)),
                        "correct --stanza; for backups without encryption, add that section");
        }
    return {};
}

}  // namespace

Result<SiteOptions> read_options(const std::vector<OptionsFile>& files, const std::string& stanza,
                                 const std::string& cluster) {
    Sections sections;
    for (const auto& file : files)
        if (auto added = add_sections(file, sections); !added) return fail(added.error());
    const auto take_section = [&](const std::string& name) {
        auto section = sections.extract(name);
        return section ? section.mapped() : std::vector<Option>{};
    };

    const auto global = take_section("global");
    const auto name = stanza.empty() ? default_stanza(sections, cluster) : stanza;
    if (!name) return fail(name.error());
    const bool has_section = sections.contains(*name);
    const auto of_stanza = take_section(*name);

    SiteOptions site{.stanza = *name, .options = global};
    std::erase_if(site.options, [&](const Option& option) {
        return std::ranges::any_of(of_stanza, [&](const Option& own) {
            return own.name == option.name && (own.command.empty() || own.command == option.command);
        });
    });
    site.options.insert(site.options.end(), of_stanza.begin(), of_stanza.end());
    if (!has_section)
        if (auto safe = check_no_cipher_is_left_out(sections, site); !safe) return fail(safe.error());

    std::set<std::string> ignored;
    for (const auto& option : site.options)
        if (is_left_to_pgcm(option)) ignored.insert(option.name);
    std::erase_if(site.options, is_left_to_pgcm);
    if (!ignored.empty()) site.notes.push_back(fmt::format("These options are ignored: {}.", fmt::join(ignored, ", ")));
    if (!sections.empty())
        site.notes.push_back("The sections of other stanzas are ignored: " + section_names(sections) + ".");
    return site;
}

}  // namespace pgcm::backup
