#include "node/pooler/site_entries.hpp"

#include <gtest/gtest.h>

#include <map>

namespace pgcm::node {
namespace {

using Entries = std::vector<DatabaseEntry>;

Result<Entries> entries_in(const std::string& text, const std::map<std::string, std::string>& included = {}) {
    return read_database_entries(text, "main", [&](const std::string& path) -> Result<std::string> {
        if (!included.contains(path)) return fail("no " + path);
        return included.at(path);
    });
}

std::string error_in(const std::string& text, const std::map<std::string, std::string>& included = {}) {
    const auto entries = entries_in(text, included);
    return entries ? "" : entries.error().what;
}

TEST(SiteEntries, keep_all_options_but_the_address_as_written) {
    EXPECT_EQ(entries_in("[databases]\r\n"
                         "; a = host=x\r\n"
                         "  # b = host=x\r\n"
                         "*=host = 'db1,db2'  pool_size=5 port=5433 connect_query='SET a = ''host=x; #''' \r\n"
                         "'a = b' =\r\n"
                         "[pgbouncer]\r\n"
                         "listen_port = 6432")
                  .value(),
              (Entries{{"*", {"db1,db2", 5433}, "pool_size=5 connect_query='SET a = ''host=x; #'''"}, {"a = b"}}));
}

TEST(SiteEntries, continue_through_includes_and_replace_earlier_ones) {
    EXPECT_EQ(entries_in("[databases]\na = host=old\n%include /x \nuser = pool_mode=session\n[databases] c = host=c",
                         {{"/x", "a = host=new\n[users]"}})
                  .value(),
              (Entries{{"a", {"new"}}, {"c", {"c"}}}));
}

TEST(SiteEntries, name_the_line_of_an_error_and_no_value) {
    EXPECT_EQ(error_in("a = host=x"), "main:1: expected a section, such as [databases]");
    EXPECT_EQ(error_in("\n[databases"), "main:2: the name of the section is not closed");
    EXPECT_EQ(error_in("[databases]\nsecret"), "main:2: expected NAME = OPTIONS");
    EXPECT_EQ(error_in("[databases]\na = port=x"), "main:2: the port of a is not a number from 1 to 65535");
    for (const std::string options : {"password='secret", "secret", "password=", "password=se cret host=x", "=x"})
        EXPECT_EQ(error_in("[databases]\na = " + options), "main:2: the options of a are not KEY=VALUE") << options;
    EXPECT_EQ(error_in("[databases]\na\xC2\xA0= host=x"),
              "main:2: a name without quotes can have only letters, digits and _.-");
    EXPECT_EQ(error_in("%include x"), "main:1: no x");
    EXPECT_TRUE(error_in("%include x", {{"x", "%include x"}}).ends_with("x:1: %include is nested too deeply"));
}

}  // namespace
}  // namespace pgcm::node
