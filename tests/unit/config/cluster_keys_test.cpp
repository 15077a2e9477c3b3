#include "config/cluster_keys.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "config/subcommands.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

std::string file_of(int nodes, const std::string& durability = "") {
    std::string text = "[cluster]\nname = 'orders'\n";
    if (!durability.empty()) text += "durability = '" + durability + "'\n";
    for (int i = 1; i <= nodes; ++i) text += fmt::format("[[node]]\nname = 'p{0}'\nconninfo = 'user=u host=p{0}'\n", i);
    return text;
}

Membership membership(int nodes, const std::map<std::string, std::string>& keys = {}) {
    auto members = members_of(parse(file_of(nodes), "f").value(), {1, 1}).value();
    for (const auto& [key, value] : keys) members = with_key(members, key, value).value();
    return members;
}

std::string sync_of(const std::string& file, const std::optional<Membership>& members = {}) {
    const auto config = parse(file, "f", {}, false, members);
    if (!config) return config.error().what;
    const auto& policy = config->policy;
    return fmt::format("{} {}{}{}", name_of(policy.sync_mode), policy.sync_count, policy.sync_strict ? " strict" : "",
                       policy.nodes.front().synchronous ? "" : " async");
}

std::string overrides_of(const std::string& file, const Membership& members) {
    const auto config = parse(file, "f", {}, false, members).value();
    std::string text;
    for (const auto& one : config.sources.overridden) text += one.key + ": " + one.what + "\n";
    return text;
}

TEST(Durability, follows_the_number_of_synchronous_nodes) {
    EXPECT_EQ(sync_of(file_of(2, "auto")), "auto 1");
    EXPECT_EQ(sync_of(file_of(1, "auto"), membership(3)), "quorum 1 strict");
    EXPECT_EQ(sync_of(file_of(4, "auto")), "quorum 1 strict");
    EXPECT_EQ(sync_of(file_of(5, "auto")), "quorum 2 strict");
    EXPECT_EQ(sync_of(file_of(5, "auto") + "synchronous = false"), "quorum 1 strict");
    for (const auto* third : {"synchronous = false", "votes = false", "delay = '1h'"})
        EXPECT_EQ(sync_of(file_of(3, "auto") + third), "auto 1") << third;
    EXPECT_EQ(sync_of(file_of(2, "auto") + "[[witness]]\nname = 'w'\nconninfo = 'host=w'"), "auto 1");

    EXPECT_EQ(sync_of(file_of(1, "strict")), "auto 1");
    EXPECT_EQ(sync_of(file_of(2, "strict")), "quorum 1 strict");
    EXPECT_EQ(sync_of(file_of(3, "relaxed")), "auto 1");
    EXPECT_EQ(sync_of(file_of(3, "async")), "auto 1 async");
}

TEST(Durability, yields_to_explicit_keys) {
    EXPECT_EQ(sync_of(file_of(3, "auto") + "[sync]\nstrict = false"), "auto 1");
    EXPECT_EQ(sync_of(file_of(3, "auto") + "[sync]\nmode = 'off'"), "off 1");
    EXPECT_EQ(sync_of(file_of(3, "auto") + "[sync]\nmode = 'priority'\ncount = 2"), "priority 2 strict");
    EXPECT_EQ(sync_of(file_of(3, "async"), membership(3, {{"sync.strict", "true"}})), "quorum 1 strict");
}

TEST(Durability, leaves_earlier_files_as_they_were) {
    EXPECT_EQ(sync_of(file_of(3)), "auto 1");
    EXPECT_EQ(sync_of(file_of(3) + "[sync]\nstrict = true"), "auto 1 strict");
    EXPECT_EQ(sync_of(file_of(4) + "[sync]\nstrict = true\nmode = 'quorum'"), "quorum 2 strict");
}

TEST(ClusterKeys, strict_alone_selects_quorum_on_every_host) {
    for (const auto* keys : {"", "[sync]\nstrict = false", "[sync]\nstrict = true"})
        EXPECT_EQ(sync_of(file_of(1) + keys, membership(4, {{"sync.strict", "on"}})), "quorum 1 strict") << keys;
}

TEST(ClusterKeys, survive_other_changes_and_leave_no_trace) {
    auto members = membership(3, {{"sync.mode", "off"}, {"sync.count", "02"}, {"lease.ttl", "9s"}});
    const ClusterKeys keys{{"sync.mode", "\"off\""}, {"sync.count", "2"}, {"lease.ttl", "\"9s\""}};
    const auto changed = altered(members, *NodeName::make("p3"), {"priority=1"}).value();
    const auto config = parse(file_of(1), "f", {}, false, changed).value();
    EXPECT_EQ(config.policy.lease_ttl, 9s);
    EXPECT_EQ(cluster_keys_of(members_of(config, {1, 2}).value()), keys);

    for (const auto& key : keys) members = with_key(members, key.first, std::nullopt).value();
    EXPECT_EQ(members.toml, membership(3).toml);
    EXPECT_TRUE(members.toml.starts_with("[[node]]\n"));
}

TEST(ClusterKeys, values_stay_text) {
    const auto error = sync_of(file_of(3), membership(3, {{"sync.mode", "off\"\nsync.count = 2\n#"}}));
    EXPECT_NE(error.find("members.json:2:13: sync.mode: "), std::string::npos) << error;
    EXPECT_FALSE(with_key(membership(3), "sync.mode", "\xFF"));
}

TEST(ClusterKeys, exclude_commands_paths_and_secrets) {
    for (const std::string key : {"hooks.on_event", "commands.start", "lease.watchdog", "serve.token", "state.dir",
                                  "cluster.name", "node.priority", "sync", "sync.none"}) {
        auto members = membership(3);
        EXPECT_FALSE(with_key(members, key, "/x")) << key;
        members.toml = "[cluster_wide]\n" + key + " = '/x'\n" + members.toml;
        EXPECT_TRUE(sync_of(file_of(3), members).ends_with(key + ": is not a cluster-wide key")) << key;
    }
}

TEST(ClusterKeys, only_members_reach_the_file_of_a_new_host) {
    auto members = membership(3, {{"sync.strict", "true"}});
    members.toml = "start = 'x'\n" + members.toml + "[hooks]\non_event = 'x'\n";
    EXPECT_EQ(with_members("[commands]\n", members), "[commands]\n\n" + membership(3).toml);
    EXPECT_FALSE(parse(file_of(3), "f", {}, false, members));
}

TEST(Durability, is_adaptive_only_for_two_synchronous_nodes_and_a_third_vote) {
    const auto mode = [](const std::string& file) {
        const auto policy = parse(file, "f").value().policy;
        return std::string{policy.sync_adaptive ? "adaptive" : policy.sync_strict ? "strict" : "relaxed"};
    };
    const std::string witness = "[[witness]]\nname = 'w'\nconninfo = 'user=u host=w'\n";
    const auto two = file_of(2, "adaptive");
    EXPECT_EQ(mode(two + witness), "adaptive");
    EXPECT_EQ(mode(two + "[lease]\netcd = 'http://e:2379'"), "adaptive");
    EXPECT_EQ(mode(two), "relaxed");
    EXPECT_EQ(mode(two + "synchronous = false\n" + witness), "relaxed");
    EXPECT_EQ(mode(two + witness + "[failover]\nquorum = 'any'"), "relaxed");
    EXPECT_EQ(mode(two + witness + "[sync]\nstrict = false"), "relaxed");
    EXPECT_EQ(mode(two + witness + "[sync]\nstrict = true"), "strict");
    EXPECT_EQ(mode(file_of(3, "adaptive") + witness), "strict");
    EXPECT_EQ(mode(file_of(2, "auto") + witness), "relaxed");
}

TEST(Sources, are_shown_for_each_value) {
    const auto config = parse(file_of(1, "auto"), "f", {}, false, membership(3, {{"lease.ttl", "9s"}})).value();
    const auto sources = nlohmann::json::parse(show_json(config)).at("sources");
    EXPECT_EQ(sources.at("lease.ttl"), "cluster");
    EXPECT_EQ(sources.at("node[2].name"), "cluster");
    EXPECT_EQ(sources.at("cluster.durability"), "file");
    EXPECT_EQ(sources.at("sync.strict"), "default");

    EXPECT_NE(show_with_sources(config, Comments::above).find("\n# ttl: cluster\nttl = \"9s\"\n"), std::string::npos);
    const auto text = show_with_sources(config, Comments::beside);
    EXPECT_NE(text.find(fmt::format("\n{:<40}# cluster\n", "ttl = \"9s\"")), std::string::npos) << text;
    EXPECT_EQ(show(parse(text, "f").value()), show(config));
}

TEST(Sources, report_what_the_cluster_overrides) {
    const auto members = membership(2, {{"lease.ttl", "9s"}});
    EXPECT_EQ(overrides_of(file_of(1) + "[lease]\nttl = '9000ms'", members), "");
    EXPECT_EQ(overrides_of(file_of(1) + "priority = 5\n[lease]\nttl = '8s'", members),
              "node.priority: the file has 5 for \"p1\", but the cluster overrides it with 100\n"
              "lease.ttl: the file has \"8s\", but the cluster overrides it with \"9s\"\n");
    EXPECT_EQ(overrides_of(file_of(3) + "[[witness]]\nname = 'w'\nconninfo = 'host=w'", members),
              "node: \"p3\" is in the file, but is not a member of the cluster\n"
              "witness: \"w\" is in the file, but is not a member of the cluster\n");
    EXPECT_EQ(overrides_of(file_of(1) + "[lease]\nttl = 8", members),
              "file: the cluster overrides an invalid value: f:7:7: lease.ttl: 8 has no unit\n");

    const auto joined = with_members(file_of(1), without_defaults(members));
    EXPECT_EQ(overrides_of(joined, altered(membership(3), *NodeName::make("p1"), {"priority=1"}).value()), "");
}

}  // namespace
}  // namespace pgcm::config
