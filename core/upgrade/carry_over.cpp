#include "upgrade/carry_over.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>

#include "bootstrap/programs.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "upgrade/layout.hpp"

namespace pgcm::upgrade {
namespace {

// "/srv/data" does not match in "/srv/data2".
void replace_directory(std::string& line, const std::string& old_path, const std::string& new_path) {
    for (auto at = line.find(old_path); at != std::string::npos; at = line.find(old_path, at + 1)) {
        const auto end = at + old_path.size();
        const bool begins = at == 0 || std::string_view{"'\" \t=>"}.find(line[at - 1]) != std::string_view::npos;
        const bool ends = end == line.size() || std::string_view{"/'\" \t\r"}.find(line[end]) != std::string_view::npos;
        if (begins && ends) line.replace(at, old_path.size(), new_path);
    }
}

bool is_configuration_file(const std::string& name) {
    return std::ranges::any_of(std::array{".conf", ".crt", ".key", ".crl", ".pem"},
                               [&](const char* ending) { return name.ends_with(ending); });
}

class CarryOver {
  public:
    CarryOver(const Copy& from, const Copy& to) : from_(from), to_(to) {}

    // Of a data directory, only what a clone keeps too.
    Result<void> copy_directory(const std::string& source, const std::string& target, bool everything) const {
        const auto names = names_in(source);
        if (!names) return fail(names.error());
        auto done = make_directories(target, facts_of(source).value_or(FileFacts{}).ownership.mode | 0700U);

        for (const auto& name : *names) {
            const auto facts = facts_of(source + "/" + name);
            if (!done || !facts) continue;
            if (facts->kind == FileKind::directory && (everything || name == "conf.d"))
                done = copy_directory(source + "/" + name, target + "/" + name, true);
            else if (facts->kind == FileKind::regular && (everything || is_configuration_file(name)))
                done = copy_file(source + "/" + name, target + "/" + name, facts->ownership.mode);
        }
        return done;
    }

    Result<void> copy_file(const std::string& source, const std::string& target, std::uint32_t mode) const {
        const auto text = read_file(source);
        if (!text) return fail(text.error());
        const auto content = text->value_or("");
        return write_file(target, source.ends_with(".conf") ? with_new_paths(content, from_, to_) : content,
                          std::nullopt, mode);
    }

    // postgresql.auto.conf is read only after the other files have passed, so this takes several rounds.
    Result<std::vector<std::string>> drop_unknown_parameters() const {
        auto invocation = bootstrap::program({to_.paths.bin_dir + "/postgres", "-C", "port", "-D", to_.paths.data_dir});
        if (!to_.paths.config_file.empty()) invocation.argv.push_back("--config_file=" + to_.paths.config_file);

        for (std::vector<std::string> dropped;;) {
            const auto outcome = wait_for(invocation);
            if (!outcome) return fail(outcome.error());
            if (outcome->ok()) return dropped;

            const auto before = dropped.size();
            const auto lines = postgres::split(outcome->errors, '\n');
            for (const auto& line : lines)
                if (const auto name = comment_out(line)) dropped.push_back(*name);
            if (dropped.size() == before)
                return fail(ErrorCode::refused,
                            fmt::format("PostgreSQL {} rejects the configuration: {}", to_.version, lines.front()),
                            "correct it, or give the new version another value with --set NAME=VALUE");
        }
    }

  private:
    // Of a message such as: unrecognized configuration parameter "NAME" in file "PATH" line 7
    std::optional<std::string> comment_out(const std::string& message) const {
        const auto parts = postgres::split(message, '"');
        if (parts.size() != 5 || !parts[0].ends_with("unrecognized configuration parameter ")) return std::nullopt;
        const auto& path = parts[3];
        // A file elsewhere is also the old version's.
        if (!path.starts_with(config_dir_of(to_) + "/") && !path.starts_with(to_.paths.data_dir + "/"))
            return std::nullopt;

        auto lines = postgres::split(read_file(path).value_or("").value_or(""), '\n');
        const auto number = std::strtoul(parts[4].substr(parts[4].rfind(' ') + 1).c_str(), nullptr, 10);
        if (number == 0 || number > lines.size() || lines[number - 1].starts_with('#')) return std::nullopt;
        lines[number - 1].insert(0, fmt::format("# not in PostgreSQL {}: ", to_.version));
        if (!write_file(path, fmt::format("{}", fmt::join(lines, "\n")))) return std::nullopt;
        return parts[1];
    }

    const Copy& from_;
    const Copy& to_;
};

}  // namespace

std::string with_new_paths(const std::string& text, const Copy& from, const Copy& to) {
    const auto name = debian_name_of(from);
    auto lines = postgres::split(text, '\n');
    for (auto& line : lines) {
        replace_directory(line, without_trailing_slash(from.paths.data_dir), to.paths.data_dir);
        if (has_own_config_dir(from)) replace_directory(line, config_dir_of(from), config_dir_of(to));

        const auto setting = boost::trim_left_copy(line);
        const bool names_cluster = setting.starts_with("cluster_name") || setting.starts_with("external_pid_file");
        if (name.empty() || !names_cluster) continue;
        for (const char separator : {'/', '-'})
            boost::replace_all(line, fmt::format("{}{}{}", from.version, separator, name),
                               fmt::format("{}{}{}", to.version, separator, name));
    }
    return fmt::format("{}", fmt::join(lines, "\n"));
}

Result<std::vector<std::string>> carry_over_configuration(const Copy& from, const Copy& to,
                                                          const server::Parameters& settings) {
    const CarryOver carry_over{from, to};
    auto done = make_directories(to.paths.data_dir);
    if (done) done = carry_over.copy_directory(config_dir_of(from), config_dir_of(to), has_own_config_dir(from));
    if (!done) return fail(done.error());

    const std::string auto_conf = "/postgresql.auto.conf";
    const auto text = read_file(from.paths.data_dir + auto_conf);
    if (!text) return fail(text.error());
    const auto carried = server::with_parameters(with_new_paths(text->value_or(""), from, to), settings);
    if (done = write_file(to.paths.data_dir + auto_conf, carried); !done) return fail(done.error());

    auto dropped = carry_over.drop_unknown_parameters();
    for (const auto& [name, value] : settings)
        if (dropped && std::ranges::count(*dropped, name) > 0)
            return fail(ErrorCode::refused, fmt::format("--set: PostgreSQL {} has no parameter {}", to.version, name));
    return dropped;
}

}  // namespace pgcm::upgrade
