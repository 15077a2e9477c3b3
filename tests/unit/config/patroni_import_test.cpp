#include <fmt/format.h>
#include <gtest/gtest.h>

#include <regex>

#include <algorithm>

#include "config/load.hpp"
#include "config/patroni/document.hpp"
#include "config/patroni/import.hpp"

namespace pgcm::config::patroni {
namespace {

// Shaped like the result of Debian's pg_createconfig_patroni. Every secret contains "s3cret".
const std::string node_file = R"(scope: "15-main"
namespace: "/postgresql-common/"
name: p1
etcd3:
  hosts: 10.0.0.1:2379, 10.0.0.2
restapi:
  listen: 10.0.0.1:8008
  authentication: {username: api, password: api-s3cret}
bootstrap:
  method: pg_createcluster
  users:
    admin: {password: admin-s3cret}
  dcs:
    ttl: 30
    loop_wait: 10
    maximum_lag_on_failover: 2097152
    postgresql:
      use_pg_rewind: true
      parameters:
      pg_hba:
      - host all all 10.0.0.0/24 ldap ldapbindpasswd=s3cret
postgresql:
  listen: "*:5432"
  connect_address: 10.0.0.1:5432
  data_dir: /var/lib/postgresql/15/main
  bin_dir: /usr/lib/postgresql/15/bin
  config_dir: /etc/postgresql/15/main
  callbacks:
    on_role_change: /usr/local/bin/notify --token s3cret
  authentication:
    replication: {username: replicator, password: rep-s3cret, sslmode: verify-full, sslpassword: s3cret}
    superuser:
      username: postgres
      password:
  parameters:
    unix_socket_directories: '., /run/postgresql'
    archive_command: upload --key s3cret %p
)";
const std::string three_members = R"([
{"Cluster": "15-main", "Member": "p1", "Host": "10.0.0.1", "Role": "Leader", "TL": 1},
{"Cluster": "15-main", "Member": "p2", "Host": "10.0.0.2", "Role": "Replica", "Tags": {"nosync": true}},
{"Cluster": "15-main", "Member": "p3", "Host": "fd00::3", "Role": "Replica", "Tags": ""}])";
const std::string second_member = R"([{"Member": "p2", "Host": "p2"}])";
const std::string bare_file = "scope: s\nname: p1\npostgresql: {connect_address: p1}\n";

Result<Imported> import_texts(const std::vector<std::string>& texts) {
    std::vector<InputFile> files;
    files.reserve(texts.size());
    for (const auto& text : texts) files.push_back({"file" + std::to_string(files.size() + 1), text});
    return import_files(files, {"p1.example.org"});
}

struct Outcome {
    Config config;
    std::string toml, warnings;
    bool warns(std::string_view part) const { return warnings.find(part) != std::string::npos; }
    // At the end of the file, where the cosmetic warnings are too.
    bool lists(std::string_view part) const {
        const auto heading = toml.find("# Needs no action:");
        const auto cosmetic = heading == std::string::npos ? "" : toml.substr(heading);
        return warns(part) || std::regex_replace(cosmetic, std::regex{"\n# +"}, " ").find(part) != std::string::npos;
    }
};

Outcome converted(const std::vector<std::string>& texts) {
    const auto imported = import_texts(texts);
    if (!imported) throw std::runtime_error(imported.error().what);
    Outcome outcome{parse(imported->toml, "f").value(), imported->toml, ""};
    for (const auto& warning : imported->warnings) outcome.warnings += warning + "\n";
    EXPECT_EQ((outcome.toml + outcome.warnings).find("s3cret"), std::string::npos) << outcome.toml;
    return outcome;
}

void expect_error(const std::vector<std::string>& texts, std::string_view part) {
    const auto imported = import_texts(texts);
    ASSERT_FALSE(imported) << part;
    const auto& [code, what, hint] = imported.error();
    EXPECT_EQ(code, ErrorCode::usage);
    EXPECT_NE(what.find(part), std::string::npos) << what;
    EXPECT_EQ((what + hint).find("s3cret"), std::string::npos) << what;
    EXPECT_NE(hint, "");
}

std::string replaced(std::string text, const std::string& old_text, const std::string& new_text) {
    return text.replace(text.find(old_text), old_text.size(), new_text);
}

TEST(PatroniImport, converts_the_file_of_one_node) {
    const auto outcome = converted({node_file});
    const auto& config = outcome.config;
    EXPECT_EQ(config.cluster, "15-main");
    EXPECT_EQ(config.dbname, "pgcm");
    ASSERT_EQ(config.nodes.size(), 1U);
    EXPECT_EQ(config.nodes[0].conninfo, Conninfo::parse("host=10.0.0.1 port=5432 user=pgcm sslmode=verify-full"));
    EXPECT_EQ(config.nodes[0].local_conninfo.value().str(), "host=/run/postgresql");
    EXPECT_EQ(config.server.data_dir, "/var/lib/postgresql/15/main");
    EXPECT_EQ(config.server.bin_dir, "/usr/lib/postgresql/15/bin");
    EXPECT_EQ(config.server.config_file, "/etc/postgresql/15/main/postgresql.conf");
    EXPECT_EQ(Conninfo::parse(config.server.replication_conninfo)->get("passfile"), "/var/lib/postgresql/.pgpass");
    EXPECT_EQ(config.server.slot, "{node}");
    EXPECT_EQ(config.lease.ttl, Lease{}.ttl);
    EXPECT_EQ(config.policy.max_lag_bytes, 2097152U);
    EXPECT_EQ(config.policy.sync_mode, SyncMode::off);
    EXPECT_EQ(config.serve.listen, std::vector<std::string>{"10.0.0.1:8008"});
    EXPECT_TRUE(outcome.warns("patronictl show-config"));
    EXPECT_TRUE(outcome.warns("only one node"));
}

TEST(PatroniImport, each_key_is_either_listed_or_has_an_effect) {
    const auto tree = parse_yaml(node_file, "f").value();
    const auto whole = converted({node_file});
    const Document document{"f", tree};
    ASSERT_GT(document.entries().size(), 25U);
    for (const auto& entry : document.entries()) {
        const auto& key = entry.first;
        if (whole.lists(" " + key + ",") || whole.lists(" " + key + ":")) continue;

        auto changed = tree;
        auto pointer = "/" + key;
        std::ranges::replace(pointer, '.', '/');
        changed[Tree::json_pointer{pointer}] = nullptr;
        const auto without = import_texts({changed.dump()});
        EXPECT_TRUE(!without || without->toml != whole.toml) << key;
    }
    EXPECT_TRUE(whole.warns("postgresql.callbacks.on_role_change: no longer run"));
    EXPECT_TRUE(converted({bare_file + "invented: {key: s3cret}"}).warns("invented.key: no equivalent"));
    EXPECT_TRUE(converted({bare_file + "ctl: {password:s3cret}"}).warns("ctl.password..."));
}

TEST(PatroniImport, names_the_local_node_only_where_the_host_name_does_not) {
    EXPECT_FALSE(converted({bare_file}).config.local);
    EXPECT_EQ(converted({replaced(bare_file, "name: p1", "name: other")}).config.local.value().str(), "other");
}

TEST(PatroniImport, the_dynamic_configuration_replaces_bootstrap_dcs) {
    const auto outcome =
        converted({"maximum_lag_on_failover: 45\npostgresql: {use_slots: false, use_pg_rewind: no}", node_file});
    EXPECT_EQ(outcome.config.policy.max_lag_bytes, 45U);
    EXPECT_EQ(converted({"ttl: 45", node_file}).config.policy.max_lag_bytes, 1048576U);  // Patroni's default
    EXPECT_EQ(outcome.config.server.slot, "");
    EXPECT_EQ(outcome.config.server.methods.size(), 1U);
    EXPECT_TRUE(outcome.lists("bootstrap.dcs.ttl: the dynamic configuration has replaced them"));
    EXPECT_FALSE(outcome.warns("show-config"));
    // Patroni ignores a cluster-wide key at the top of a node's file.
    EXPECT_TRUE(converted({bare_file + "maximum_lag_on_failover: 9"}).warns("on_failover: no equivalent"));
}

TEST(PatroniImport, takes_the_other_nodes_from_a_list_or_from_their_files) {
    const auto listed = converted({node_file, three_members}).config;
    ASSERT_EQ(listed.nodes.size(), 3U);
    EXPECT_FALSE(listed.nodes[1].synchronous);
    EXPECT_EQ(listed.nodes[2].conninfo.get("host"), "fd00::3");
    EXPECT_EQ(listed.nodes[2].local_conninfo.value().str(), "host=/run/postgresql");

    const auto api = converted({bare_file, R"({"members": [{"name": "a", "host": "::2", "port": 5433}]})"});
    EXPECT_EQ(api.config.nodes.at(0).conninfo.addresses(), (std::vector<Address>{{"::2", 5433}}));
    EXPECT_TRUE(api.warns("two nodes alone have no lease"));

    auto second = replaced(replaced(node_file, "name: p1", "name: p2"), "10.0.0.1:5432", "10.0.0.2:5433");
    const auto files = converted({node_file, replaced(second, "/var/lib/postgresql", "/srv")});
    EXPECT_EQ(files.config.nodes.at(1).conninfo.get("port"), "5433");
    EXPECT_TRUE(files.warns("file2: not converted: postgresql.data_dir: not as in file1")) << files.warnings;
}

TEST(PatroniImport, converts_the_synchronous_modes) {
    const auto with = [](const std::string& settings) { return converted({node_file, three_members, settings}); };
    const auto strict = with("synchronous_mode: on\nsynchronous_mode_strict: True").config.policy;
    EXPECT_TRUE(strict.sync_strict);
    EXPECT_EQ(strict.sync_mode, SyncMode::priority);
    EXPECT_FALSE(strict.max_lag_bytes) << "it would refuse a failover that loses nothing";
    EXPECT_TRUE(with("synchronous_mode: on\nsynchronous_mode_strict: on\nmaximum_lag_on_failover: 5000")
                    .warns("maximum_lag_on_failover is left out"));

    const auto quorum = with("synchronous_mode: quorum\nsynchronous_node_count: 5");
    EXPECT_FALSE(quorum.config.policy.sync_strict);
    EXPECT_EQ(quorum.config.policy.sync_mode, SyncMode::quorum);
    EXPECT_EQ(quorum.config.policy.sync_count, 2);
    EXPECT_TRUE(quorum.config.policy.max_lag_bytes);
    EXPECT_TRUE(quorum.warns("may lack commits"));
    EXPECT_TRUE(quorum.warns("lowered to the number of standbys"));

    EXPECT_FALSE(with("synchronous_mode: false\nsynchronous_mode_strict: true").config.policy.sync_strict);
}

TEST(PatroniImport, converts_tags) {
    const auto with = [](const std::string& tags) { return converted({bare_file + "tags: " + tags, second_member}); };
    EXPECT_TRUE(with("{nofailover: true}").config.nodes[0].nofailover);
    EXPECT_TRUE(with("{failover_priority: 0}").config.nodes[0].nofailover);
    EXPECT_FALSE(with("{noloadbalance: true}").config.nodes[0].reads);
    const auto preferred = with("{failover_priority: 2}").config;
    EXPECT_GT(preferred.nodes[0].priority, preferred.nodes[1].priority);
    EXPECT_EQ(with("{failover_priority: 1}").config.nodes[0].priority, preferred.nodes[1].priority);

    EXPECT_EQ(with("{replicatefrom: p2, nofailover: true}").config.nodes[0].follows, "p2");
    const auto promotable = with("{replicatefrom: p2, rack: 7}");
    EXPECT_EQ(promotable.config.nodes[0].follows, "");
    EXPECT_TRUE(promotable.warns("tags.replicatefrom: pgcm never promotes"));
    EXPECT_EQ(promotable.config.nodes[0].tags, "rack=7");
    const auto custom = with("{dc: a, ssd: Yes, one: 1, list: 'a,b', nostream: true}");
    EXPECT_EQ(custom.config.nodes[0].tags, "dc=a,one=1,ssd=true");
    EXPECT_TRUE(custom.warns("tags.list, tags.nostream: no equivalent"));

    const auto delayed = replaced(bare_file, "p1}", "p1, recovery_conf: {recovery_min_apply_delay: 90min}}");
    EXPECT_EQ(converted({delayed + "tags: {nofailover: true}", second_member}).config.nodes[0].delay, 90min);
}

TEST(PatroniImport, keeps_the_names_of_the_slots) {
    const auto slot_of = [](const std::string& name) {
        const auto config = converted({replaced(bare_file, "name: p1", "name: " + name)}).config;
        return slot_name(config.server.slot, config.nodes.at(0).name);
    };
    EXPECT_EQ(slot_of("DB-1.example"), "db_1_example");
    EXPECT_EQ(slot_of("a b/ü"), "au0032bu0047u0252");
}

TEST(PatroniImport, converts_etcd) {
    EXPECT_EQ(converted({node_file}).config.lease.etcd.endpoints,
              (std::vector<std::string>{"http://10.0.0.1:2379", "http://10.0.0.2:2379"}));

    const auto secured = converted({bare_file + "etcd3: {hosts: [a, '[::1]:12379'], protocol: https, cacert: /ca, "
                                                "cert: /c, key: /k, username: u, password: s3cret}"});
    const auto& etcd = secured.config.lease.etcd;
    EXPECT_EQ(etcd.endpoints, (std::vector<std::string>{"https://a:2379", "https://[::1]:12379"}));
    EXPECT_EQ(etcd.ca + etcd.cert + etcd.key + etcd.auth_file, "/ca/c/k/etc/pgcm/etcd.auth");
    EXPECT_TRUE(secured.warns("USER:PASSWORD"));

    const auto url = converted({bare_file + "etcd: {url: 'https://u:s3cret,/@x@e:1/'}"});
    EXPECT_EQ(url.config.lease.etcd.endpoints, std::vector<std::string>{"https://e:1"});
    EXPECT_TRUE(url.warns("version 2"));
    EXPECT_TRUE(converted({bare_file + "etcd3: {srv: example.org}"}).warns("etcd3.srv: write the endpoints"));
    EXPECT_TRUE(converted({bare_file + "consul: {token: s3cret}"}).lists("consul.token: pgcm keeps its lease"));
}

TEST(PatroniImport, converts_the_rest_api_the_watchdog_and_the_hook) {
    const auto serve = converted({bare_file + "restapi: {listen: '*:8009', certfile: /c, cafile: /ca}"}).config.serve;
    EXPECT_EQ(serve, (Serve{{"0.0.0.0:8009"}, "/c", "/c", "/ca", ""}));

    EXPECT_EQ(converted({bare_file + "watchdog: {mode: required}"}).config.lease.watchdog, "/dev/watchdog");
    const auto optional = converted({bare_file + "watchdog: {mode: automatic, device: /dev/w}"});
    EXPECT_EQ(optional.config.lease.watchdog, "");
    EXPECT_TRUE(optional.lists("watchdog.device"));

    const auto hook = [](const std::string& command) {
        return converted({bare_file, "postgresql: {pre_promote: '" + command + "'}"});
    };
    EXPECT_FALSE(hook("/bin/fence p2").config.hooks.before_promote.empty());
    EXPECT_TRUE(hook("/bin/fence p2").warns("if it differs between hosts"));
    for (const auto* command : {"/bin/fence --password s3cret", "/bin/fence a;b"})
        EXPECT_TRUE(hook(command).warns("postgresql.pre_promote")) << command;

    EXPECT_EQ(converted({bare_file, "ttl: 30\nmaster_start_timeout: 0"}).config.policy.on_crash, OnCrash::failover);
    EXPECT_EQ(converted({bare_file, "ttl: 30\nprimary_start_timeout: 90"}).config.policy.primary_start_timeout, 90s);
}

TEST(PatroniImport, rejects_wrong_values_and_files) {
    expect_error({"name: p1"}, "file1: scope is missing");
    expect_error({"scope: s"}, "name is missing");
    expect_error({"scope: s\nname: p1\npostgresql: {listen: '0.0.0.0:5432'}"}, "connect_address is missing");
    expect_error({replaced(bare_file, "p1}", "'u:s3cret@p1:5432'}")}, "is not a valid HOST:PORT");
    expect_error({bare_file + "etcd3: {hosts: 'a:99999'}"}, "etcd3.hosts is not a valid");
    expect_error({bare_file + "tags: {nofailover: s3cret}"}, "tags.nofailover must be true or false");
    const std::string timeout = "ttl: 30\nprimary_start_timeout: ";
    expect_error({bare_file, timeout + "30s"}, "file2: primary_start_timeout must be a whole number");
    expect_error({bare_file, timeout + "{a: 1}"}, "must be a single value");
    expect_error({bare_file, timeout + "-1"}, "must not be negative");
    expect_error({bare_file, timeout + "999999"}, "timing.primary_start_timeout");
    expect_error({bare_file, "ttl: 30\nstandby_cluster: {host: a}"}, "cannot run a cluster without a primary");
    expect_error({bare_file, bare_file}, "is the same as in file1");
    expect_error({bare_file, three_members}, "file2: scope differs");
    expect_error({bare_file, "ttl: 30", "ttl: 40"}, "both file2 and file3");
    expect_error({bare_file, "[]"}, "the list of members is empty");
    expect_error({bare_file, "[1]"}, "not a list of Patroni's members");
    expect_error({"ttl: 30"}, "none of the files is a patroni.yml");
    for (const auto* text : {"", "s3cret", "services: {}"}) expect_error({text}, "not a file of Patroni");
}

TEST(PatroniYaml, resolves_aliases_and_merge_keys) {
    const auto tree =
        parse_yaml("a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {z: 3, <<: [*a, *b], x: 4}\nd: 1\nd: 2", "f");
    EXPECT_EQ(tree.value().at("c"), Tree::parse(R"({"x": "4", "y": "1", "z": "3"})"));
    EXPECT_EQ(tree.value().at("d"), "2");
    EXPECT_EQ(parse_yaml("---\r\n# c\ra: b\r\n...\r\n", "f").value(), Tree::parse(R"({"a": "b"})"));
}

TEST(PatroniYaml, rejects_what_is_invalid_or_unbounded) {
    expect_error({"scope: s\nname: a: b"}, "file1:2:8: invalid YAML");
    expect_error({"password: *s3cret"}, "anchor is not defined");
    expect_error({"password: \"\\s3cret\""}, "unknown escape character");
    expect_error({"password: !vault s3cret"}, "unknown tag");
    expect_error({"scope: {{ name }}"}, "unfilled template");
    expect_error({"scope: \xFF"}, "not valid UTF-8");
    expect_error({std::string{"a\0b", 3}}, "not a text file");
    expect_error({"a: &a [*a]"}, "inside its own anchor");
    expect_error({"a: {<<: b}"}, "merge key");
    expect_error({bare_file + "---\n" + bare_file}, "a second document");
    expect_error({"{}, a"}, "invalid YAML");
    expect_error({std::string(100'000, '[')}, "invalid YAML");

    std::string wide = "a0: &a0 [x, x]\n", deep = "a0: &a0 [x]\n";
    for (int level = 1; level < 40; ++level) {
        wide += fmt::format("a{0}: &a{0} [*a{1}, *a{1}]\n", level, level - 1);
        deep += fmt::format("a{0}: &a{0} [*a{1}]\n", level, level - 1);
    }
    expect_error({wide}, "with its aliases expanded");
    expect_error({deep}, "limit of 32 levels");
}

TEST(PatroniImport, tells_yaml_from_a_config_ini) {
    for (const auto* text : {"# c\n\nscope: a=b", "---\nx", "{\"ttl\": 1}", "[{\"Member\": 1}]", "[\n{}]"})
        EXPECT_TRUE(is_patroni_file({"-", text})) << text;
    for (const auto* text : {"; c\n[cluster]\na: b", "a = host=b:1", ""})
        EXPECT_FALSE(is_patroni_file({"-", text})) << text;
    EXPECT_TRUE(is_patroni_file({"empty.yml", ""}));
}

TEST(PatroniWarnings, BeginWithLossesAndFoldTheCosmetic) {
    const auto outcome = converted({node_file, three_members, "ttl: 30\nslots: {debezium: {type: logical}}\n"});
    EXPECT_TRUE(outcome.warnings.starts_with("CAN LOSE DATA OR SLOTS: file3: not converted: slots.debezium"))
        << outcome.warnings;
    EXPECT_TRUE(outcome.warns("postgresql.callbacks"));
    EXPECT_FALSE(outcome.warns("namespace"));
    EXPECT_NE(outcome.toml.find("namespace"), std::string::npos);
}

TEST(PatroniFiles, MayBeShapedLikeThoseOfSpilo) {
    const auto outcome =
        converted({"scope: s\nbootstrap: {dcs: {postgresql: {use_pg_rewind: true}}}\n"
                   "postgresql: {name: p1, connect_address: p1, use_pg_rewind: true}\n"});
    EXPECT_EQ(outcome.config.nodes.at(0).name.str(), "p1");
    EXPECT_FALSE(outcome.warns("not converted")) << outcome.warnings;
}

}  // namespace
}  // namespace pgcm::config::patroni
