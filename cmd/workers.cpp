// The commands that agents and the systemd unit start, and that are not for users.
#include "node/workers.hpp"

#include "backup/backup_worker.hpp"
#include "backup/major_upgrade.hpp"
#include "backup/orders.hpp"
#include "backup/restore_host.hpp"
#include "commands/planned/worker.hpp"
#include "config/load.hpp"
#include "exit.hpp"
#include "input.hpp"
#include "node/child_call.hpp"
#include "node/pooler/pause.hpp"
#include "node/privileges.hpp"
#include "node/sql.hpp"
#include "operation/blocking_cluster.hpp"
#include "options.hpp"
#include "upgrade/node_check.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::cmd {
namespace {

Result<config::Config> node_configuration(const std::string& path) {
    auto config = config::load(path);
    if (config && !config->local) return fail(ErrorCode::refused, "this host has no node of the cluster");
    return config;
}

// An order or a worker may remove a copy, and with it the proof of ancestry, before the repository knows of the
// upgrade.
Result<config::Config> with_upgrade_noted(const config::Config& config) {
    const auto record = upgrade::load_record(config.state_dir).value_or(std::nullopt);
    if (!record) return config;
    return backup::link_upgraded_systems(config, {record->old_copy.paths.data_dir, record->new_copy.paths.data_dir})
        .transform([&] { return config; });
}

// Its check also covers the backups.
Result<nlohmann::json> execute_upgrade_order(const config::Config& config, upgrade::Order order,
                                             const nlohmann::json& arguments) {
    auto answer = upgrade::execute_order(config, order, arguments);
    if (!answer || order != upgrade::Order::check) return answer;

    auto check = answer->get<upgrade::NodeCheck>();
    const auto warning = backup::check_backup_tool(config, check.bin_dir);
    if (!warning) check.problems.push_back(warning.error());
    if (warning && !warning->empty()) check.warnings.push_back(*warning);
    return nlohmann::json(check);
}

Result<int> answer_upgrade_order(const std::string& config_file) {
    const auto answer =
        node_configuration(config_file).and_then(with_upgrade_noted).and_then([](const config::Config& config) {
            return read_text("-", 1).and_then([&](const std::string& order) {
                using operation::OrderHandler;
                return operation::dispatch_order(
                    config, order, {OrderHandler{backup::execute_order}, OrderHandler{execute_upgrade_order}});
            });
        });
    const auto text = node::pack_result(answer);
    if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size())
        return fail("could not write to standard output");
    return done;
}

Result<void> work_on_upgrade_or_restore(const config::Config& config) {
    return operation::as_only_worker(config.state_dir, [&] {
        if (backup::has_restore_record(config.state_dir)) return backup::work_on_restore(config);

        (void)with_upgrade_noted(config);
        auto upgraded = upgrade::work_on_upgrade(config);
        const bool has_backups =
            !backup::read_applied(config.state_dir).value_or(backup::StoredSettings{}).settings.is_off();
        return upgraded && has_backups ? backup::wake_backup_worker(config.state_dir) : upgraded;
    });
}

Result<void> update_local_privileges(const config::Config& config) {
    (void)node::clear_postgres_environment();
    return node::running_server(config.server.data_dir, config.server.bin_dir).and_then(node::update_privileges);
}

boost::asio::awaitable<bool> pause_anyway(node::PoolerPause& pause) {
    co_await pause.begin_anyway();
    co_return true;
}

}  // namespace

std::optional<Result<int>> run_worker(std::string_view command, const std::string& config_file) {
    const auto exit_code = []() -> int { return done; };
    if (command == node::operation_worker_command) return commands::work_on_operation(config_file).transform(exit_code);
    if (command == node::upgrade_worker_command)
        return node_configuration(config_file).and_then(work_on_upgrade_or_restore).transform(exit_code);
    if (command == node::backup_worker_command)
        return node_configuration(config_file)
            .and_then(with_upgrade_noted)
            .and_then(backup::work_on_backups)
            .transform(exit_code);
    if (command == node::privileges_command)
        return node_configuration(config_file).and_then(update_local_privileges).transform(exit_code);
    if (command == node::upgrade_order_command) return answer_upgrade_order(config_file);
    return std::nullopt;
}

Result<int> drain_poolers() {
    auto config = Options{}.configuration(true);
    if (!config) return fail(config.error());
    if (config->poolers.empty()) return done;

    // The agent has ended, so the lease runs out in a few seconds.
    config->command_timeout = 1s;
    operation::BlockingCluster cluster{*config};
    const auto in_recovery = cluster.query(*config->local, "SELECT pg_catalog.pg_is_in_recovery()");
    if (!in_recovery || in_recovery->single() != "f") return done;
    (void)cluster.query(*config->local, "CHECKPOINT");  // shortens the shutdown

    node::PoolerPause pause{cluster.executor(), *config};
    cluster.run(pause_anyway(pause));
    return print("the host is shutting down: paused the poolers");
}

}  // namespace pgcm::cmd
