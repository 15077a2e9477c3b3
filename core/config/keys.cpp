#include "config/keys.hpp"

#include "config/etcd.hpp"

namespace pgcm::config {
namespace {

using std::chrono::hours;
constexpr milliseconds day = hours{24};

void list_members(Keys& keys, Config& config) {
    keys.section("cluster");
    keys.text("name", config.cluster);
    keys.local_node("local", config.local);
    keys.text("dbname", config.dbname);
    keys.one_of("durability", config.durability);
    config.nodes.resize(keys.count("node", config.nodes.size()));
    for (std::size_t i = 0; i < config.nodes.size(); ++i) {
        auto& node = config.nodes[i];
        keys.section("node", i);
        keys.name("name", node.name);
        keys.conninfo("conninfo", node.conninfo);
        keys.conninfo("local_conninfo", node.local_conninfo);
        keys.number("priority", node.priority, 0, 1000000);
        keys.flag("nofailover", node.nofailover);
        keys.flag("synchronous", node.synchronous);
        keys.text("site", node.site);
        keys.flag("votes", node.votes);
        keys.text("follows", node.follows);
        keys.duration("delay", node.delay, 0ms, 30 * day);
        keys.flag("reads", node.reads);
        keys.rare_text("slot", node.slot);
        keys.rare_text("maintenance", node.maintenance);
        keys.rare_text("tags", node.tags);
        keys.rare_flag("passive", node.passive);
    }
    config.witnesses.resize(keys.count("witness", config.witnesses.size()));
    for (std::size_t i = 0; i < config.witnesses.size(); ++i) {
        keys.section("witness", i);
        keys.name("name", config.witnesses[i].name);
        keys.conninfo("conninfo", config.witnesses[i].conninfo);
        keys.rare_text("site", config.witnesses[i].site);
        keys.rare_flag("passive", config.witnesses[i].passive);
    }
}

void list_poolers(Keys& keys, std::vector<Pooler>& poolers) {
    poolers.resize(keys.count("pooler", poolers.size()));
    for (std::size_t i = 0; i < poolers.size(); ++i) {
        keys.section("pooler", i);
        keys.name("name", poolers[i].name);
        keys.conninfo("conninfo", poolers[i].conninfo);
        keys.rare_text("site", poolers[i].site);
    }
}

void list_postgres(Keys& keys, ServerSettings& server) {
    keys.section("postgres");
    keys.path("data_dir", server.data_dir);
    keys.path("bin_dir", server.bin_dir);
    keys.path("config_file", server.config_file);
    keys.text("run_as", server.run_as);
    auto replication = Conninfo::parse(server.replication_conninfo).value_or(Conninfo{});
    keys.conninfo("replication_conninfo", replication);
    server.replication_conninfo = replication.str();
    keys.text("slot", server.slot);
    keys.flag("managed", server.managed);
}

void list_rules(Keys& keys, Config& config) {
    auto& policy = config.policy;
    keys.section("timing");
    keys.duration("scan_period", policy.scan_period, 20ms, hours{1});
    keys.duration("probe_timeout", policy.probe_timeout, 20ms, hours{1});
    keys.duration("failover_after", policy.failover_after, 0ms, day);
    keys.duration("suspect_after", policy.suspect_after, 50ms, hours{1});
    keys.duration("sick_after", policy.sick_after, 0ms, day);
    keys.duration("conflict_after", policy.conflict_after, 0ms, day);
    keys.duration("primary_start_timeout", policy.primary_start_timeout, 0ms, day);
    keys.duration("follow_check_after", policy.follow_check_after, 0ms, day);
    keys.duration("command_timeout", config.command_timeout, 100ms, day);
    keys.duration("drain_timeout", config.drain_timeout, 100ms, std::chrono::minutes{1});
    keys.section("failover");
    keys.one_of("mode", policy.mode);
    keys.one_of("quorum", policy.quorum);
    keys.one_of("on_crash", policy.on_crash);
    keys.size("max_lag", policy.max_lag_bytes);
    keys.flag("await_passive", policy.awaits_passive_site);
    keys.section("lease");
    keys.duration("ttl", config.lease.ttl, 0ms, hours{1});
    keys.duration("fence_margin", config.lease.fence_margin, 1ms, hours{1});
    keys.flag("trust_refused", config.lease.trust_refused);
    int port = config.lease.port;
    keys.number("port", port, 1, 65535);
    config.lease.port = static_cast<std::uint16_t>(port);
    keys.path("watchdog", config.lease.watchdog);
    auto& etcd = config.lease.etcd;
    keys.text_or_texts("etcd", etcd.endpoints);
    etcd.endpoints = split_etcd_endpoints(etcd.endpoints);
    keys.path("ca", etcd.ca);
    keys.path("cert", etcd.cert);
    keys.path("key", etcd.key);
    keys.path("auth_file", etcd.auth_file);
    keys.section("conflict");
    keys.one_of("keep", policy.keep);
    keys.section("sync");
    keys.one_of("mode", policy.sync_mode);
    keys.number("count", policy.sync_count, 1, 1000);
    keys.flag("strict", policy.sync_strict);
    keys.flag("elsewhere", policy.sync_elsewhere);
    keys.duration("degrade_after", policy.sync_degrade_after, 0ms, day);
}

void list_service(Keys& keys, Config& config) {
    keys.section("rejoin");
    keys.several_of("methods", config.server.methods);
    keys.flag("keep_old", config.server.keep_old);
    keys.flag("in_place", config.server.in_place);
    keys.one_of("source", config.server.source);
    keys.size("max_rate", config.server.max_rate);
    keys.text("stanza", config.server.stanza);
    keys.text("barman", config.server.barman);
    keys.texts("barman_recover", config.server.barman_recover);
    keys.section("network");
    keys.text("interface", config.network.interface);
    keys.command("command", config.network.command);
    keys.text("expect", config.network.command.expect);
    keys.texts("arbiters", config.network.arbiters);
    keys.rare_text("virtual_ip", config.network.virtual_ip);
    keys.section("serve");
    keys.text_or_texts("listen", config.serve.listen);
    keys.path("cert", config.serve.cert);
    keys.path("key", config.serve.key);
    keys.path("client_ca", config.serve.client_ca);
    keys.token("token", config.serve.token);
    keys.section("log");
    keys.one_of("format", config.log_format);
    keys.section("state");
    keys.path("dir", config.state_dir);
}

void list_commands(Keys& keys, Config& config) {
    auto& commands = config.server.commands;
    keys.section("commands");
    keys.command("status", commands.status);
    keys.text("status_expect", commands.status.expect);
    keys.command("start", commands.start);
    keys.command("stop", commands.stop);
    keys.command("promote", commands.promote);
    keys.command("rewind", commands.rewind);
    keys.command("basebackup", commands.basebackup);
    keys.command("create_dirs", commands.create_dirs);
    keys.command("remove_dirs", commands.remove_dirs);
    keys.old_command("network", commands.network);
    keys.section("hooks");
    keys.command("on_event", config.hooks.on_event);
    keys.command("before_promote", config.hooks.before_promote);
    keys.duration("timeout", config.hooks.timeout, 100ms, std::chrono::minutes{5});
}

}  // namespace

void list_keys(Keys& keys, Config& config) {
    list_members(keys, config);
    list_poolers(keys, config.poolers);
    list_postgres(keys, config.server);
    list_rules(keys, config);
    list_service(keys, config);
    list_commands(keys, config);
}

}  // namespace pgcm::config
