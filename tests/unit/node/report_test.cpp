#include "node/report.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "config/load.hpp"

namespace pgcm::node {
namespace {

TEST(Report, has_no_word_of_a_command) {
    const auto config = config::parse(R"(
[cluster]
name = "main"
[[node]]
name = "p1"
conninfo = "host=p1"
[postgres]
data_dir = "/data"
[network]
command = "/bin/check --token hunter2"
[commands]
basebackup = "AWS_SECRET_ACCESS_KEY=hunter2 /bin/fetch {data_dir}"
rewind = ["/bin/rewind", "--token", "hunter2"]
[rejoin]
barman_recover = ["sshpass", "-p", "hunter2", "barman"]
[hooks]
on_event = ["/bin/tell", "hunter2"]
)",
                                      "pgcm.toml");
    ASSERT_TRUE(config) << config.error().what;

    const auto shown = configuration_for_strangers(*config);
    EXPECT_EQ(shown.dump().find("hunter2"), std::string::npos) << shown.dump();
    EXPECT_EQ(shown["commands"]["rewind"], "(configured)");
}

}  // namespace
}  // namespace pgcm::node
