#include "config/lookup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <system_error>

#include "config/encoding.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

// A file that cannot be looked at counts as there: reading it tells why it cannot be used.
bool is_there(const std::string& path) {
    return pgcm::exists(path).value_or(true);
}

std::string before_dot(const std::string& name) {
    return name.substr(0, name.find('.'));
}

constexpr std::size_t max_bytes = 1U << 20;

std::unexpected<Error> cannot_read(const std::string& path, std::error_code error) {
    return fail(ErrorCode::usage, fmt::format("{}: cannot be read: {}", path, error.message()),
                error == std::errc::permission_denied ? "run pgcm as a user who may read it"
                                                      : "give the right file with --config");
}

}  // namespace

// A relative XDG_CONFIG_HOME is invalid by the XDG Base Directory Specification, and would be the current folder.
std::string file_of_user(const Environment& variables) {
    if (const auto xdg = variables("XDG_CONFIG_HOME"); xdg && is_absolute(*xdg)) return *xdg + "/pgcm/pgcm.toml";
    const auto home = variables("HOME");
    return home && is_absolute(*home) ? *home + "/.config/pgcm/pgcm.toml" : "";
}

Result<std::string> find_file(const std::optional<std::string>& given, const Environment& variables,
                              const std::string& system_file) {
    if (given) return *given;
    if (const auto named = variables("PGCM_CONFIG")) return *named;

    std::vector<std::string> looked_at;
    if (auto own = file_of_user(variables); !own.empty()) looked_at.push_back(std::move(own));
    looked_at.push_back(system_file);
    for (const auto& path : looked_at)
        if (is_there(path)) return path;
    return fail(ErrorCode::usage,
                fmt::format("no configuration file: $PGCM_CONFIG is not set, and there is no {}",
                            fmt::join(looked_at, " and no ")),
                "give one with --config FILE");
}

std::string file_to_write(const std::optional<std::string>& given, const Environment& variables) {
    if (given) return *given;
    if (auto named = variables("PGCM_CONFIG")) return *std::move(named);
    return is_superuser() ? settings_folder() + "/pgcm.toml" : file_of_user(variables);
}

Result<FileText> read_file(const std::string& path) {
    auto text = read_whole(path, max_bytes, Pipe::awaited);
    if (!text) return cannot_read(path, text.error());
    if (text->size() > max_bytes)
        return fail(ErrorCode::usage, fmt::format("{}: is larger than 1MB", path),
                    "this is no configuration file of pgcm");
    auto utf8 = to_utf8(*std::move(text), path);
    if (!utf8) return fail(utf8.error());
    const auto facts = facts_of(path);
    return FileText{*std::move(utf8), facts && facts->kind == FileKind::regular && (facts->ownership.mode & 4U) != 0};
}

HostIdentity host_identity() {
    return {environment("PGCM_NODE"), host_name()};
}

std::optional<NodeName> node_of_host(const std::vector<Node>& nodes, std::string_view hostname) {
    const auto host = boost::to_lower_copy(std::string{hostname}, std::locale::classic());
    if (host.empty()) return std::nullopt;
    std::optional<NodeName> found;
    bool ambiguous = false;
    for (const auto& node : nodes) {
        const auto name = boost::to_lower_copy(node.name.str(), std::locale::classic());
        if (name == host) return node.name;
        const bool one_has_a_dot = name.contains('.') != host.contains('.');
        if (!one_has_a_dot || before_dot(name) != before_dot(host)) continue;
        ambiguous = found.has_value();
        found = node.name;
    }
    return ambiguous ? std::nullopt : found;
}

}  // namespace pgcm::config
