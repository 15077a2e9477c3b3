#include "upgrade/primary_tasks.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "config/members.hpp"
#include "node/local_node.hpp"
#include "node/sql.hpp"
#include "postgres/role_settings.hpp"
#include "upgrade/survey.hpp"

namespace pgcm::upgrade {

Result<void> PrimaryTasks::shut_down_cleanly() {
    const auto& copy = copies_.current();
    const auto control_data = [&] { return server::read_control_data(copy.paths.bin_dir, copy.paths.data_dir); };
    auto done = host_.stop().and_then([this] { return copies_.enable_old_copy(); });
    if (!done) return done;

    std::vector<std::string> behind;
    const auto have_all_wal = [&](const View& view) {
        behind.clear();
        const auto control = control_data();
        if (!control || !control->shut_down()) return false;
        for (const auto& node : view.nodes)
            if (&node != &local() && position(node) <= control->checkpoint) behind.push_back(node.node.str());
        return behind.empty();
    };
    if (cluster_.wait_until(2s, have_all_wal)) return {};

    // After a crash, or after the starts of an interrupted pg_upgrade.
    done = run_server(true);
    if (!done) return done;
    cluster_.wait_until(config().policy.follow_check_after, [this](const View& view) {
        return std::ranges::all_of(view.nodes, [&](const Observation& node) {
            return &node == &local() || streams(node, local(), config().policy);
        });
    });
    done = host_.stop();
    if (!done || cluster_.wait_until(2s, have_all_wal)) return done;
    if (behind.empty()) return fail(local().node.str() + " did not shut down cleanly", "see its server log");
    return fail(fmt::format("the last WAL has not reached {}, which a rollback would need", fmt::join(behind, ", ")),
                "retry when `pgcm status` shows all standbys streaming");
}

Result<void> PrimaryTasks::promote() {
    node::LocalNode node{copies_.config(), cluster_.clock(), false, {}};
    auto site = node.site(servers_.resolver());
    const auto promoted =
        servers_.run(server::promote(site, {node.peer_slots(true), {}, node::promotion_id(), record_.term}));
    cluster_.probe();
    return promoted.transform([](const OperationReport&) {});
}

Result<void> PrimaryTasks::adapt_catalog() {
    const auto& config = copies_.config();
    // Newer versions need more grants.
    if (goes_forward()) {
        const auto variable = config.dbname == "pgcm" ? "" : "\\set dbname " + node::literal(config.dbname) + "\n";
        auto granted = running_server(target()).and_then([&](const node::HostServer& server) {
            return node::run_psql_script(server, variable + std::string{node::roles_sql});
        });
        if (!granted) return granted;
    }

    // pg_upgrade begins at timeline 1, and the old copy lacks the changes of the membership since the upgrade.
    std::string sql = "SELECT 1";
    if (const auto& mark = local().mark; mark && local().timeline && mark->timeline != *local().timeline) {
        const PromotionMark fresh{node::promotion_id(), *local().timeline, record_.term};
        sql += ";" + postgres::keep_setting(postgres::mark_setting,
                                            postgres::mark_text(fresh, local().written.value_or(Lsn{})));
    }
    if (const auto members = config::kept_members(config.state_dir, config.cluster);
        members && members->edition > local().members)
        sql += ";" + postgres::keep_setting(postgres::members_setting, config::setting_text(*members));
    return servers_.query(local().node, sql).transform([](const postgres::Table&) {});
}

Result<void> PrimaryTasks::start_new_copy() {
    auto done = record_.is_old_copy_spent ? copies_.spend_old_copy() : Result<void>{};
    if (done) done = host_.start(true);
    if (done || host_.is_running()) return done;

    const auto after = server::read_control_data(record_.new_copy.paths.bin_dir, record_.new_copy.paths.data_dir);
    const bool is_untouched = after && after->shut_down() && after->checkpoint == first_checkpoint_;
    if (is_untouched) (void)copies_.reclaim_old_copy();
    return done;
}

Result<void> PrimaryTasks::restore_old_copy() {
    // The session ends when the keeper stops its new copy, which may still be incomplete.
    cluster_.wait_until(config().command_timeout, [this](const View& view) {
        const auto* keeper = view.find(record_.keeper);
        if (keeper == nullptr || major_version_of(*keeper) == record_.old_copy.version) return true;
        (void)cluster_.open_session(record_.keeper, postgres::old_copy_session);
        return false;
    });
    cluster_.close_session(record_.keeper, postgres::old_copy_session);
    return copies_.restore_from_any_source();
}

Result<void> PrimaryTasks::select_copy() {
    const auto& paths = target().paths;
    const auto& policy = config().policy;
    // The agent would do the same after sync.degrade_after.
    if (is_first_start() && !policy.sync_strict && policy.sync_mode != SyncMode::off)
        if (auto set = server::set_parameters(paths.data_dir, {{"synchronous_standby_names", ""}}); !set) return set;
    auto selected = copies_.select(target()).and_then([this] { return copies_.kill(copies_.unused()); });
    if (!selected || !is_first_start()) return selected;
    return server::read_control_data(paths.bin_dir, paths.data_dir).transform([this](const auto& control) {
        first_checkpoint_ = control.checkpoint;
    });
}

Result<void> PrimaryTasks::make_primary() {
    if (record_.is_old_copy_spent)
        if (auto done = goes_forward() ? copies_.spend_old_copy() : restore_old_copy(); !done) return done;
    if (auto running = run_server(!copies_.is_standby()); !running) return running;
    return (local().role == Role::standby ? promote() : Result<void>{}).and_then([this] { return adapt_catalog(); });
}

}  // namespace pgcm::upgrade
