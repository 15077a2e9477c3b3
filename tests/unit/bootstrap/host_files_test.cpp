#include "bootstrap/host_files.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "config/load.hpp"
#include "postgres/socket_directory.hpp"

namespace pgcm::bootstrap {
namespace {

class HostFiles : public testing::Test {
  protected:
    std::string toml_with(const std::string& file) const {
        return fmt::format(
            "[cluster]\nname = 'main'\n[[node]]\nname = 'db-one'\nconninfo = 'host=10.0.0.1'\n"
            "[postgres]\nreplication_conninfo = 'sslcert={0}'\n"
            "[serve]\nlisten = '127.0.0.1:8008'\ncert = '{0}'\nkey = '{0}'\n",
            std::string{folder / file});
    }

    // The name of the file that the joining host gets instead, or the error.
    std::string instead_of(const std::string& file) const {
        const auto toml = toml_with(file);
        const auto adapted = with_files_of_this_host(toml, config::parse(toml, "theirs").value(), host);
        if (!adapted) return adapted.error().what;

        const auto own = config::parse(*adapted, "ours").value();
        EXPECT_EQ(own.serve.key, own.serve.cert);
        EXPECT_EQ(own.server.replication_conninfo, "sslcert=" + own.serve.cert);
        return std::filesystem::path(own.serve.cert).filename().string();
    }

    TemporaryFolder folder;
    JoiningHost host{"db-two", "10.0.0.2"};
};

TEST_F(HostFiles, are_found_by_the_name_or_the_address) {
    folder.write("db-two.pem", "");
    folder.write("10.0.0.2.pem", "");
    EXPECT_EQ(instead_of("db-one.pem"), "db-two.pem");
    EXPECT_EQ(instead_of("10.0.0.1.pem"), "10.0.0.2.pem");

    folder.write("db-one.pem", "");
    EXPECT_EQ(instead_of("db-one.pem"), "db-one.pem");
}

TEST_F(HostFiles, come_from_the_present_configuration_or_are_missed) {
    folder.write("beta.pem", "");
    EXPECT_TRUE(instead_of("alpha.pem").ends_with("alpha.pem, which is missing here"));

    host.present = config::parse(toml_with("beta.pem"), "present").value();
    EXPECT_EQ(instead_of("alpha.pem"), "beta.pem");
}

TEST_F(HostFiles, the_hosts_own_hooks_stay) {
    const auto theirs = toml_with("a.pem") + "[hooks]\nbefore_promote = '/bin/fence db-two'\non_event = 'notify'\n";
    const auto cluster = config::parse(theirs, "theirs").value();
    EXPECT_EQ(with_hooks_of_this_host(theirs, cluster, host), theirs);

    const auto* own =
        "[hooks]\nbefore_promote = ['/bin/fence', 'db-one']\ntimeout = '1m'\n[lease]\nwatchdog = '/dev/w'";
    host.present = config::parse(toml_with("a.pem") + own, "present").value();
    const auto joined = config::parse(with_hooks_of_this_host(theirs, cluster, host), "ours").value();
    EXPECT_EQ(joined.hooks.before_promote, host.present->hooks.before_promote);
    EXPECT_EQ(joined.hooks.on_event.shell, "notify");
    EXPECT_EQ(joined.hooks.timeout, 60s);
    EXPECT_EQ(joined.lease.watchdog, "/dev/w");
}

TEST_F(HostFiles, the_hooks_of_a_former_cluster_go) {
    const auto theirs = toml_with("a.pem");
    const auto keeps_hook = [&](const std::string& cluster, const std::string& node, const std::string& address) {
        const auto own = fmt::format(
            "[cluster]\nname = '{}'\n[[node]]\nname = '{}'\nconninfo = 'host={}'\n[hooks]\nbefore_promote = 'fence'\n",
            cluster, node, address);
        host.present = config::parse(own, "present").value();
        return with_hooks_of_this_host(theirs, config::parse(theirs, "theirs").value(), host) != theirs;
    };
    EXPECT_TRUE(keeps_hook("main", "db-one", "10.0.0.1"));
    EXPECT_TRUE(keeps_hook("main", "db-two", "10.0.0.2")) << "an import of this host's file alone";
    EXPECT_FALSE(keeps_hook("main", "db-one", "10.0.1.1"));
    EXPECT_FALSE(keeps_hook("other", "db-one", "10.0.0.1"));
}

TEST(SocketDirectory, is_relative_to_the_data_directory) {
    using postgres::absolute_socket_directory;
    EXPECT_EQ(absolute_socket_directory(".", "/data/main"), "/data/main");
    EXPECT_EQ(absolute_socket_directory("..", "/data/main"), "/data");
    EXPECT_EQ(absolute_socket_directory("./run/", "/data/main"), "/data/main/run");
    for (const std::string kept : {"", "@name", "/tmp/"}) EXPECT_EQ(absolute_socket_directory(kept, "/data"), kept);
}

}  // namespace
}  // namespace pgcm::bootstrap
