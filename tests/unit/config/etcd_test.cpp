#include "config/etcd.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "config/cluster_keys.hpp"
#include "config/subcommands.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

const std::string in_etcd = "[lease]\netcd = ['https://e1:2379', 'https://e2']\n";

std::string endpoint_of(std::string_view url) {
    const auto endpoint = parse_etcd_endpoint(url);
    if (!endpoint) return endpoint.error().what.substr(endpoint.error().what.rfind(": ") + 2);
    return fmt::format("{} {} {}", endpoint->uses_tls ? "tls" : "plain", endpoint->host, endpoint->port);
}

std::string voters_of(const std::string& file, const std::optional<Membership>& members = {}) {
    const auto config = parse(file, "f", {}, false, members).value();
    std::string text{name_of(config.policy.quorum)};
    for (const auto& voter : config.policy.voter_names()) text += " " + voter.str();
    return text;
}

Membership members_in(const std::string& file) {
    return members_of(parse(file, "f").value(), {1, 1}).value();
}

TEST(Etcd, urls) {
    EXPECT_EQ(endpoint_of("https://e1.example:12379/"), "tls e1.example 12379");
    EXPECT_EQ(endpoint_of("HTTP://10.0.0.1"), "plain 10.0.0.1 2379");
    EXPECT_EQ(endpoint_of("http://[fd00::1]"), "plain fd00::1 2379");
    EXPECT_EQ(endpoint_of("http://[fd00::1]:1"), "plain fd00::1 1");
    EXPECT_EQ(endpoint_of("e1:2379"), "it must begin with https:// or http://");
    EXPECT_EQ(endpoint_of("http://e1/v3"), "it has a path");
    EXPECT_EQ(endpoint_of("http://e1:65536"), "its port is not between 1 and 65535");
    for (const auto* url : {"http://", "http://:2379", "http://fd00::1:2379", "http://[]", "http://e1\r\nX-A"})
        EXPECT_EQ(endpoint_of(url), "it has no valid host") << url;
}

TEST(Etcd, a_long_list_is_read_only_until_it_exceeds_the_limit) {
    std::string list = "http://a";
    for (int host = 0; host < 1000; ++host) list += fmt::format(",http://a,http://host{}", host);

    Etcd etcd;
    etcd.endpoints = split_etcd_endpoints({list});
    EXPECT_EQ(etcd.endpoints.size(), 17U);
    EXPECT_EQ(check_etcd_endpoints(etcd).error().what, "has more than the limit of 16 endpoints");
}

TEST(Etcd, no_error_repeats_a_password) {
    for (const auto* url : {"https://u:secret@e1", "https://u:secret,x@e1", "u:secret@e1"}) {
        const auto error = error_of(two_nodes + "[lease]\netcd = '" + url + "'\n");
        EXPECT_NE(error.find("lease.auth_file"), std::string::npos) << error;
        EXPECT_EQ(error.find("secret"), std::string::npos) << error;
    }
}

TEST(Etcd, keys_that_contradict_each_other) {
    const auto has = [](const std::string& toml, const std::string& text) {
        EXPECT_NE(error_of(toml).find(text), std::string::npos) << error_of(toml);
    };
    has(two_nodes + "[lease]\netcd = 'http://e1'\nca = '/ca'\n", "does not use TLS");
    has(two_nodes + in_etcd + "cert = '/crt'\n", "must be set together");
    has(two_nodes + in_etcd + "auth_file = 'auth'\n", "not an absolute path");
    has(two_nodes + "[[witness]]\nname = 'etcd-2'\nconninfo = 'host=w'\n" + in_etcd, "name of a vote");
    has(two_nodes + "[[witness]]\nname = 'etcd'\nconninfo = 'host=w'\n", "no error");
}

TEST(Etcd, it_has_one_vote_less_than_the_other_voters) {
    EXPECT_EQ(voters_of("[cluster]\nname = 'c'\n[[node]]\nname = 'p1'\nconninfo = 'host=p1'\n" + in_etcd),
              "any p1 etcd");
    EXPECT_EQ(voters_of(two_nodes + in_etcd), "majority p1 p2 etcd");
    EXPECT_EQ(voters_of(three_nodes + in_etcd), "majority p1 p2 p3 etcd etcd-2");
    EXPECT_EQ(voters_of(three_nodes + "votes = false\n" + in_etcd), "majority p1 p2 etcd");
    EXPECT_EQ(voters_of(two_nodes + "[lease]\netcd = []\n"), "any p1 p2");
}

TEST(Etcd, the_membership_decides_whatever_the_file_has) {
    EXPECT_EQ(voters_of(two_nodes, members_in(three_nodes + in_etcd)), "majority p1 p2 p3 etcd etcd-2");
    EXPECT_EQ(voters_of(two_nodes + in_etcd, members_in(two_nodes)), "any p1 p2");

    const auto unset = with_key(members_in(three_nodes + in_etcd), etcd_key, std::nullopt).value();
    EXPECT_EQ(voters_of(three_nodes + in_etcd, unset), "majority p1 p2 p3");
}

TEST(Etcd, its_votes_do_not_change_in_the_same_version_as_the_nodes) {
    auto grown = parse(three_nodes + in_etcd, "f").value();
    grown.lease.etcd.votes = 1;
    const auto members = members_of(grown, {1, 2}).value();
    EXPECT_EQ(voters_of(three_nodes, members), "majority p1 p2 p3 etcd");

    const auto findings = check(parse(three_nodes, "f", {}, false, members).value());
    EXPECT_EQ(std::ranges::count(findings, etcd_key, &Finding::subject), 1);

    const auto set = with_key(members_in(three_nodes), etcd_key, "http://e1, http://e2").value();
    EXPECT_EQ(voters_of(three_nodes, set), "majority p1 p2 p3 etcd");
}

TEST(Etcd, a_joining_host_gets_the_endpoints_of_the_membership) {
    const auto endpoints = [](const std::string& toml) { return parse(toml, "f").value().lease.etcd.endpoints; };
    EXPECT_EQ(endpoints(with_etcd_endpoints(two_nodes, members_in(two_nodes + in_etcd))),
              endpoints(two_nodes + in_etcd));
    EXPECT_TRUE(endpoints(with_etcd_endpoints(two_nodes + in_etcd, members_in(two_nodes))).empty());
}

TEST(Etcd, a_proposal_gives_no_vote_and_holds_only_urls) {
    const auto proposing = [](Membership members, std::vector<std::string> urls) {
        members.proposed_etcd = std::move(urls);
        return read_setting(setting_text(members)).value();
    };
    const auto proposal = proposing(members_in(two_nodes), {"http://e1"});
    EXPECT_EQ(voters_of(two_nodes, proposal), "any p1 p2");
    EXPECT_EQ(proposal.proposed_etcd, std::vector<std::string>{"http://e1"});
    EXPECT_TRUE(proposing(proposal, {}).proposed_etcd.empty());
    EXPECT_TRUE(proposing(proposal, {"e1"}).proposed_etcd.empty());
}

}  // namespace
}  // namespace pgcm::config
