#include "config/validate.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/crc.hpp>

#include "config/etcd.hpp"
#include "config/values.hpp"
#include "model/tags.hpp"
#include "postgres/lock_keys.hpp"

namespace pgcm::config {
namespace {

// A node or a witness, and which [[node]] or [[witness]] it is.
struct Voter {
    std::string section;
    std::size_t index;
    const NodeName& name;
    const Conninfo& conninfo;
};

// Nodes first.
std::vector<Voter> voters_of(const Config& config) {
    std::vector<Voter> voters;
    voters.reserve(config.nodes.size() + config.witnesses.size());
    for (const auto& node : config.nodes) voters.push_back({"node", voters.size(), node.name, node.conninfo});
    for (const auto& witness : config.witnesses)
        voters.push_back({"witness", voters.size() - config.nodes.size(), witness.name, witness.conninfo});
    return voters;
}

std::ptrdiff_t count_voters(const Config& config) {
    return std::ranges::count_if(config.nodes, &Node::is_voter) + config.voting_witnesses() + config.lease.etcd.votes;
}

// libpq looks at ports only when it connects; empty when they are right.
std::string wrong_ports(const Conninfo& conninfo) {
    const auto given = conninfo.get("port");
    if (!given) return {};
    const auto ports = postgres::split(*given, ',');
    for (const auto& port : ports)
        if (!port.empty() && !postgres::parse_port(port))  // an empty one in a list means the default port
            return fmt::format("port {} is not between 1 and 65535", toml_string(port));
    const auto hosts =
        postgres::split(conninfo.get("host").value_or(conninfo.get("hostaddr").value_or("")), ',').size();
    if (ports.size() == 1 || ports.size() == hosts) return {};
    return fmt::format("has {} ports for {} hosts", ports.size(), hosts);
}

void validate_conninfo(Reader& reader, const std::string& label, const Conninfo& conninfo, std::size_t index) {
    if (const auto wrong = wrong_ports(conninfo); !wrong.empty()) reader.fail(label, wrong, {}, index);
    // They go into the files of HAProxy and PgBouncer.
    for (const auto* keyword : {"host", "hostaddr", "user", "sslmode"})
        if (conninfo.get(keyword).value_or("").find_first_of("\r\n") != std::string::npos)
            reader.fail(label, fmt::format("{} has a line break", keyword), {}, index);
    const auto session = conninfo.get("target_session_attrs").value_or("any");
    if (session != "any")
        reader.fail(label, fmt::format("target_session_attrs={} would hide the server in one of its roles", session),
                    "leave it out: pgcm must reach the server whether it is primary or standby", index);
}

void validate_voter(Reader& reader, const std::vector<Voter>& voters, const Voter& voter) {
    const auto name = voter.section + ".name", conninfo = voter.section + ".conninfo";
    const char* own_name = "each node and witness needs a unique name";
    if (!reader.given(name, voter.index)) reader.fail(name, "is missing", own_name, voter.index);
    for (const auto& other : voters) {
        if (&other == &voter) break;
        if (other.name == voter.name)
            reader.fail(name, fmt::format("a {} is called {} already", other.section, toml_string(voter.name.str())),
                        own_name, voter.index);
    }
    if (!reader.given(conninfo, voter.index))
        reader.fail(conninfo, "is missing", "add a connection string: \"host=... port=... user=...\"", voter.index);
    validate_conninfo(reader, conninfo, voter.conninfo, voter.index);
    if (!voter.conninfo.get("host") && !voter.conninfo.get("hostaddr") && !voter.conninfo.get("service"))
        reader.fail(conninfo, "names no host", "add host=... with an address that the other nodes can reach",
                    voter.index);
}

// As pg_strcasecmp, by which the server compares application_name with synchronous_standby_names
// (SyncRepGetStandbyPriority in syncrep.c); application_name() leaves only ASCII.
std::string folded(const NodeName& name) {
    return boost::to_lower_copy(application_name(name), std::locale::classic());
}

std::string slot_of(const Config& config, const Node& node) {
    return node.slot.empty() ? slot_name(config.server.slot, node.name) : node.slot;
}

// Slot names are ASCII, so names in another script all become underscores. The first such node keeps that slot; a later
// one gets a checksum appended, which is stored in the membership and so outlasts the removal of the first.
void settle_slot(Reader& reader, Config& config, std::size_t index) {
    auto& node = config.nodes[index];
    if (slot_name(node.slot, node.name) != node.slot)
        reader.fail("node.slot", toml_string(node.slot) + " is not a valid replication slot name",
                    "use at most 63 lower case letters, digits and underscores", index);

    const auto& name = node.name.str();
    const bool is_ascii = std::ranges::all_of(name, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
    if (is_ascii || !node.slot.empty() || !config.server.slot.contains("{node}")) return;

    const auto slot = slot_of(config, node);
    const auto has_slot = [&](const Node& other) { return slot_of(config, other) == slot; };
    if (&*std::ranges::find_if(config.nodes, has_slot) == &node) return;

    boost::crc_32_type checksum;
    checksum.process_bytes(name.data(), name.size());
    node.slot = fmt::format("{:.55}{:08x}", slot, checksum.checksum());
}

// Two nodes must not have one application_name or one slot.
void validate_pair(Reader& reader, const Config& config, std::size_t first, std::size_t second) {
    const auto& pattern = config.server.slot;
    const auto &one = config.nodes[first].name, &other = config.nodes[second].name;
    const auto refuse = [&](std::string_view what, const std::string& shared, std::string_view after,
                            std::string hint) {
        reader.fail("node.name",
                    fmt::format("{} and {} have the same {}, {}{}", toml_string(one.str()), toml_string(other.str()),
                                what, toml_string(shared), after),
                    std::move(hint), second);
    };
    if (folded(one) == folded(other))
        refuse("application_name", application_name(other), ", as PostgreSQL compares it",
               "give one of them another name");
    if (pattern.contains("{node}")) {
        if (const auto slot = slot_of(config, config.nodes[second]); slot == slot_of(config, config.nodes[first]))
            refuse("replication slot", slot, "", "give one of them another name, or postgres.slot a shorter pattern");
    } else if (!pattern.empty() && first == 1) {
        // A slot of a fixed name serves the one standby that a cluster of two has.
        refuse("replication slot", pattern, "", "put {node} into postgres.slot");
    }
}

// [[node]] of a standby that only copies the others.
void validate_copy(Reader& reader, const Config& config, std::size_t index) {
    const auto& node = config.nodes[index];
    if (node.follows.empty()) return;
    const auto name = NodeName::make(node.follows);
    const auto* upstream = name ? config.find(*name) : nullptr;
    if (upstream == nullptr || upstream == &node)
        reader.fail("node.follows", toml_string(node.follows) + " is not another node",
                    "name the node that it streams from, or leave the key out: then that is the primary", index);
    else if (!upstream->follows.empty())
        reader.fail("node.follows", fmt::format("{} follows another node itself", toml_string(node.follows)),
                    "name one that follows the primary", index);
}

// Of the file, else of the environment, else the one that has this host's name.
void find_local_node(Reader& reader, Config& config, const HostIdentity& around) {
    auto name = around.node;
    auto wrong = fmt::format("$PGCM_NODE is {}, which", toml_string(name.value_or("")));
    if (reader.given("cluster.local")) {
        reader.section("cluster");
        reader.text("local", name.emplace());
        wrong = toml_string(*name);
    }
    if (!name) {
        config.local = node_of_host(config.nodes, around.hostname);
        return;
    }
    std::vector<std::string> names;
    for (const auto& node : config.nodes) {
        names.push_back(node.name.str());
        if (node.name.str() == *name) config.local = node.name;
    }
    // Of a node that was removed from the cluster the agent has more to say.
    if (!config.local && !reader.took_members())
        reader.fail("cluster.local", wrong + " is not a node", fmt::format("the nodes are {}", fmt::join(names, ", ")));
}

// The site tells which members become active together.
void validate_sites(Reader& reader, const Config& config) {
    for (std::size_t i = 0; i < config.witnesses.size(); ++i)
        if (config.witnesses[i].passive && config.witnesses[i].site.empty())
            reader.fail("witness.passive", "needs a site", "set witness.site too", i);

    if (std::ranges::none_of(config.nodes, &Node::passive) && std::ranges::none_of(config.witnesses, &Witness::passive))
        return;
    for (std::size_t i = 0; i < config.nodes.size(); ++i)
        if (const auto& name = config.nodes[i].name.str(); config.nodes[i].site.empty())
            reader.fail(
                "node.site", name + " has none, and a cluster with passive members needs that of each node",
                fmt::format("for a member: pgcm alter {} site=NAME; for a new host: pgcm join --site NAME", name), i);
}

// [cluster], [[node]] and [[witness]].
void validate_members(Reader& reader, Config& config, const HostIdentity& around) {
    if (config.cluster.empty())
        reader.fail("cluster.name", "is missing", "give the cluster a name, the same on every host: name = \"orders\"");
    if (std::any_of(config.cluster.begin(), config.cluster.end(),
                    [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; }))
        reader.fail("cluster.name", "holds a control character");
    if (config.dbname.empty()) reader.fail("cluster.dbname", "is empty");
    if (config.nodes.empty()) reader.fail("node", "there is none", "add a [[node]] section for each server");
    const auto voters = voters_of(config);
    for (const auto& voter : voters) validate_voter(reader, voters, voter);
    for (std::size_t i = 0; i < config.nodes.size(); ++i) {
        if (const auto& local = config.nodes[i].local_conninfo)
            validate_conninfo(reader, "node.local_conninfo", *local, i);
        settle_slot(reader, config, i);
        if (!parse_tags(config.nodes[i].tags))
            reader.fail("node.tags", "must be KEY=VALUE pairs with commas between them, and each key once",
                        "for example: tags = \"dc=a,rack=2\"", i);
        for (std::size_t other = 0; other < i; ++other) validate_pair(reader, config, other, i);
        validate_copy(reader, config, i);
    }
    if (!config.nodes.empty() && config.leaders() == 0)
        reader.fail("node.votes", "no node can be primary",
                    "one at least needs votes = true, and none of follows, delay and passive");
    validate_sites(reader, config);
    find_local_node(reader, config, around);
}

void validate_poolers(Reader& reader, const std::vector<Pooler>& poolers) {
    for (std::size_t i = 0; i < poolers.size(); ++i) {
        const auto& name = poolers[i].name;
        const auto& conninfo = poolers[i].conninfo;
        if (name.str().empty()) reader.fail("pooler.name", "is missing", "each pooler needs a unique name", i);
        if (std::ranges::count(poolers, name, &Pooler::name) > 1)
            reader.fail("pooler.name", "two poolers are called " + toml_string(name.str()),
                        "each pooler needs a unique name, in the file and in `pgcm pooler add`", i);
        if (!conninfo.get("host") && !conninfo.get("hostaddr"))
            reader.fail("pooler.conninfo", "names no host", "write \"host=... port=6432\"", i);
        if (const auto wrong = wrong_ports(conninfo); !wrong.empty()) reader.fail("pooler.conninfo", wrong, {}, i);
    }
}

// The keys of [sync] that neither the file nor the cluster sets.
void derive_sync(const Reader& reader, Config& config) {
    auto& policy = config.policy;
    if (policy.sync_mode == SyncMode::off) return;

    const int nodes = config.synchronous_nodes();
    const bool is_adaptive = config.durability == Durability::adaptive;
    if (!reader.given("sync.strict")) {
        const bool has_third_vote = config.voting_witnesses() > 0 || !etcd_voters(config).empty();
        policy.sync_adaptive =
            is_adaptive && nodes == 2 && config.leaders() == 2 && has_third_vote && policy.quorum == Quorum::majority;
        policy.sync_strict = ((is_adaptive || config.durability == Durability::automatic) && nodes >= 3) ||
                             (config.durability == Durability::strict && nodes >= 2) || policy.sync_adaptive;
    }
    if (!policy.sync_strict) return;

    // Agents of an earlier release may read the same file, and all agents must derive the same values from it.
    const bool keeps_old_defaults = !config.cluster_keys.contains("sync.strict") && !reader.given("cluster.durability");
    if (!reader.given("sync.mode") && !keeps_old_defaults && config.leaders() > 1) policy.sync_mode = SyncMode::quorum;

    // Any minority may be lost without losing a commit or blocking commits. With four nodes the count is still 1, so
    // commits continue while the replacement of a lost third node joins.
    if (!reader.given("sync.count") && policy.sync_mode != SyncMode::automatic)
        policy.sync_count = std::max(keeps_old_defaults ? config.leaders() / 2 : (nodes - 1) / 2, 1);
}

void validate_sync(Reader& reader, const Config& config) {
    const auto& policy = config.policy;
    const bool named = policy.sync_mode == SyncMode::quorum || policy.sync_mode == SyncMode::priority;
    const auto standbys = config.leaders() - 1;
    // The default of 1 may stand in a cluster of one node, where no mode uses it.
    if (policy.sync_count > (named ? standbys : std::max(standbys, 1)))
        reader.fail("sync.count", fmt::format("{} exceeds the number of standbys ({} nodes - 1 primary = {})",
                                              policy.sync_count, config.leaders(), standbys));
    if (!policy.sync_elsewhere || policy.sync_mode == SyncMode::off) return;
    for (const auto& primary : config.nodes) {
        const auto elsewhere = std::count_if(config.nodes.begin(), config.nodes.end(), [&](const Node& node) {
            return !node.is_copy() && node.synchronous && node.site != primary.site;
        });
        if (primary.is_copy() || elsewhere >= policy.synchronous_standbys()) continue;
        reader.fail("sync.elsewhere",
                    fmt::format("while {} is primary, {} synchronous standbys are in other sites, and commits wait "
                                "for {}",
                                toml_string(primary.name.str()), elsewhere, policy.synchronous_standbys()),
                    "set the site of each [[node]]: site = \"a\"");
    }
}

milliseconds renewal_time(const Policy& policy) {
    return policy.quorum == Quorum::majority ? policy.scan_period + policy.probe_timeout : 0ms;
}

void validate_lease(Reader& reader, const Config& config) {
    const auto& policy = config.policy;
    const auto& lease = config.lease;
    const auto ttl = print_duration(lease.ttl);
    const auto margin = print_duration(lease.fence_margin);
    if (lease.ttl < 2s) reader.fail("lease.ttl", fmt::format("lease.ttl ({}) must be at least 2s", ttl));
    if (lease.fence_margin >= lease.ttl)
        reader.fail("lease.fence_margin",
                    fmt::format("lease.fence_margin ({}) must be under lease.ttl ({})", margin, ttl));
    if (renewal_time(policy) >= lease.ttl - lease.fence_margin)
        reader.fail("lease.ttl",
                    fmt::format("timing.scan_period ({}) + timing.probe_timeout ({}) = {} must be under lease.ttl ({}) "
                                "- lease.fence_margin ({}) = {}",
                                print_duration(policy.scan_period), print_duration(policy.probe_timeout),
                                print_duration(policy.scan_period + policy.probe_timeout), ttl, margin,
                                print_duration(lease.ttl - lease.fence_margin)),
                    "raise lease.ttl, or lower the two; failover.quorum is \"majority\", the default with three voters "
                    "or more");
}

// Advisory locks belong to one database (FACTS.md 26), and a voter knows their holder by its application_name, which
// the server cuts.
void validate_locks(Reader& reader, const Config& config) {
    const auto voters = voters_of(config);
    const auto dbname = [&](const Voter& voter) { return voter.conninfo.get("dbname").value_or(config.dbname); };
    for (const auto& voter : voters)
        if (dbname(voter) != dbname(voters.front()))
            reader.fail(
                voter.section + ".conninfo",
                fmt::format(
                    "the database is {} here and {} on the first node; all voters must use the same database name",
                    toml_string(dbname(voter)), toml_string(dbname(voters.front()))),
                "leave dbname out of the connection strings and set cluster.dbname", voter.index);
    for (std::size_t i = 0; i < config.nodes.size(); ++i)
        for (std::size_t j = 0; j < i; ++j) {
            const auto &one = config.nodes[j].name, &other = config.nodes[i].name;
            if (postgres::session_name(one) != postgres::session_name(other)) continue;
            reader.fail(
                "node.name",
                fmt::format("as holders of the lease {} and {} look the same: voters show the first {} "
                            "bytes of {}",
                            toml_string(one.str()), toml_string(other.str()), postgres::session_name(other).size(),
                            toml_string("pgcm/" + application_name(other))),
                "give one of them another name", i);
        }
}

void validate_postgres(Reader& reader, const ServerSettings& server) {
    const auto& user = server.run_as;
    if (user.starts_with('-') || std::any_of(user.begin(), user.end(), [](char c) {
            return static_cast<unsigned char>(c) <= 0x20 || c == '/' || c == ':' || c == 0x7F;
        }))
        reader.fail("postgres.run_as", toml_string(user) + " is not a valid user name");

    // The primary's host and port are added to it.
    const auto replication = Conninfo::parse(server.replication_conninfo).value_or(Conninfo{});
    for (const auto* keyword : {"host", "hostaddr", "port", "application_name"})
        if (replication.get(keyword))
            reader.fail("postgres.replication_conninfo", fmt::format("{} is not allowed here", keyword),
                        "host and port are the primary's, application_name is the node's name");

    // slot_name() would silently replace what a slot's name may not hold; in the pattern it is a mistake.
    constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789_", node = "{node}";
    auto pattern = server.slot;
    if (const auto at = pattern.find(node); at != std::string::npos) pattern.erase(at, node.size());
    if (pattern.find_first_not_of(allowed) != std::string::npos)
        reader.fail("postgres.slot", toml_string(server.slot) + " is not a valid replication slot name",
                    "lower case letters, digits and '_', and {node} once; \"\" for no slot");
    if (pattern.size() > 63) reader.fail("postgres.slot", toml_string(server.slot) + " is longer than 63 bytes");
}

void validate_rejoin(Reader& reader, ServerSettings& server) {
    const auto& methods = server.methods;
    if (methods.empty())
        reader.fail("rejoin.methods", "names no method", "the methods are rewind, basebackup, pgbackrest and barman");
    for (const auto method : methods)
        if (std::count(methods.begin(), methods.end(), method) > 1)
            reader.fail("rejoin.methods", "names a method twice");
    constexpr std::uint64_t least = 32ULL << 10U, most = 1ULL << 30U;  // of pg_basebackup --max-rate
    if (server.max_rate && (*server.max_rate < least || *server.max_rate > most))
        reader.fail("rejoin.max_rate", "is not between 32kB and 1GB a second");
    if (server.barman_recover.empty()) reader.fail("rejoin.barman_recover", "names no program");
    if (!server.in_place) return;
    if (reader.given("rejoin.keep_old") && server.keep_old)
        reader.fail("rejoin.keep_old", "rejoin.keep_old = true and rejoin.in_place = true exclude each other",
                    "in place, the old data directory is removed first");
    server.keep_old = false;
}

// "host:port", "[v6]:port"; what is wrong with it, or empty when nothing is.
std::string wrong_endpoint(std::string_view text) {
    const auto colon = text.rfind(':');
    if (colon == std::string_view::npos || colon + 1 == text.size()) return "has no port";
    const auto host = text.substr(0, colon);
    const bool brackets = host.size() > 2 && host.front() == '[' && host.back() == ']';
    if (host.empty()) return "has no host";
    if (!brackets && host.find_first_of(":[]") != std::string_view::npos)
        return "needs brackets around the IPv6 address";
    if (host.find_first_of(" \t\n/\"") != std::string_view::npos) return "is not host:port";
    return postgres::parse_port(text.substr(colon + 1)) ? "" : "has a port that is not between 1 and 65535";
}

// network.command and commands.network are one command.
void validate_network(Reader& reader, Network& network, Commands& commands) {
    const auto& interface = network.interface;
    // IFNAMSIZ is 16, the closing NUL included.
    if (interface.size() > 15 || interface.find_first_of("/ \t\n") != std::string::npos)
        reader.fail("network.interface", toml_string(interface) + " is not a valid interface name",
                    "list the interfaces with: ip link");
    for (const auto& arbiter : network.arbiters)
        if (const auto wrong = wrong_endpoint(arbiter); !wrong.empty())
            reader.fail("network.arbiters", fmt::format("{} {}", toml_string(arbiter), wrong), "write \"gateway:22\"");
    if (!network.command.empty() && !commands.network.empty())
        reader.fail("commands.network", "is an alias of network.command; set only one of them");
    if (network.command.empty()) {
        commands.network.expect = network.command.expect;
        network.command = commands.network;
    }
    if (network.command.empty() && !network.command.expect.empty())
        reader.fail("network.expect", "requires network.command");
    commands.network = network.command;
}

void validate_virtual_address(Reader& reader, const Config& config, std::string& text) {
    boost::system::error_code invalid;
    const auto address = boost::asio::ip::make_address(text, invalid);
    if (invalid || address.is_unspecified() || address.is_multicast() || address.is_loopback() || text.contains('%'))
        return reader.fail("network.virtual_ip", toml_string(text) + " is not an address that a host can take",
                           "write an unused address of the nodes' subnet, without a prefix length: \"10.0.0.9\"");

    text = address.to_string();
    for (const auto& node : config.nodes)
        if (std::ranges::contains(node.conninfo.addresses(), text, &Address::host))
            reader.fail("network.virtual_ip", "is the address of node " + node.name.str(), "choose an unused address");
}

// A site need not have a node yet.
void validate_virtual_ip(Reader& reader, Config& config) {
    auto& text = config.network.virtual_ip;
    if (text.empty()) return;
    if (!text.contains('=')) return validate_virtual_address(reader, config, text);

    auto addresses = parse_tags(text);
    if (!addresses)
        return reader.fail("network.virtual_ip", "must be SITE=ADDRESS pairs with commas between them, each site once",
                           "for example: \"a=10.0.0.9,b=10.1.0.9\"");
    text.clear();
    for (auto& [site, address] : *addresses) {
        validate_virtual_address(reader, config, address);
        text += fmt::format("{}{}={}", text.empty() ? "" : ",", site, address);
    }
}

std::string wrong_listen(std::string_view text) {
    constexpr std::string_view unix_prefix = "unix:";
    constexpr std::size_t max_path = 107;  // sizeof(sockaddr_un::sun_path) on Linux without the closing NUL
    if (!text.starts_with(unix_prefix)) return wrong_endpoint(text);
    const auto path = text.substr(unix_prefix.size());
    if (!path.starts_with('/')) return "is not an absolute path";
    return path.size() > max_path ? fmt::format("is longer than {} bytes", max_path) : std::string{};
}

void validate_serve(Reader& reader, const Serve& serve) {
    for (const auto& entry : serve.listen)
        if (const auto wrong = wrong_listen(entry); !wrong.empty())
            reader.fail("serve.listen", fmt::format("{} {}", toml_string(entry), wrong),
                        "write \"127.0.0.1:9889\", \"[::1]:9889\" or \"unix:/run/pgcm/http.sock\"");
    if (serve.cert.empty() != serve.key.empty())
        reader.fail(serve.cert.empty() ? "serve.key" : "serve.cert", "serve.cert and serve.key must be set together");
    if (!serve.client_ca.empty() && serve.cert.empty())
        reader.fail("serve.client_ca", "needs serve.cert and serve.key: client certificates require TLS");
    // It travels in a header of HTTP.
    if (std::any_of(serve.token.begin(), serve.token.end(), [](char c) { return c <= 0x20 || c >= 0x7F; }))
        reader.fail("serve.token", "holds a space, a control character or a letter beyond ASCII",
                    "make one with: openssl rand -hex 32");
}

// [failover], [lease] and [sync], and what the votes of a majority need.
void validate_rules(Reader& reader, Config& config) {
    auto& policy = config.policy;
    if (!reader.given("failover.quorum")) policy.quorum = count_voters(config) >= 3 ? Quorum::majority : Quorum::any;
    // Files of the first release rely on its longer default.
    const bool too_short = config.lease.ttl <= config.lease.fence_margin + renewal_time(policy);
    if (!reader.given("lease.ttl") && too_short) config.lease.ttl = 10s;
    // The locks of a candidate ripen for that long anyway.
    if (!reader.given("timing.failover_after") && policy.quorum == Quorum::majority)
        policy.failover_after = config.lease.ttl;
    // Clusters that an earlier release has set up keep restarting a crashed primary.
    if (!reader.given("failover.on_crash") && config.durability != Durability::relaxed)
        policy.on_crash = OnCrash::automatic;
    derive_sync(reader, config);
    validate_sync(reader, config);
    validate_lease(reader, config);
    if (policy.quorum != Quorum::majority) return;
    if (!config.server.managed)
        reader.fail("postgres.managed",
                    "false, and failover.quorum is \"majority\": a server that pgcm may not stop cannot be fenced",
                    "leave postgres.managed at true, or set failover.quorum = \"any\"");
    validate_locks(reader, config);
}

// [postgres], [rejoin], [commands], [network], [serve] and [state].
void validate_server(Reader& reader, Config& config) {
    validate_postgres(reader, config.server);
    validate_rejoin(reader, config.server);
    const auto& status = config.server.commands.status;
    if (status.empty() && !status.expect.empty()) reader.fail("commands.status_expect", "requires commands.status");
    validate_network(reader, config.network, config.server.commands);
    validate_virtual_ip(reader, config);
    validate_serve(reader, config.serve);
    if (config.state_dir.empty()) reader.fail("state.dir", "is empty");
}

}  // namespace

void validate_serve_section(Reader& reader, const Serve& serve) {
    validate_serve(reader, serve);
}

void validate(Reader& reader, Config& config, const HostIdentity& around) {
    validate_members(reader, config, around);
    validate_poolers(reader, config.poolers);
    validate_etcd(reader, config);
    validate_server(reader, config);
    validate_rules(reader, config);
}

}  // namespace pgcm::config
