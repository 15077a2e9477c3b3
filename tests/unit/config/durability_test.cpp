#include "config/durability.hpp"

#include <gtest/gtest.h>

#include "config/cluster_keys.hpp"
#include "model/names.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

Config after_setting(Durability wanted, const Config& now, const std::string& file) {
    auto members = with_key(members_of(now, {}).value(), "cluster.durability", std::string{name_of(wanted)}).value();
    for (const auto& [key, value] : keys_for_durability(wanted, now, as_written(file, "f")))
        members = with_key(members, key, value).value();
    return parse(file, "f", {}, false, members).value();
}

auto commit_rules(const Config& config) {
    const auto& policy = config.policy;
    const bool names_standbys = policy.sync_strict && policy.sync_mode != SyncMode::automatic;
    return std::tuple{policy.sync_strict, policy.sync_adaptive, names_standbys, policy.sync_mode == SyncMode::off,
                      policy.nodes[0].synchronous};
}

void expect_each_change_as_in(const std::string& plain, const std::string& file) {
    for (const auto& [first, first_name] : enum_names<Durability>) {
        const auto before = after_setting(first, parse(file, "f").value(), file);
        for (const auto& [second, second_name] : enum_names<Durability>)
            EXPECT_EQ(commit_rules(after_setting(second, before, file)),
                      commit_rules(after_setting(second, parse(plain, "f").value(), plain)))
                << first_name << " to " << second_name << " with\n"
                << file;
    }
}

TEST(DurabilityKeys, TakeAnyFileFromAnyModeToAnyOther) {
    for (const auto& plain : {three_nodes, two_nodes, two_nodes + "[[witness]]\nname = 'w'\nconninfo = 'host=w'\n"})
        for (const auto* keys : {"mode = 'off'", "mode = 'auto'", "strict = false", "mode = 'priority'\nstrict = true"})
            expect_each_change_as_in(plain, plain + "[sync]\n" + keys);
}

}  // namespace
}  // namespace pgcm::config
