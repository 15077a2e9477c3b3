// Under sudo, a command needs the passwords of the agent's user, and must leave no file that the agent cannot write.
#include "options.hpp"
#include "os/files.hpp"
#include "os/user.hpp"

namespace pgcm::cmd {
namespace {

bool belongs_to_root(const std::string& path) {
    const auto facts = facts_of(path);
    return facts && facts->ownership.user == 0;
}

// Signs of an agent that runs as root: root owns its files, or something else than pgcm starts the server.
bool may_need_root(const config::Config& config) {
    const bool starts_server_itself = config.server.managed && config.server.commands.start.empty();
    return !starts_server_itself || belongs_to_root(config.state_dir) ||
           belongs_to_root(config.state_dir + "/server.log");
}

bool agent_can_read(const config::Config& config) {
    const AsOwner owner{config.state_dir};
    return read_whole(config.path, 1, Pipe::passed_over).has_value();
}

}  // namespace

Result<void> act_as_agent_user(const config::Config& config) {
    const bool has_state = config.local || config.policy.members != Edition{};  // a removed host has no node
    if (!is_superuser() || !has_state) return {};

    const auto agent_user = owner_name(config.state_dir);
    if (!agent_user.empty() && !may_need_root(config) && agent_can_read(config)) return switch_user(agent_user);

    use_server_passwords(config);
    return {};
}

void use_server_passwords(const config::Config& config) {
    const auto& server = config.server;
    if (is_superuser()) default_to_passfile_of(server.run_as.empty() ? owner_name(server.data_dir) : server.run_as);
}

}  // namespace pgcm::cmd
