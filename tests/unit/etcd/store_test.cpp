#include "etcd/store.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "etcd/credentials.hpp"

namespace pgcm::etcd {
namespace {

const NodeName voter = *NodeName::make("etcd");

failover::EtcdKey key_with(const std::string& text) {
    Snapshot snapshot;
    snapshot.keys["vote/etcd"] = {text, 9};
    return snapshot.vote(voter);
}

std::string credentials_in(const std::string& text) {
    const TemporaryFolder folder;
    folder.write("auth", text);
    std::filesystem::permissions(folder / "auth", std::filesystem::perms::owner_read);
    const auto read = read_credentials(folder / "auth");
    return read ? read->user + "|" + read->password : read.error().what.substr(read.error().what.rfind("\": ") + 3);
}

TEST(Store, no_prefix_begins_with_that_of_another_cluster) {
    EXPECT_EQ(key_prefix("orders"), "/pgcm/orders/");
    EXPECT_EQ(key_prefix("orders/vote"), "/pgcm/orders%2Fvote/");
    EXPECT_EQ(key_prefix("orders%2Fvote"), "/pgcm/orders%252Fvote/");
}

// Agents of different releases share these values.
TEST(Store, the_format_of_a_vote) {
    const failover::EtcdEntry entry{*NodeName::make("p\"1"), *NodeName::make("p2"), 4, {7s, true}};
    const std::string text = R"({"counts":true,"favours":"p2","node":"p\"1","term":4,"ttl_ms":7000})";
    EXPECT_EQ(entry_text(entry), text);
    EXPECT_EQ(key_with(text).entry, entry);
    EXPECT_EQ(key_with(R"({"later":1,)" + text.substr(1)).entry, entry);
}

TEST(Store, another_value_is_no_entry) {
    EXPECT_EQ(Snapshot{}.vote(voter).revision, 0);
    for (const auto* text : {"", "p1", "[]", "{}", R"({"node":"","term":1,"ttl_ms":1,"counts":true})", "\xff"}) {
        EXPECT_EQ(key_with(text).revision, 9) << text;
        EXPECT_FALSE(key_with(text).entry) << text;
    }
}

TEST(Credentials, as_editors_save_them) {
    for (const auto* text : {"u:a: b", "u:a: b\n", "u:a: b\r\n\r\n", "\xEF\xBB\xBFu:a: b\n"})
        EXPECT_EQ(credentials_in(text), "u|a: b") << text;
    for (const auto* text : {"", "secret\n", ":secret\n", "u:secret\nv:secret\n", "u:\xff"})
        EXPECT_EQ(credentials_in(text), "it must have one line of UTF-8 text, user:password") << text;
}

}  // namespace
}  // namespace pgcm::etcd
