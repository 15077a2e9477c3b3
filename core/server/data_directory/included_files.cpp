#include "server/data_directory/included_files.hpp"

#include <algorithm>
#include <array>
#include <boost/tokenizer.hpp>
#include <filesystem>
#include <sstream>

#include "os/files.hpp"
#include "os/removal.hpp"
#include "server/data_directory/auto_conf.hpp"

namespace pgcm::server {
namespace {

// That of postgresql.conf, or that of pg_hba.conf, pg_ident.conf and pg_hosts.conf.
enum class FileSyntax { settings, authentication };

struct Inclusion {
    std::string name;
    bool is_optional = false;
};

constexpr std::array include_directives{"include", "include_if_exists", "include_dir"};

std::vector<Inclusion> inclusions_in_setting(const std::string& line) {
    for (const std::string_view directive : include_directives)
        if (const auto name = parameter_in(line, directive)) return {{*name, directive == "include_if_exists"}};
    return {};
}

std::vector<std::string> words_of_rule(const std::string& line) {
    const auto rule = line.substr(0, line.find('#'));
    const boost::tokenizer tokens{rule, boost::escaped_list_separator<char>{"", " \t\r,", "\""}};
    std::vector<std::string> words;
    std::ranges::copy_if(tokens, std::back_inserter(words), [](const std::string& word) { return !word.empty(); });
    return words;
}

std::vector<Inclusion> inclusions_in_authentication_rule(const std::string& line) {
    const auto words = words_of_rule(line);
    if (words.size() == 2 && std::ranges::contains(include_directives, words.front()))
        return {{words.back(), words.front() == "include_if_exists"}};

    std::vector<Inclusion> lists;
    for (const auto& word : words)
        if (word.starts_with('@')) lists.push_back({word.substr(1)});
    return lists;
}

void collect_inclusions(const std::string& file, FileSyntax syntax, Paths& found);

void add_inclusion(const std::filesystem::path& path, bool is_optional, FileSyntax syntax, Paths& found) {
    const auto resolved = resolved_path(path.string());
    const auto facts = pgcm::facts_of(resolved);
    if ((!facts && !is_optional) || std::ranges::contains(found, resolved)) return;

    found.push_back(resolved);
    if (facts && facts->kind == FileKind::regular) collect_inclusions(path.string(), syntax, found);
    if (!facts || facts->kind != FileKind::directory) return;
    for (const auto& name : names_in(resolved).value_or(Paths{}))
        if (name.ends_with(".conf") && !name.starts_with('.')) add_inclusion(path / name, false, syntax, found);
}

// A name is relative to the file that has it, as that file was named: PostgreSQL does not resolve a link for this.
void collect_inclusions(const std::string& file, FileSyntax syntax, Paths& found) {
    const std::filesystem::path directory{parent_of(file)};
    std::istringstream lines{read_file(file).value_or("").value_or("")};
    for (std::string line; std::getline(lines, line);) {
        const auto inclusions =
            syntax == FileSyntax::settings ? inclusions_in_setting(line) : inclusions_in_authentication_rule(line);
        for (const auto& [name, is_optional] : inclusions)
            if (!name.empty()) add_inclusion((directory / name).lexically_normal(), is_optional, syntax, found);
    }
}

}  // namespace

Paths included_files(const ServerFiles& place) {
    Paths found;
    const auto main_file = place.config_file.empty() ? place.data_dir + "/postgresql.conf" : place.config_file;
    collect_inclusions(main_file, FileSyntax::settings, found);
    collect_inclusions(place.data_dir + "/postgresql.auto.conf", FileSyntax::settings, found);
    for (const auto& [name, file] : ask_server_binary(place, {"hba_file", "ident_file", "hosts_file"}))
        collect_inclusions(file, FileSyntax::authentication, found);
    return found;
}

Paths files_of_tls_hosts(const std::string& hosts_file, const std::string& data_dir) {
    Paths lists{hosts_file}, found;
    collect_inclusions(hosts_file, FileSyntax::authentication, lists);
    for (const auto& list : lists) {
        std::istringstream lines{read_file(list).value_or("").value_or("")};
        for (std::string line; std::getline(lines, line);)
            for (const auto& word : words_of_rule(line)) {
                const auto path = (std::filesystem::path{data_dir} / word).lexically_normal().string();
                const auto facts = pgcm::facts_of(path);
                if (facts && facts->kind == FileKind::regular) found.push_back(path);
            }
    }
    return found;
}

}  // namespace pgcm::server
