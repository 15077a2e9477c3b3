#include "config/stored_conninfo.hpp"

#include <gtest/gtest.h>

#include "sample.hpp"

namespace pgcm::config {
namespace {

// The keywords that are removed from these lines of a stored third member.
std::string refused(const std::string& member, const std::string& file = two_nodes) {
    auto stored = parse(two_nodes + member, "f").value();
    const std::string before_keyword = "the membership may not set ";
    std::string keywords;
    for (const auto& removal : restrict_stored_conninfos(stored, parse(file, "f").value()))
        keywords +=
            removal.what.substr(before_keyword.size(), removal.what.find(" for ") - before_keyword.size()) + ";";
    EXPECT_TRUE(restrict_stored_conninfos(stored, parse(file, "f").value()).empty());
    return keywords;
}

std::string node_with(const std::string& local_conninfo) {
    return "[[node]]\nname = \"p3\"\nconninfo = \"host=p3\"\nlocal_conninfo = \"" + local_conninfo + "\"\n";
}

std::string witness_with(const std::string& conninfo) {
    return "[[witness]]\nname = \"w\"\nconninfo = \"" + conninfo + "\"\n";
}

TEST(StoredConninfo, ChoosesNeitherTheRoleNorLibraries) {
    EXPECT_EQ(refused(node_with("host=/tmp user=pgcm sslmode=require sslkey=/k.pem")), "");
    EXPECT_EQ(refused(node_with("host=/tmp user=postgres")), "user;");
    EXPECT_EQ(refused(node_with("host=/tmp options=--session_preload_libraries=auto_explain")), "options;");
    EXPECT_EQ(refused(node_with("host=/tmp sslkey=engine:key")), "sslkey;");
    EXPECT_EQ(refused(node_with("host=/tmp dbname='user=postgres'")), "dbname;");
}

TEST(StoredConninfo, MayRepeatTheFile) {
    const auto member = node_with("host=/tmp user=monitor options=-cwork_mem=1MB");
    EXPECT_EQ(refused(member, two_nodes + member), "");
}

TEST(StoredConninfo, OfAWitnessHasItsOwnRoleExceptOnASocket) {
    EXPECT_EQ(refused(witness_with("host=w user=voter")), "");
    EXPECT_EQ(refused(witness_with("host=/run/postgresql user=postgres")), "user;");
}

}  // namespace
}  // namespace pgcm::config
