#include "config/stored_conninfo.hpp"

#include <gtest/gtest.h>
#include <random>

#include "os/files.hpp"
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

TEST(StoredConninfo, SendsOnlyAPasswordThatIsStoredForItsHost) {
    const auto path = testing::TempDir() + "pgcm-stored-passfile-" + std::to_string(std::random_device{}());
    ASSERT_TRUE(write_unsynced(path, "w:*:*:voter:a\n*:*:*:postgres:b\n*:*:*:pgcm:c\n"));
    const auto passfile = " passfile=" + path;
    const auto file = two_nodes + "[[node]]\nname = \"p3\"\nconninfo = \"host=p3" + passfile + "\"\n";

    for (const std::string section : {"witness", "pooler"}) {
        const auto member = [&](const std::string& conninfo) {
            return "[[" + section + "]]\nname = \"w\"\nconninfo = \"" + conninfo + passfile + "\"\n";
        };
        EXPECT_EQ(refused(member("host=w user=voter"), file), "");
        EXPECT_EQ(refused(member("host=w user=pgcm"), file), "");
        EXPECT_EQ(refused(member("host=w user=postgres"), file), "user;");
        EXPECT_EQ(refused(member("host=w user=postgres"), file + member("host=w user=postgres")), "");
        EXPECT_EQ(refused(member("host=w hostaddr=192.0.2.1 user=voter"), file + member("host=w user=voter")), "user;");
        EXPECT_EQ(refused(member("host=w user=pgcm")), "passfile;");
    }
    EXPECT_TRUE(remove_file(path));
}

}  // namespace
}  // namespace pgcm::config
