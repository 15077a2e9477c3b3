#include "commands/routes/haproxy_servers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>
#include <iterator>
#include <sstream>

#include "commands/client_configuration.hpp"
#include "model/names.hpp"
#include "node/pooler/files.hpp"

namespace pgcm::commands {
namespace {

using HaproxyLines = std::vector<std::string>;

std::vector<std::string> haproxy_words(const std::string& line) {
    std::istringstream words{line.substr(0, line.find('#'))};
    return {std::istream_iterator<std::string>{words}, {}};
}

// Only these sections can have `server` lines.
bool begins_server_section(const std::string& line) {
    const auto words = haproxy_words(line);
    const auto keywords = {"listen", "backend", "frontend", "defaults", "global", "peers", "ring"};
    return !words.empty() && std::ranges::contains(keywords, words.front());
}

struct ServerLine {
    std::string indent, name;
    Address address;  // with port 0, HAProxy uses that of the client
    std::vector<std::string> options;
    const config::Node* node = nullptr;
};

std::optional<ServerLine> parse_server_line(const std::string& line) {
    const auto words = haproxy_words(line);
    if (words.size() < 3 || words.front() != "server") return std::nullopt;

    auto endpoint = words[2].substr(words[2].find('@') + 1);  // after "ipv4@"
    std::erase_if(endpoint, [](char c) { return c == '[' || c == ']' || c == '"' || c == '\''; });
    const auto colon = endpoint.rfind(':');
    return ServerLine{
        .indent = line.substr(0, line.find("server")),
        .name = words[1],
        .address = {endpoint.substr(0, colon), postgres::parse_port(endpoint.substr(colon + 1)).value_or(0)},
        .options = {words.begin() + 3, words.end()}};
}

// So that it gets no clients, or only if all others are down.
bool is_set_aside(const std::string& keyword, const std::string& option) {
    return option == "backup" || option == "disabled" || (keyword == "weight" && option == "0");
}

// The last one in normal service, if there is one.
const ServerLine& example_among(const std::vector<ServerLine>& servers) {
    const auto found = std::find_if(servers.rbegin(), servers.rend(), [](const ServerLine& server) {
        std::string keyword;
        return std::ranges::none_of(
            server.options, [&](const auto& option) { return is_set_aside(std::exchange(keyword, option), option); });
    });
    return found == servers.rend() ? servers.back() : *found;
}

// Without the options that single out the example, and with the new server's name and host in place of its.
std::string server_line_like(const ServerLine& example, const std::string& name, Address address) {
    // The site may send its clients to a pooler on each node.
    if (example.address.port != node::client_address(*example.node).port) address.port = example.address.port;
    auto line =
        fmt::format("{}server {} {}", example.indent, name, address.port == 0 ? address.host : bracketed(address));

    std::string previous;
    for (auto option : example.options) {
        const auto keyword = std::exchange(previous, option);
        if (option == "id" || keyword == "id" || option == "weight" || is_set_aside(keyword, option)) continue;
        if (keyword == "weight") line += " weight";
        if (option == example.address.host || keyword == "addr" || keyword == "verifyhost") option = address.host;
        if (keyword == "cookie" || keyword == "track") option = option.substr(0, option.find('/') + 1) + name;
        line += " " + option;
    }
    return line;
}

class ServerEditor {
  public:
    ServerEditor(const config::Config& config, const ResolveHost& resolve) : config_(config), resolve_(resolve) {}

    Result<HaproxyLines> edit(const HaproxyLines& section, HaproxyPool pool) const {
        HaproxyLines kept;
        std::vector<ServerLine> servers;
        std::ptrdiff_t end_of_servers = 0;
        for (const auto& line : section) {
            auto server = parse_server_line(line);
            if (server) server->node = node_at(server->address);
            if (server && server->node == nullptr) continue;

            kept.push_back(line);
            if (!server) continue;
            servers.push_back(*server);
            end_of_servers = std::ssize(kept);
        }
        if (servers.empty())
            return fail(fmt::format("no server of `{}` is a node of this cluster", boost::trim_copy(section.front())),
                        "give its servers the addresses that `pgcm dsn` prints, or delete its `# pgcm:` comment");

        const auto added = missing_lines(servers, pool);
        if (!added) return fail(added.error());
        kept.insert(kept.begin() + end_of_servers, added->begin(), added->end());
        return kept;
    }

  private:
    bool is_same_host(const std::string& one, const std::string& other) const {
        if (one == other) return true;
        const auto addresses = resolve_(one);
        return std::ranges::find_first_of(addresses, resolve_(other)) != addresses.end();
    }

    // The port matters only where a host has several nodes.
    const config::Node* node_at(const Address& address) const {
        std::vector<const config::Node*> on_host;
        for (const auto& member : config_.nodes) {
            const auto own = node::client_address(member);
            if (!is_same_host(address.host, own.host)) continue;
            if (own.port == address.port) return &member;
            on_host.push_back(&member);
        }
        return on_host.size() == 1 ? on_host.front() : nullptr;
    }

    Result<HaproxyLines> missing_lines(const std::vector<ServerLine>& servers, HaproxyPool pool) const {
        std::vector<std::string> names;
        std::ranges::transform(servers, std::back_inserter(names), &ServerLine::name);

        HaproxyLines lines;
        for (const auto& member : config_.nodes) {
            const bool is_wanted = pool == HaproxyPool::standbys || member.can_lead();
            if (!is_wanted || std::ranges::contains(servers, &member, &ServerLine::node)) continue;

            // It may be one of the servers that seem to be no member.
            const auto address = node::client_address(member);
            if (resolve_(address.host).empty())
                return fail(fmt::format("the host {} of {} does not resolve here", address.host, member.name.str()));
            names.push_back(haproxy_name(member.name.str(), names));
            lines.push_back(server_line_like(example_among(servers), names.back(), address));
        }
        return lines;
    }

    const config::Config& config_;
    const ResolveHost& resolve_;
};

std::optional<HaproxyPool> marked_pool(const HaproxyLines& section, const config::Config& config) {
    for (const auto pool : {HaproxyPool::primary, HaproxyPool::standbys})
        for (const auto& line : section)
            if (boost::trim_right_copy(line).ends_with(haproxy_marker(pool, config))) return pool;
    return std::nullopt;
}

}  // namespace

std::string haproxy_name(std::string name, const std::vector<std::string>& taken) {
    std::ranges::replace_if(
        name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-' && c != '.'; }, '_');
    while (std::ranges::contains(taken, name)) name += fmt::format("_{}", taken.size() + 1);
    return name;
}

std::string haproxy_marker(HaproxyPool pool, const config::Config& config) {
    return fmt::format("# pgcm: {} of {}", name_of(pool), haproxy_name(config.cluster));
}

Result<std::string> with_current_servers(const std::string& text, const config::Config& config,
                                         const ResolveHost& resolve) {
    std::vector<HaproxyLines> sections(1);
    for (const auto& line : postgres::split(text, '\n')) {
        if (begins_server_section(line)) sections.emplace_back();
        sections.back().push_back(line);
    }

    HaproxyLines lines;
    bool has_marker = false;
    for (const auto& section : sections) {
        const auto pool = marked_pool(section, config);
        const auto edited = pool ? ServerEditor{config, resolve}.edit(section, *pool) : section;
        if (!edited) return fail(edited.error());
        lines.insert(lines.end(), edited->begin(), edited->end());
        has_marker = has_marker || pool.has_value();
    }
    if (!has_marker)
        return fail(
            "no section belongs to this cluster",
            fmt::format("add the comment `{}` or `{}` to each one that does",
                        haproxy_marker(HaproxyPool::primary, config), haproxy_marker(HaproxyPool::standbys, config)));
    return fmt::format("{}", fmt::join(lines, "\n"));
}

}  // namespace pgcm::commands
