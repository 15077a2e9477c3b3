// Where the new version's files go, and what its configuration files hold.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"

namespace pgcm::upgrade {
namespace {

namespace fs = std::filesystem;

const Copy debian_15{15, {"/var/lib/postgresql/15/main", "", "/etc/postgresql/15/main/postgresql.conf"}};
const Copy debian_17{17, {"/var/lib/postgresql/17/main", "", "/etc/postgresql/17/main/postgresql.conf"}};
const Copy plain_15{15, {"/srv/data/", "", ""}};
const Copy plain_17{17, {"/srv/data-17", "", ""}};

TEST(Layout, replaces_the_version_in_a_path_or_appends_it) {
    for (const auto& [before, after] : {std::pair{"/var/lib/postgresql/15/main", "/var/lib/postgresql/17/main"},
                                        {"/srv/15/", "/srv/17"},
                                        {"/15/pg/15/data", "/15/pg/17/data"},
                                        {"/srv/data/", "/srv/data-17"},
                                        {"/srv/data-15", "/srv/data-17"},
                                        {"/srv/data-115", "/srv/data-115-17"},
                                        {"/srv/150/pg15", "/srv/150/pg15-17"}})
        EXPECT_EQ(path_for_version(before, 15, 17), after);
}

TEST(Layout, knows_where_the_configuration_is) {
    EXPECT_EQ(config_dir_of(debian_15), "/etc/postgresql/15/main");
    EXPECT_TRUE(has_own_config_dir(debian_15));
    EXPECT_EQ(debian_name_of(debian_15), "main");
    EXPECT_EQ(debian_name_of({16, debian_15.paths}), "");

    for (const auto& copy : {plain_15, Copy{15, {"/srv/data/", "", "/srv/data/postgresql.conf"}}}) {
        EXPECT_EQ(config_dir_of(copy), "/srv/data");
        EXPECT_FALSE(has_own_config_dir(copy));
        EXPECT_EQ(debian_name_of(copy), "");
    }
}

TEST(NewPaths, replace_those_of_a_debian_cluster) {
    const auto file = [](int version) {
        return fmt::format(R"(data_directory = '/var/lib/postgresql/{0}/main'  # here
hba_file = '/etc/postgresql/{0}/main/pg_hba.conf'
external_pid_file = '/var/run/postgresql/{0}-main.pid'
  cluster_name = '{0}/main'
application_name = '15/main'
)",
                           version);
    };
    EXPECT_EQ(with_new_paths(file(15), debian_15, debian_17), file(17));
}

TEST(NewPaths, replace_only_whole_directories) {
    EXPECT_EQ(with_new_paths("a='cp /srv/data/x \"/srv/data\" >/srv/data/y'\r\nb=/srv/data", plain_15, plain_17),
              "a='cp /srv/data-17/x \"/srv/data-17\" >/srv/data-17/y'\r\nb=/srv/data-17");
    for (const auto* text : {"", "a = '/srv/data2'\n", "a = '/mnt/srv/data'\n\n", "a = '/srv/data-17'"})
        EXPECT_EQ(with_new_paths(text, plain_15, plain_17), text);
}

// Stands in for version 99, which knows no parameter that begins with "gone" and rejects the value "wrong". As the real
// one, it reads postgresql.auto.conf only after the other files have passed.
constexpr std::string_view postgres_99 = R"sh(#!/bin/sh
[ "$1" = --version ] && exec echo "postgres (PostgreSQL) 99.1"
main=${5#--config_file=}
main=${main:-$4/postgresql.conf}
for file in "$main" $(sed -n "s/^include '\(.*\)'/\1/p" "$main") "$4/postgresql.auto.conf"; do
    awk '/^gone/ { printf "LOG:  unrecognized configuration parameter \"%s\" in file \"%s\" line %d\n", $1, FILENAME, NR }
         /wrong/ { print "FATAL:  invalid value" }' "$file" | grep . >&2 && exit 1
done
exit 0
)sh";

struct NewCopy : testing::Test {
    TemporaryFolder root;
    Copy old_copy{15, {root / "15/data", root / "15/bin", ""}};

    NewCopy() {
        for (const std::string name :
             {"postgres", "initdb", "pg_basebackup", "pg_upgrade", "pg_ctl", "pg_dump", "pg_dumpall", "pg_restore",
              "pg_resetwal", "vacuumdb", "psql", "pg_controldata"}) {
            root.write("99/bin/" + name, std::string{postgres_99});
            fs::permissions(root / "99/bin/" + name, fs::perms::owner_all);
        }
        root.write("15/bin/postgres", "#!/bin/sh\n");
        fs::permissions(root / "15/bin/postgres", fs::perms::owner_all);
        root.write("15/data/postgresql.conf", "port = 5432\n");
    }

    Result<Copy> new_copy(const std::string& bin_dir = {}) const { return new_copy_of(old_copy, {99, bin_dir, {}}); }
    Result<std::vector<std::string>> carry_over(const server::Parameters& settings = {}) const {
        return carry_over_configuration(old_copy, new_copy().value(), settings);
    }
};

TEST_F(NewCopy, lies_beside_the_old_one) {
    EXPECT_EQ(new_copy().value().paths, (config::ServerPaths{root / "99/data", root / "99/bin", ""}));

    old_copy.paths.config_file = root / "15/data/my.conf";
    EXPECT_EQ(new_copy().value().paths.config_file, root / "99/data/my.conf");
    old_copy.paths.config_file = root / "etc/my.conf";
    EXPECT_EQ(new_copy().value().paths.config_file, root / "etc-99/my.conf");
}

TEST_F(NewCopy, needs_all_programs_of_its_version) {
    EXPECT_EQ(new_copy(root / "99/bin/").value().paths.bin_dir, root / "99/bin");
    EXPECT_EQ(new_copy(root / "none").error().what, "PostgreSQL 99 is not installed in " + root / "none");
    EXPECT_EQ(new_copy_of(old_copy, {98, root / "99/bin", {}}).error().code, ErrorCode::refused);

    fs::remove(root / "99/bin/pg_restore");
    EXPECT_EQ(new_copy().error().what, "pg_restore is missing in " + root / "99/bin");
}

TEST_F(NewCopy, gets_only_the_configuration_of_a_data_directory) {
    for (const std::string name : {"pg_hba.conf", "server.key", "conf.d/notes", "PG_VERSION", "base/1.conf"})
        root.write("15/data/" + name, root / "15/data");
    const auto private_mode = fs::perms::owner_read | fs::perms::owner_write;
    fs::permissions(root / "15/data/server.key", private_mode);
    ASSERT_TRUE(carry_over());

    EXPECT_EQ(root.read("99/data/pg_hba.conf"), root / "99/data");
    EXPECT_EQ(root.read("99/data/server.key"), root / "15/data");
    EXPECT_EQ(fs::status(root / "99/data/server.key").permissions(), private_mode);
    EXPECT_TRUE(fs::exists(root / "99/data/conf.d/notes"));
    EXPECT_FALSE(fs::exists(root / "99/data/PG_VERSION"));
    EXPECT_FALSE(fs::exists(root / "99/data/base"));
}

TEST_F(NewCopy, gets_all_of_a_configuration_directory) {
    old_copy.paths.config_file = root / "15/etc/postgresql.conf";
    root.write("15/etc/postgresql.conf", "gone = 1\n");
    root.write("15/etc/more/environment", "TZ=UTC\n");
    ASSERT_TRUE(carry_over());
    EXPECT_EQ(root.read("99/etc/postgresql.conf"), "# not in PostgreSQL 99: gone = 1\n");
    EXPECT_EQ(root.read("99/etc/more/environment"), "TZ=UTC\n");
}

// Configuration management and certificate tools often leave links.
TEST_F(NewCopy, gets_a_configuration_file_that_is_a_link) {
    root.write("managed/pg_hba.conf", "local all all peer\n");
    fs::create_symlink(root / "managed/pg_hba.conf", root / "15/data/pg_hba.conf");
    ASSERT_TRUE(carry_over());
    EXPECT_EQ(root.read("99/data/pg_hba.conf"), "local all all peer\n");
}

TEST_F(NewCopy, loses_the_parameters_that_its_version_lacks_however_often_it_is_made) {
    const std::string before = "gone_a = 1\nport = 5432\ngone_b = 2\n";
    root.write("15/data/postgresql.conf", before);
    root.write("15/data/postgresql.auto.conf", "gone_c = '3'\nwork_mem = '4MB'\n");
    for (int round = 0; round < 2; ++round) {
        EXPECT_EQ(carry_over({{"work_mem", "8MB"}}).value(), (std::vector<std::string>{"gone_a", "gone_b", "gone_c"}));
        EXPECT_EQ(root.read("99/data/postgresql.conf"),
                  "# not in PostgreSQL 99: gone_a = 1\nport = 5432\n# not in PostgreSQL 99: gone_b = 2\n");
        EXPECT_EQ(root.read("99/data/postgresql.auto.conf"),
                  "# not in PostgreSQL 99: gone_c = '3'\nwork_mem = '8MB'\n");
    }
    EXPECT_EQ(root.read("15/data/postgresql.conf"), before);
}

TEST_F(NewCopy, keeps_the_default_port_of_the_old_build_however_often_it_is_made) {
    root.write("15/bin/postgres", "#!/bin/sh\n[ $2 != port ] || echo 5444\n");
    root.write("15/data/postgresql.conf", "work_mem = 7MB\n");
    for (int round = 0; round < 2; ++round) {
        ASSERT_TRUE(carry_over());
        EXPECT_EQ(root.read("99/data/postgresql.conf"), "port = '5444'  # as in PostgreSQL 15\nwork_mem = 7MB\n");
    }
}

TEST_F(NewCopy, changes_no_file_that_the_old_version_reads) {
    root.write("shared.conf", "gone = 1\n");
    root.write("15/data/postgresql.conf", "include '" + root / "shared.conf" + "'\n");
    EXPECT_EQ(carry_over().error().code, ErrorCode::refused);
    EXPECT_EQ(root.read("shared.conf"), "gone = 1\n");
}

TEST_F(NewCopy, refuses_settings_that_its_version_rejects) {
    EXPECT_EQ(carry_over({{"gone", "1"}}).error().what, "--set: PostgreSQL 99 has no parameter gone");
    EXPECT_EQ(carry_over({{"work_mem", "wrong"}}).error().what,
              "PostgreSQL 99 rejects the configuration: FATAL:  invalid value");
}

}  // namespace
}  // namespace pgcm::upgrade
