#include "commands/pooler_files.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "commands/commands.hpp"
#include "node/pooler/checks.hpp"
#include "os/blocking.hpp"
#include "os/files.hpp"
#include "output/units.hpp"

namespace pgcm::commands {
namespace {

using node::DatabaseEntry;
using node::SiteEntries;

// The path is one of the pooler's host.
Result<std::string> read_included_copy(const std::string& path, const std::string& directory,
                                       const node::PoolerLayout& layout) {
    const auto prefix = without_trailing_slash(layout.directory) + "/";
    const auto copy = directory + "/" + (path.starts_with(prefix) ? path.substr(prefix.size()) : base_name(path));
    const auto text = read_file(copy);
    if (!text) return fail(text.error());
    if (!*text) return fail(ErrorCode::usage, "the included file " + path + " is needed too", "copy it to " + copy);
    return **text;
}

// A name that only "*" serves gets the options of that entry.
std::vector<DatabaseEntry> with_named_databases(std::vector<DatabaseEntry> entries,
                                                const std::vector<std::string>& names) {
    for (const auto& name : names) {
        if (std::ranges::contains(entries, name, &DatabaseEntry::name)) continue;
        const auto fallback = std::ranges::find(entries, "*", &DatabaseEntry::name);
        entries.push_back({name, {}, fallback != entries.end() ? fallback->options : ""});
    }
    return entries;
}

asio::awaitable<Result<SiteEntries>> sort_entries(std::vector<DatabaseEntry> entries, const config::Config& config,
                                                  const std::vector<std::string>& named,
                                                  const std::vector<std::string>& kept) {
    postgres::Resolver resolver;
    SiteEntries site;
    std::vector<NodeName> first_nodes;
    std::string first_entry;
    const auto names_of = [](const std::vector<NodeName>& nodes) {
        return output::joined(nodes, std::mem_fn(&NodeName::str), ",");
    };

    // The file that pgcm prints names the primary of that day, which may have left the cluster since.
    const auto printed_route = std::ranges::find(entries, node::route_database, &DatabaseEntry::name);

    for (const auto& entry : entries) {
        if (node::is_own_pooler_entry(entry.name)) continue;
        const bool is_named = std::ranges::contains(named, entry.name);
        const bool is_kept = std::ranges::contains(kept, entry.name);
        std::vector<NodeName> nodes;
        if (!is_named && !is_kept) nodes = co_await node::nodes_at(entry.address, config, resolver);

        const bool is_on_route = printed_route != entries.end() && entry.address == printed_route->address;
        const bool follows = is_named || !nodes.empty() || (is_on_route && !is_kept);
        (follows ? site.following : site.staying).push_back(entry);
        if (nodes.empty()) continue;

        // One of the two is probably for readers.
        if (!first_nodes.empty() && nodes != first_nodes)
            co_return fail(ErrorCode::usage,
                           fmt::format("the entries {} and {} name different nodes, {} and {}", first_entry, entry.name,
                                       names_of(first_nodes), names_of(nodes)),
                           "add --keep NAME for an entry that stays, or --database NAME for one that follows");
        first_nodes = nodes;
        first_entry = entry.name;
    }
    if (site.following.empty())
        co_return fail(
            ErrorCode::usage,
            "no entry of pgbouncer.ini names a node of the cluster; it has " +
                (site.staying.empty() ? "none" : output::joined(site.staying, std::mem_fn(&DatabaseEntry::name))),
            "add --database NAME for each entry that should follow the primary");
    co_return site;
}

}  // namespace

Result<std::optional<SiteEntries>> read_site_entries(const config::Config& config, const std::string& directory,
                                                     const node::PoolerLayout& layout,
                                                     const std::vector<std::string>& kept) {
    const auto path = directory + "/pgbouncer.ini";
    const auto text = read_file(path);
    if (!text) return fail(text.error());
    if (!*text && kept.empty()) return std::nullopt;
    if (!*text) return fail(ErrorCode::usage, "--keep needs " + path, "copy the pooler's pgbouncer.ini there");

    const auto entries = node::read_database_entries(
        **text, path, [&](const std::string& included) { return read_included_copy(included, directory, layout); });
    if (!entries) return fail(entries.error());
    for (const auto& name : kept) {
        if (!std::ranges::contains(*entries, name, &DatabaseEntry::name))
            return fail(ErrorCode::usage, fmt::format("--keep: {} has no entry {}", path, name));
        if (std::ranges::contains(layout.databases, name))
            return fail(ErrorCode::usage, name + " is named by both --keep and --database");
    }

    return block_on(sort_entries(with_named_databases(*entries, layout.databases), config, layout.databases, kept));
}

}  // namespace pgcm::commands
