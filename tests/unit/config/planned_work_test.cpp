// The keys of poolers and of maintenance.
#include <gtest/gtest.h>

#include "config/cluster_keys.hpp"
#include "config/subcommands.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

NodeName named(std::string_view text) {
    return NodeName::make(text).value();
}

std::string pooler_section(const std::string& name, const std::string& conninfo) {
    return "[[pooler]]\nname = \"" + name + "\"\nconninfo = \"" + conninfo + "\"\n";
}

Pooler stored_pooler(std::string_view name, std::string_view conninfo) {
    return {named(name), Conninfo::parse(conninfo).value(), true};
}

Membership three_members() {
    return members_of(parse(three_nodes, "f").value(), {1, 1}).value();
}

Result<Config> under(const Membership& members, const std::string& file = two_nodes) {
    return parse(file, "f", {}, false, members);
}

testing::AssertionResult is_refused(const std::string& toml, const std::string& because) {
    const auto error = error_of(two_nodes + toml);
    if (error.starts_with("f:") && error.find(because) != std::string::npos) return testing::AssertionSuccess();
    return testing::AssertionFailure() << error;
}

Membership with_poolers(Membership members, std::vector<Pooler> poolers) {
    members.poolers = std::move(poolers);
    return members;
}

TEST(Membership, reads_and_writes_the_released_comment_lines) {
    const std::string rules = R"({"adaptive":false,"count":1,"mode":"quorum","never_degrades":false,"strict":true})";
    const auto text = three_members().toml + R"(# etcd votes: 2
# poolers: [{"conninfo":"host=a","name":"app"}]
# transition: {"asynchronous":["p3"],"on_primary":)" +
                      rules + R"(,"on_standbys":)" + rules + R"(,"primary":"p1","standby_ttl_ms":7}
# proposed witness: {"conninfo":"host=w","name":"w"}
# proposed etcd: ["http://e1"]
)";
    const auto members = Membership::from_text({1, 1}, text);
    EXPECT_EQ(members.toml, three_members().toml);
    EXPECT_EQ(members.etcd_votes, 2);
    EXPECT_EQ(members.transition.value().standby_ttl, 7ms);
    EXPECT_EQ(members.text(), text);
}

TEST(Membership, keeps_the_comment_lines_of_a_later_release) {
    const auto text = three_members().toml + "# sites: []\n";
    EXPECT_EQ(Membership::from_text({1, 1}, text).text(), text);
}

TEST(Transition, cannot_make_three_nodes_adaptive) {
    const SyncRules adaptive{.strict = true, .adaptive = true};
    auto members = three_members();
    members.transition = Transition{named("nobody"), adaptive, adaptive};
    const auto policy = under(members).value().policy;
    EXPECT_TRUE(policy.sync_strict);
    EXPECT_FALSE(policy.sync_adaptive);
}

TEST(Poolers, of_the_file_are_no_members) {
    const auto config = parse(two_nodes + pooler_section("app", "host=a port=6432 password=secret"), "f").value();
    ASSERT_EQ(config.poolers.size(), 1U);
    EXPECT_EQ(config.poolers[0].name, named("app"));
    EXPECT_EQ(config.poolers[0].conninfo.get("port"), "6432");
    EXPECT_FALSE(config.poolers[0].of_cluster);
    EXPECT_EQ(config.policy.voters(), 2U);
    EXPECT_EQ(show(config).find("secret"), std::string::npos);
    EXPECT_EQ(members_of(config, {1, 1}).value().text(), members_of(parse(two_nodes, "f").value(), {1, 1})->text());
}

TEST(Poolers, need_a_unique_name_and_an_address) {
    EXPECT_TRUE(is_refused("[[pooler]]\nconninfo = \"host=a\"\n", "pooler.name: is missing"));
    EXPECT_TRUE(is_refused("[[pooler]]\nname = \"app\"\n", "pooler.conninfo: names no host"));
    EXPECT_TRUE(is_refused(pooler_section("app", "port=6432"), "pooler.conninfo: names no host"));
    EXPECT_TRUE(is_refused(pooler_section("app", "host=a port=65536"), "is not between 1 and 65535"));
    EXPECT_TRUE(is_refused(pooler_section("app", "host='a"), "pooler.conninfo"));
    EXPECT_TRUE(is_refused(pooler_section("app", "host=a") + pooler_section("app", "host=b"), "two poolers"));
    EXPECT_TRUE(is_refused(pooler_section("app", "host=a") + "port = 1\n", "there is no such key"));
    EXPECT_TRUE(is_refused("[pooler]\nname = \"app\"\n", "[[pooler]]"));
    EXPECT_EQ(error_of(two_nodes + pooler_section("app", "hostaddr=192.0.2.1")), "no error");
}

TEST(Poolers, with_a_password_need_a_private_file) {
    EXPECT_NE(error_of(two_nodes + pooler_section("app", "host=a password=secret"), {}, true), "no error");
}

TEST(Poolers, of_the_cluster_are_added_to_those_of_the_file) {
    const auto members = with_poolers(three_members(), {stored_pooler("shared", "host=s")});
    const auto config = under(members, two_nodes + pooler_section("own", "host=o")).value();
    ASSERT_EQ(config.poolers.size(), 2U);
    EXPECT_EQ(config.poolers[0].name, named("own"));
    EXPECT_EQ(config.poolers[1], stored_pooler("shared", "host=s"));
    EXPECT_EQ(config.sources.given.at("pooler[0].name"), Source::file);
    EXPECT_EQ(config.sources.given.at("pooler[1].name"), Source::cluster);
    for (const auto& overridden : config.sources.overridden) EXPECT_FALSE(overridden.key.starts_with("pooler"));
    EXPECT_EQ(members_of(config, {1, 1}).value().text(), members.text())
        << "the next version keeps only the stored one";

    const auto twice = under(members, two_nodes + pooler_section("shared", "host=o"));
    ASSERT_FALSE(twice);
    EXPECT_NE(twice.error().what.find("two poolers are called \"shared\""), std::string::npos);
}

TEST(Poolers, with_a_password_are_not_stored) {
    auto config = parse(two_nodes, "f").value();
    config.poolers = {stored_pooler("app", "host=a password=secret")};
    const auto members = members_of(config, {1, 1});
    ASSERT_FALSE(members);
    EXPECT_EQ(members.error().what, "the connection string of app has a password");
}

TEST(Poolers, are_stored_in_one_comment_that_earlier_releases_skip) {
    const std::vector poolers{stored_pooler("k\xC3\xB6ln \"1\"", "host=a application_name='x\n[[node]]\n# poolers: '")};
    const auto before = three_members();
    const auto members = with_poolers(before, poolers);
    ASSERT_TRUE(members.text().starts_with(before.text() + "# poolers: "));
    EXPECT_EQ(members.text().find('\n', before.text().size()), members.text().size() - 1);
    EXPECT_EQ(under(read_setting(setting_text(members)).value()).value().poolers, poolers);
    EXPECT_FALSE(members.has(poolers[0].name));

    EXPECT_EQ(with_poolers(members, poolers).text(), members.text());
    EXPECT_EQ(with_poolers(members, {}).text(), before.text());
    EXPECT_EQ(with_members("", members), with_members("", before));
}

TEST(Poolers, outlast_other_changes_of_the_membership) {
    const std::vector poolers{stored_pooler("app", "host=a")};
    auto members = with_poolers(three_members(), poolers);
    members = with_key(members, "timing.drain_timeout", "5s").value();
    members = altered(members, named("p3"), {"maintenance=new disk"}).value();
    members.proposed_witness = Witness{named("w"), Conninfo::parse("host=w").value()};
    members = read_setting(setting_text(members)).value();

    const auto config = under(members);
    ASSERT_TRUE(config) << config.error().what;
    EXPECT_EQ(config->poolers, poolers);
    EXPECT_EQ(config->drain_timeout, 5s);
    EXPECT_EQ(config->nodes[2].maintenance, "new disk");
    EXPECT_EQ(members.proposed_witness->name, named("w"));
}

TEST(Poolers, a_damaged_annotation_does_not_cost_the_membership) {
    for (const std::string text : {"", "[", "7", "[7]", R"([{"name":"a"}])", R"([{"name":"","conninfo":"host=a"}])",
                                   R"([{"name":"a","conninfo":5}])", R"([{"name":"a","conninfo":"host='"}])"}) {
        auto members = three_members();
        members = Membership::from_text(members.edition, members.text().append("# poolers: ").append(text) + "\n");
        const auto config = under(members);
        ASSERT_TRUE(config) << text;
        EXPECT_TRUE(config->poolers.empty()) << text;
    }
}

TEST(Poolers, are_not_set_as_cluster_wide_keys) {
    EXPECT_EQ(with_key(three_members(), "pooler.conninfo", "host=a").error().hint, "pgcm pooler add NAME CONNINFO");
}

TEST(Maintenance, keeps_a_node_from_leading_and_from_readers_but_not_from_voting) {
    const auto config = parse(three_nodes + "maintenance = \"new disk\"\n", "f").value();
    const auto& paused = config.policy.nodes.at(2);
    EXPECT_EQ(paused.maintenance, "new disk");
    EXPECT_TRUE(paused.nofailover);
    EXPECT_TRUE(paused.synchronous) << "elections count it";
    EXPECT_EQ(config.policy.voters(), 3U);
    EXPECT_FALSE(config.nodes[2].takes_readers());
    EXPECT_FALSE(config.nodes[2].nofailover) << "or it would outlast the maintenance";
    EXPECT_FALSE(config.policy.nodes[1].nofailover);
    EXPECT_TRUE(config.nodes[1].takes_readers());
}

TEST(Maintenance, changes_no_rule_that_is_derived_from_the_nodes) {
    const auto before = under(three_members()).value().policy;
    auto after = under(altered(three_members(), named("p3"), {"maintenance=x"}).value()).value().policy;
    after.nodes[2] = before.nodes[2];
    EXPECT_TRUE(after == before);
}

TEST(Maintenance, has_any_text_as_its_reason_and_leaves_no_trace) {
    EXPECT_TRUE(is_refused("maintenance = true\n", "node.maintenance: expected a string"));
    for (const std::string why : {"true", "by o'neil: \"disk\" \\ # k\xC3\xB6ln", "x\n[[node]]\nname = \"p9\"\n"}) {
        const auto paused = under(altered(three_members(), named("p2"), {"maintenance=" + why}).value()).value();
        const auto stored = members_of(paused, {1, 1}).value();
        EXPECT_EQ(under(stored).value().nodes, paused.nodes);
        EXPECT_EQ(paused.nodes.at(1).maintenance, why);
        EXPECT_EQ(paused.nodes.size(), 3U);

        const auto resumed = under(altered(stored, named("p2"), {"maintenance="}).value()).value();
        EXPECT_EQ(members_of(resumed, {1, 1}).value().text(), three_members().text());
    }
}

TEST(Maintenance, is_unknown_to_the_membership_of_an_earlier_release) {
    const std::string keys = "priority = 100\nnofailover = false\nsynchronous = true\nvotes = true\nreads = true\n";
    const auto earlier = read_setting("3.2 [[node]]\nname = \"p1\"\nconninfo = \"host=p1\"\n" + keys +
                                      "[[node]]\nname = \"p2\"\nconninfo = \"host=p2\"\n" + keys);
    const auto config = under(earlier.value()).value();
    EXPECT_EQ(config.nodes, parse(two_nodes, "f")->nodes);
    EXPECT_TRUE(config.poolers.empty());

    const auto written = members_of(config, {3, 3}).value().text();
    for (const auto* word : {"maintenance", "pooler", "drain_timeout"})
        EXPECT_EQ(written.find(word), std::string::npos) << "an earlier release would reject " << word;
}

TEST(DrainTimeout, is_cluster_wide_and_has_limits) {
    const auto timing = [](const std::string& value) { return "[timing]\ndrain_timeout = \"" + value + "\"\n"; };
    EXPECT_TRUE(is_cluster_wide("timing.drain_timeout"));
    EXPECT_EQ(parse(two_nodes, "f")->drain_timeout, 2s);
    EXPECT_EQ(parse(two_nodes + timing("100ms"), "f").value().drain_timeout, 100ms);
    EXPECT_EQ(parse(two_nodes + timing("60s"), "f").value().drain_timeout, 1min);
    for (const auto* value : {"99ms", "60001ms", "0s", "-1s", "soon", ""})
        EXPECT_TRUE(is_refused(timing(value), "timing.drain_timeout")) << value;
}

}  // namespace
}  // namespace pgcm::config
