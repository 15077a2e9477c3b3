#include "commands/member_versions.hpp"

#include <algorithm>

#include "config/load.hpp"

namespace pgcm::commands {

Result<config::Config> configuration_with(const config::Config& host, config::Membership members) {
    const auto file = config::read_file(host.path);
    if (!file) return fail(file.error());

    members.transition.reset();
    auto config = config::parse(file->text, host.path, config::host_identity(), file->others_may_read, members);
    if (config) config->command_timeout = host.command_timeout;  // --timeout
    // The position in a generated file does not help the operator.
    if (!config && config.error().what.starts_with(config::members_path(host.state_dir)))
        config.error().what.erase(0, config.error().what.find(": ") + 2);
    return config;
}

config::Config intended_configuration(config::Config config, const std::optional<Transition>& unfinished) {
    for (auto& node : config.nodes) {
        if (unfinished && std::ranges::contains(unfinished->asynchronous, node.name)) node.synchronous = true;
        if (unfinished && std::ranges::contains(unfinished->unpromotable, node.name)) node.nofailover = false;
    }
    return config;
}

Result<config::Config> requested_configuration(config::Config config, const MembersRequest& request) {
    if (auto added = request.adds; added && config.find(added->name) == nullptr) {
        added->passive = added->passive || config.is_passive_site(added->site);
        config.nodes.push_back(*added);
    }
    if (auto added = request.adds_witness) {
        added->passive = config.is_passive_site(added->site);
        const auto is_same = [&](const config::Witness& witness) {
            return witness.name == added->name &&
                   std::ranges::is_permutation(witness.conninfo.pairs(), added->conninfo.pairs());
        };
        if (std::ranges::none_of(config.witnesses, is_same)) config.witnesses.push_back(*added);
    }
    std::erase_if(config.nodes, [&](const auto& node) { return node.name == request.removes; });
    std::erase_if(config.witnesses, [&](const auto& witness) { return witness.name == request.removes_witness; });

    auto members = config::members_of(config, config.policy.members);
    if (members && request.alters) members = config::altered(*members, request.alters->node, request.alters->keys);
    if (members && request.reconfigures) members = request.reconfigures->edit(*members);
    if (!members) return fail(members.error());

    auto requested = configuration_with(config, *members);
    if (!requested || requested->sources.untrusted.empty()) return requested;
    const auto& ignored = requested->sources.untrusted.front();
    return fail(ErrorCode::usage, ignored.key + ": " + ignored.what, ignored.hint);
}

Result<config::Membership> membership_version(config::Config config, std::optional<Transition> transition) {
    for (auto& node : config.nodes) {
        if (transition && std::ranges::contains(transition->asynchronous, node.name)) node.synchronous = false;
        if (transition && std::ranges::contains(transition->unpromotable, node.name)) node.nofailover = true;
    }

    auto members = config::members_of(config, {});
    if (members) members->transition = std::move(transition);
    return members;
}

}  // namespace pgcm::commands
