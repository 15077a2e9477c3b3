#include "node/hba_block.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <cctype>
#include <sstream>

#include "node/admin/cluster_hba.hpp"

namespace pgcm::node {
namespace {

namespace ip = boost::asio::ip;

// What earlier releases wrote. It is replaced unless the operator has edited it.
constexpr std::string_view unrestricted_hba_block =
    "# pgcm: these lines stand first, because the first line that matches decides.\n"
    "local  all          pgcm             scram-sha-256\n"
    "host   all          pgcm             all  scram-sha-256\n"
    "host   postgres     pgcm_join        all  scram-sha-256\n"
    "host   replication  replicator       all  scram-sha-256\n"
    "host   pgcm         replicator       all  scram-sha-256";

// A node's name as one word of a comment. A backslash at its end would continue the comment on the next line.
std::string hba_label(std::string node) {
    std::ranges::replace_if(
        node, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-' && c != '.'; }, '_');
    return node;
}

std::string without_zone(const ip::address& address) {
    const auto text = address.to_string();
    return text.substr(0, text.find('%'));
}

// Pairs of a label and an address in CIDR notation.
NodeHosts entries_in_block(const std::string& block) {
    NodeHosts entries;
    std::istringstream lines{block};
    for (std::string line; std::getline(lines, line);) {
        std::string type, database, role, address, method, comment, label;
        std::istringstream{line} >> type >> database >> role >> address >> method >> comment >> label;
        if (type.starts_with("host") && role == "pgcm" && comment == "#") entries.emplace(label, address);
    }
    return entries;
}

// Host names are resolved here: in pg_hba.conf they would cost every client's login a reverse lookup.
NodeHosts wanted_hba_entries(const HbaBlock& block, const NodeHosts& old_entries) {
    auto hosts = block.hosts;
    for (const auto& address : source_addresses_towards(block.hosts)) hosts.emplace(block.local_node, address);

    NodeHosts entries;
    std::set<std::string> unresolved;
    for (const auto& [node, host] : hosts) {
        const auto addresses = ip_addresses_of(host);
        if (addresses.empty()) unresolved.insert(hba_label(node));
        for (const auto& address : addresses)
            entries.emplace(hba_label(node), address + (address.contains(':') ? "/128" : "/32"));
    }
    for (const auto& entry : old_entries)
        if (block.keeps_old_entries || unresolved.contains(entry.first)) entries.insert(entry);
    return entries;
}

std::string format_hba_block(const HbaBlock& block, const std::string& old_block) {
    const auto entry = [](std::string_view type, std::string_view database, std::string_view role,
                          std::string_view address) {
        return fmt::format("{:<8}{:<18}{:<12}{:<19} scram-sha-256", type, database, role, address);
    };
    const std::string_view type = block.requires_tls ? "hostssl" : "host";

    auto text = fmt::format("{}: the agent rewrites this block. Add your own entries below it.\n{}\n", hba_begin_marker,
                            entry("local", "all", "pgcm", ""));
    for (const auto& [label, address] : wanted_hba_entries(block, entries_in_block(old_block))) {
        text += fmt::format("{}  # {}\n", entry(type, "all", "pgcm", address), label);
        // A host that `pgcm recover` dropped may log in to learn of that, but must not stream.
        if (label.starts_with("lost-host.")) continue;
        text += fmt::format("{}  # {}\n", entry(type, "replication,pgcm", "replicator", address), label);
        if (block.has_rotation)
            text += fmt::format("{}  # {}\n", entry(type, "pgcm", "pgcm_rotation ", address), label);
    }
    if (block.invitation_is_valid)
        text += entry(type, "pgcm", "pgcm_join", "all") + "  # until the invitation expires\n";
    return text + std::string{hba_end_marker};
}

std::string_view without_indent(std::string_view line) {
    return line.substr(std::min(line.find_first_not_of(" \t"), line.size()));
}

}  // namespace

std::set<std::string> ip_addresses_of(const std::string& host) {
    boost::system::error_code error;
    if (const auto literal = ip::make_address(host, error); !error) return {without_zone(literal)};

    boost::asio::io_context io;
    std::set<std::string> addresses;
    for (const auto& entry : ip::udp::resolver{io}.resolve(host, "", error))
        addresses.insert(without_zone(entry.endpoint().address()));
    return addresses;
}

std::set<std::string> source_addresses_towards(const NodeHosts& hosts) {
    constexpr std::uint16_t postgres_port = 5432;
    boost::asio::io_context io;
    std::set<std::string> sources;
    for (const auto& [node, host] : hosts) {
        for (const auto& address : ip_addresses_of(host)) {
            boost::system::error_code error;
            ip::udp::socket socket{io};
            socket.connect({ip::make_address(address), postgres_port}, error);  // only selects a route
            if (error) continue;
            if (const auto source = socket.local_endpoint(error); !error)
                sources.insert(without_zone(source.address()));
        }
    }
    return sources;
}

bool begins_hba_block(std::string_view line) {
    if (!without_indent(line).starts_with(hba_begin_marker)) return false;
    const auto rest = without_indent(line).substr(hba_begin_marker.size());
    return rest.starts_with(':') || rest.find_first_not_of(" \t\r") == std::string_view::npos;
}

HbaMarkers find_hba_markers(std::string_view text) {
    HbaMarkers found;
    for (std::size_t at = 0; at < text.size() && !found.end;) {
        const auto line_end = std::min(text.find('\n', at), text.size());
        const auto line = without_indent(text.substr(at, line_end - at));
        if (found.begin && line.starts_with(hba_begin_marker)) break;  // the next end marker is another block's
        if (begins_hba_block(line)) found.begin = line_end - line.size();
        if (found.begin && line.starts_with(hba_end_marker)) found.end = line_end - line.size();
        at = line_end + 1;
    }
    return found;
}

bool has_hba_block(const std::string& text) {
    return find_hba_markers(text).begin || text.contains(unrestricted_hba_block);
}

std::string without_own_hba_entries(const std::string& text) {
    std::string rest;
    bool is_in_block = false;
    std::istringstream lines{text};
    for (std::string line; std::getline(lines, line);) {
        std::string type, database, role;
        std::istringstream{line} >> type >> database >> role;
        const bool ends_block = is_in_block && without_indent(line).starts_with(hba_end_marker);
        is_in_block = begins_hba_block(line) || (is_in_block && !ends_block);
        const bool is_marker = begins_hba_block(line) || ends_block || line.starts_with(cluster_hba_begin) ||
                               line.starts_with(cluster_hba_end);
        const bool is_own = !type.starts_with('#') && !line.ends_with('\\') && (role == "pgcm" || role == "pgcm_join");
        if (!is_marker && !is_own) rest += line + "\n";
    }
    return rest;
}

Result<std::string> with_hba_block(const std::string& text, const HbaBlock& block) {
    const auto replaced = [&](std::size_t begin, std::size_t size) {
        return std::string{text}.replace(begin, size, format_hba_block(block, text.substr(begin, size)));
    };
    if (const auto markers = find_hba_markers(text); markers.begin) {
        if (markers.end) return replaced(*markers.begin, *markers.end + hba_end_marker.size() - *markers.begin);
        return fail(fmt::format(R"({} has "{}" without "{}")", block.file, hba_begin_marker, hba_end_marker),
                    fmt::format("add the line \"{}\" below pgcm's entries", hba_end_marker));
    }
    if (const auto begin = text.find(unrestricted_hba_block); begin != std::string::npos)
        return replaced(begin, unrestricted_hba_block.size());
    return format_hba_block(block, "") + "\n\n" + text;
}

}  // namespace pgcm::node
