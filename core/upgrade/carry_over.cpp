#include "upgrade/carry_over.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <filesystem>

#include "os/file_access.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "os/tree.hpp"
#include "output/units.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/programs.hpp"
#include "upgrade/access.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/programs.hpp"

namespace pgcm::upgrade {
namespace {

constexpr std::uint64_t largest_configuration = 1U << 20U;

// "/srv/data" does not match in "/srv/data2".
void replace_directory(std::string& line, const std::string& old_path, const std::string& new_path) {
    for (auto at = line.find(old_path); at != std::string::npos; at = line.find(old_path, at + 1)) {
        const auto end = at + old_path.size();
        const bool begins = at == 0 || std::string_view{"'\" \t=>"}.find(line[at - 1]) != std::string_view::npos;
        const bool ends = end == line.size() || std::string_view{"/'\" \t\r"}.find(line[end]) != std::string_view::npos;
        if (begins && ends) line.replace(at, old_path.size(), new_path);
    }
}

// What the server or pgcm has made in a data directory. In a folder of the site, that can only be logs.
// --finish deletes it without a warning, so a name that merely resembles one of theirs does not count.
bool is_generated(const TreeEntry& entry) {
    const auto name = base_name(entry.path);
    const bool is_server_log = name.starts_with("postgresql") && (name.ends_with(".log") || name.ends_with(".csv"));
    if (is_server_log || name == "lost+found") return true;
    if (entry.below != "/" + name) return false;

    return server::is_postgres_directory(name) || server::is_postgres_file(name) || name == "log" || name == "pg_log" ||
           name == "pgcm.found-empty" || name.starts_with(".s.PGSQL.") || name.ends_with(".log");
}

// Whether an entry of a data directory may be the site's configuration, rather than data.
bool may_be_site_file(const TreeEntry& entry) {
    if (entry.below.empty()) return true;
    const auto name = base_name(entry.path);
    // A link to the logs is kept as one; only links that are not followed have this kind.
    if (is_generated(entry)) return (name == "log" || name == "pg_log") && entry.facts.kind == FileKind::other;
    // As a promote_trigger_file, it would promote the standbys that copy it.
    if (entry.below == "/" + name && name.ends_with(".signal")) return false;
    if (entry.facts.kind == FileKind::directory)
        return !is_mount_point(entry.path) && !exists(entry.path + "/PG_VERSION").value_or(false);
    return entry.facts.size <= largest_configuration || server::is_configuration(entry.path);
}

class CarryOver {
  public:
    CarryOver(const Copy& from, const Copy& to) : from_(from), to_(to) {}

    // A setting or an include directive may name any file, so all that could be configuration is copied.
    Result<void> copy_directory(const std::string& source, const std::string& target, bool is_data) const {
        if (const auto error = refusal(source, to_read))
            return fail(system_error("cannot read", source, error.value()));
        // The server runs as this user, so it does not read an unreadable file either.
        const auto is_wanted = [&](const TreeEntry& entry) {
            return !refusal(entry.path, to_read) && (!is_data || may_be_site_file(entry));
        };
        const auto is_copied_through = [this](const std::string& link) {
            return may_be_edited(link) || !leads_outside(link);
        };
        const auto copy = [&](const TreeEntry& entry) {
            const bool stays_link = is_link(entry.path) && !is_copied_through(entry.path);
            return stays_link ? copy_link(entry.path, target + entry.below)
                              : copy_entry(entry.path, entry.facts, target + entry.below);
        };
        return walk_tree(source, {.includes = is_wanted, .follows = is_copied_through, .visit = copy});
    }

    Result<void> copy_entry(const std::string& source, const FileFacts& facts, const std::string& target) const {
        if (facts.kind == FileKind::directory) return create_directory_like(target, source);
        if (facts.kind != FileKind::regular) return {};

        // The server accepts a key that its group may read only from root, and the copy belongs to the server's user.
        const bool changes_owner = owner_name(source) != user_name();
        const bool is_public = (facts.ownership.mode & 0004U) != 0;
        auto access = facts.ownership;
        if (changes_owner && !is_public) access.mode = 0600;
        return copy_file(source, target, access.mode).and_then([&] { return set_access(target, access); });
    }

    // The new version may need other paths and parameters in its configuration files than the old one.
    bool may_be_edited(const std::string& path) const {
        if (path.ends_with("/pg_hba.conf") || path.ends_with("/pg_ident.conf")) {
            const auto text = read_file(path).value_or("").value_or("");
            return with_new_paths(text, from_, to_) != text;
        }
        return path.ends_with(".conf") || path.ends_with("/conf.d") || path == from_.paths.config_file;
    }

    bool leads_outside(const std::string& path) const {
        const auto is_inside = [&](const std::string& directory) {
            return is_within(resolved_path(path), resolved_path(directory));
        };
        return is_link(path) && std::ranges::none_of(directories_of(from_), is_inside);
    }

    // A tool that renews certificates changes what the link leads to.
    static Result<void> copy_link(const std::string& source, const std::string& target) {
        namespace fs = std::filesystem;
        std::error_code error;
        const auto destination = fs::path{resolved_path(parent_of(source))} / fs::read_symlink(source, error);
        if (error) return fail(system_error("could not copy the symbolic link", source, error.value()));
        return remove_file(target).and_then(
            [&] { return make_symlink(destination.lexically_normal().string(), target); });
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
        auto invocation = program({to_.paths.bin_dir + "/postgres", "-C", "port", "-D", to_.paths.data_dir});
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

    // These defaults are chosen by whoever builds PostgreSQL. With others, the agent or the clients could not connect.
    // They come first in postgresql.conf, so that any other entry overrides them.
    Result<void> keep_build_defaults() const {
        std::string lines;
        for (const auto* name : {"port", "unix_socket_directories", "krb_server_keyfile"}) {
            const auto before = configured_value(from_, name);
            if (!before) return fail(before.error());
            const auto after = configured_value(to_, name);
            if (!after) return fail(after.error());
            if (const auto kept = with_new_paths(*before, from_, to_); !kept.empty() && kept != *after)
                lines += fmt::format("{} = {}  # as in PostgreSQL {}\n", name, server::configuration_quoted(kept),
                                     from_.version);
        }
        if (lines.empty()) return {};

        const auto& paths = to_.paths;
        const auto file = paths.config_file.empty() ? paths.data_dir + "/postgresql.conf" : paths.config_file;
        return read_file(file).and_then([&](const auto& text) { return write_file(file, lines + text.value_or("")); });
    }

  private:
    // Of a message such as: unrecognized configuration parameter "NAME" in file "PATH" line 7
    std::optional<std::string> comment_out(const std::string& message) const {
        const auto parts = postgres::split(message, '"');
        if (parts.size() != 5 || !parts[0].ends_with("unrecognized configuration parameter ")) return std::nullopt;
        const auto& path = parts[3];
        // A file elsewhere is also the old version's.
        const auto is_inside = [&](const std::string& directory) {
            return is_within(resolved_path(path), resolved_path(directory));
        };
        if (std::ranges::none_of(directories_of(to_), is_inside)) return std::nullopt;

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
    const auto data_dir = without_trailing_slash(from.paths.data_dir);
    const auto real_data_dir = resolved_path(data_dir);
    auto lines = postgres::split(text, '\n');
    for (auto& line : lines) {
        replace_directory(line, data_dir, to.paths.data_dir);
        if (real_data_dir != data_dir) replace_directory(line, real_data_dir, to.paths.data_dir);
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

Result<void> copy_site_files(const std::string& source, const std::string& target) {
    const auto is_wanted = [](const TreeEntry& entry) {
        // A clone keeps the configuration at the top and in conf.d, the links, and what its user cannot write.
        const auto name = base_name(entry.path);
        const bool is_in_saved_place = entry.below == "/" + name || entry.below == "/conf.d/" + name;
        const bool is_kept_anyway =
            (is_in_saved_place && server::is_configuration(name)) || refusal(entry.path, to_read | to_write);
        return entry.below.empty() || (may_be_site_file(entry) && !is_kept_anyway);
    };
    const auto copy = [&](const TreeEntry& entry) -> Result<void> {
        if (entry.facts.kind == FileKind::directory) return create_directory_like(target + entry.below, entry.path);
        if (entry.facts.kind != FileKind::regular) return {};
        return read_file(entry.path).and_then([&](const std::optional<std::string>& text) {
            return write_file(target + entry.below, text.value_or(""), std::nullopt, entry.facts.ownership.mode);
        });
    };
    return walk_tree(resolved_path(source), {.includes = is_wanted, .visit = copy});
}

Result<std::vector<std::string>> carry_over_configuration(const Copy& from, const Copy& to,
                                                          const server::Parameters& settings) {
    const CarryOver carry_over{from, to};
    auto done = carry_over.copy_directory(from.paths.data_dir, to.paths.data_dir, true);
    if (done && has_own_config_dir(from))
        done = carry_over.copy_directory(config_dir_of(from), config_dir_of(to), false);
    if (!done) return fail(done.error());

    const std::string auto_conf = "/postgresql.auto.conf";
    const auto text = read_file(from.paths.data_dir + auto_conf);
    if (!text) return fail(text.error());
    const auto carried = server::with_parameters(with_new_paths(text->value_or(""), from, to), settings);
    if (done = write_file(to.paths.data_dir + auto_conf, carried); !done) return fail(done.error());

    auto dropped = carry_over.drop_unknown_parameters();
    if (!dropped) return dropped;
    for (const auto& [name, value] : settings)
        if (std::ranges::contains(*dropped, name))
            return fail(ErrorCode::refused, fmt::format("--set: PostgreSQL {} has no parameter {}", to.version, name));
    return carry_over.keep_build_defaults().transform([&] { return *dropped; });
}

std::vector<std::string> carry_over_warnings(const Copy& from, const Copy& to) {
    Paths missing, unlinked;
    const auto compare = [&](const std::string& source, const std::string& target) {
        const auto is_in_both = [&](const TreeEntry& entry) {
            if (!entry.below.empty() && is_generated(entry)) return false;
            const bool is_carried = facts_of(target + entry.below, Links::themselves).has_value();
            if (!is_carried) missing.push_back(entry.path);
            if (is_carried && is_link(entry.path) && !is_link(target + entry.below)) unlinked.push_back(entry.path);
            return is_carried;
        };
        (void)walk_tree(resolved_path(source),
                        {.includes = is_in_both, .visit = [](const TreeEntry&) { return Result<void>{}; }});
    };
    compare(from.paths.data_dir, to.paths.data_dir);
    if (has_own_config_dir(from)) compare(config_dir_of(from), config_dir_of(to));

    std::vector<std::string> warnings;
    const auto warn = [&](const Paths& paths, std::string_view text) {
        constexpr std::ptrdiff_t most_named = 10;
        const auto end = paths.begin() + std::min(std::ssize(paths), most_named);
        if (!paths.empty())
            warnings.push_back(output::printable(fmt::format("{}: {}{}", text, fmt::join(paths.begin(), end, ", "),
                                                             end == paths.end() ? "" : " and more")));
    };
    warn(missing, "not copied, so move them before --finish deletes the old copy");
    warn(unlinked, "these symbolic links become copies, which later edits of their targets do not reach");
    return warnings;
}

}  // namespace pgcm::upgrade
