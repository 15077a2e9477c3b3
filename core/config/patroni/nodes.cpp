#include "config/patroni/nodes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <cctype>

#include "config/patroni/addresses.hpp"
#include "config/values.hpp"
#include "model/node_name.hpp"
#include "model/tags.hpp"

namespace pgcm::config::patroni {
namespace {

// The replication slot that Patroni keeps for a member. With the same name, no standby has to change its slot.
std::string slot_of_member(const std::string& name) {
    constexpr std::size_t max_bytes = 63;
    std::string slot;
    for (const auto c : boost::locale::conv::utf_to_utf<char32_t>(name)) {
        if (c == '-' || c == '.' || c == '_')
            slot += '_';
        else if (c < 0x80 && std::isalnum(static_cast<int>(c)) != 0)
            slot += static_cast<char>(std::tolower(static_cast<int>(c)));
        else
            slot += fmt::format("u{:04}", static_cast<std::uint32_t>(c));
    }
    return slot.substr(0, max_bytes);
}

// A node's own file is preferred to its row in the list of members, which has fewer keys.
std::map<std::string, Document*> documents_by_node(Inputs& inputs) {
    const auto scope = inputs.local().peek("scope");
    std::map<std::string, Document*> nodes;
    for (auto* documents : {&inputs.files, &inputs.members})
        for (auto& document : *documents) {
            if (document.text("scope").value_or(scope) != scope)
                document.reject("scope", "differs from that in " + inputs.local().name(),
                                "specify only the files of one cluster");
            const auto name = document.text("name").value_or("");
            if (name.empty())
                document.reject("name", "is missing", "add it to a copy of the file; $PATRONI_NAME is not read");
            else if (!NodeName::make(name))
                document.reject("name", "must have at most 63 bytes, and no control characters");
            else if (!nodes.emplace(name, &document).second && documents == &inputs.files)
                document.reject("name", "is the same as in " + nodes.at(name)->name(), "specify each node's file once");
        }
    return nodes;
}

HostPort address_of(Document& node, Inputs& inputs) {
    const std::string connect = "postgresql.connect_address", listen = "postgresql.listen";
    if (const auto text = node.text(connect)) return host_and_port(node, connect, *text, "5432");
    for (auto& member : inputs.members)
        if (member.peek("name") == node.peek("name"))
            return host_and_port(member, connect, member.peek(connect), "5432");

    auto address = host_and_port(node, listen, node.text(listen).value_or(""), "5432");
    if (address.is_wildcard())
        node.reject(connect, "is missing", "also specify the output of: patronictl list --format json");
    return address;
}

// By default that of Debian's and RHEL's packages. Empty: none is absolute, so the agent connects by TCP.
std::string socket_directory(Document& node, Inputs& inputs) {
    const std::string key = "postgresql.parameters.unix_socket_directories";
    auto directories = node.list(key);
    if (directories.empty()) directories = inputs.local().list(key);
    if (directories.empty()) directories = inputs.cluster_wide().list(inputs.cluster_key(key));
    if (directories.empty()) return "/var/run/postgresql";

    const auto absolute = std::ranges::find_if(directories, [](const auto& path) { return path.starts_with('/'); });
    return absolute == directories.end() ? "" : *absolute;
}

// Returns whether the node may be promoted.
bool convert_election_tags(Document& node, Draft& draft) {
    // Patroni's default priority is 1, and pgcm's 100.
    constexpr std::int64_t offset = 99, highest = 1'000'000;
    const auto priority = node.number("tags.failover_priority");
    const auto nofailover = node.flag("tags.nofailover");
    if (nofailover.value_or(priority.value_or(1) <= 0)) {
        draft.set("nofailover", "true", nofailover ? "tags.nofailover" : "tags.failover_priority");
        return false;
    }
    if (priority > 0)
        draft.set("priority", std::to_string(std::min(*priority, highest - offset) + offset), "tags.failover_priority");
    return true;
}

// pgcm never promotes a cascading or delayed standby, so only one that Patroni does not promote either is converted.
bool convert_copy(Document& node, const std::map<std::string, Document*>& nodes, Draft& draft) {
    bool is_copy = false;
    const auto upstream = nodes.find(node.peek("tags.replicatefrom"));
    if (upstream != nodes.end() && !upstream->second->has("tags.replicatefrom")) {
        draft.set_text("follows", node.text("tags.replicatefrom").value_or(""), "tags.replicatefrom");
        is_copy = true;
    }

    const std::string key = "postgresql.recovery_conf.recovery_min_apply_delay";
    const auto text = node.peek(key);
    const bool has_unit = text.find_first_not_of("0123456789") != std::string::npos;
    if (const auto delay = parse_duration(has_unit ? text : text + "ms"); delay && *delay > milliseconds{0}) {
        (void)node.text(key);
        draft.set_text("delay", print_duration(*delay), key);
        is_copy = true;
    }
    return is_copy;
}

// Those that mean nothing to Patroni itself.
void convert_custom_tags(Document& node, Draft& draft) {
    constexpr std::string_view prefix = "tags.";
    constexpr auto reserved =
        std::to_array<std::string_view>({"clonefrom", "failover_priority", "nofailover", "noloadbalance", "nostream",
                                         "nosync", "replicatefrom", "sync_priority"});
    std::string tags;
    for (const auto& [key, entry] : node.entries()) {
        if (!key.starts_with(prefix) || !entry.value.is_string()) continue;
        const auto name = key.substr(prefix.size());
        auto value = node.peek(key);
        // Patroni's health checks know a boolean only as "true" or "false".
        if (const auto flag = parse_flag(value); flag && value.size() > 1) value = *flag ? "true" : "false";

        const auto item = name + "=" + value;
        if (std::ranges::contains(reserved, name) || parse_tags(item) != Tags{{name, value}}) continue;
        tags += (tags.empty() ? "" : ",") + item;
        (void)node.text(key);
    }
    if (!tags.empty()) draft.set_text("tags", tags, "tags");
}

}  // namespace

ConvertedNodes convert_nodes(Inputs& inputs, const postgres::Conninfo& tls, Draft& draft) {
    using postgres::Conninfo;
    const auto nodes = documents_by_node(inputs);
    ConvertedNodes converted{nodes.size()};
    for (const auto& entry : nodes) {
        const auto& name = entry.first;
        auto& node = *entry.second;
        const auto address = address_of(node, inputs);
        const auto conninfo = Conninfo{}.set("host", address.host).set("port", address.port).set("user", "pgcm");

        draft.section("[[node]]");
        draft.set_text("name", name);
        draft.set_text("conninfo", Conninfo{conninfo}.merge(tls).str(), "postgresql.connect_address");
        if (const auto socket = socket_directory(node, inputs); !socket.empty())
            draft.set_text("local_conninfo", Conninfo{}.set("host", socket).str(), "unix_socket_directories");
        if (const auto slot = slot_of_member(name); slot != slot_name("{node}", NodeName::make(name).value()))
            draft.set_text("slot", slot);

        if (node.flag("tags.nosync") == true) draft.set("synchronous", "false", "tags.nosync");
        if (node.flag("tags.noloadbalance") == true) draft.set("reads", "false", "tags.noloadbalance");
        convert_custom_tags(node, draft);
        if (node.flag("tags.clonefrom") == true) converted.clones_from_standby = true;
        if (convert_election_tags(node, draft) || !convert_copy(node, nodes, draft)) ++converted.promotable;
    }
    return converted;
}

}  // namespace pgcm::config::patroni
