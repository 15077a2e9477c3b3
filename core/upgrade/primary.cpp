#include "upgrade/primary.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "config/members.hpp"
#include "node/local_node.hpp"
#include "node/sql.hpp"
#include "operation/held_primary.hpp"
#include "postgres/protocol.hpp"
#include "postgres/role_settings.hpp"
#include "upgrade/survey.hpp"

namespace pgcm::upgrade {

HeldPrimary::HeldPrimary(UpgradeHost& host, operation::BlockingCluster& cluster)
    : host_(host), cluster_(cluster), serving_(host.config(), postgres::serving_session) {}

std::string HeldPrimary::unheld_nodes() const {
    std::string names;
    for (const auto& node : host_.config().nodes)
        if (node.name != local().node && !has_session(local(), held_session(node.name)))
            names += (names.empty() ? "" : ", ") + node.name.str();
    return names;
}

// An operator who gave this host up has let the other agents elect a primary.
Result<void> HeldPrimary::check_nobody_left() {
    for (const auto* other : cluster_.probe().servers())
        if (other != &local() && (accepts_as(Role::primary, *other) || has_session(*other, agent_session(other->node))))
            return fail(ErrorCode::refused, other->node.str() + " has left the upgrade, so this server stays down",
                        "on this host: pgcm upgrade --abandon");
    return {};
}

Result<void> HeldPrimary::run_server(bool as_is) {
    if (!host_.is_running(host_.current()))
        if (auto started = check_nobody_left().and_then([&] { return host_.start(as_is); }); !started) return started;

    const auto has_answered = [this](const View&) {
        return local().reach == Reach::accepting || !host_.is_running(host_.current());
    };
    cluster_.wait_until(host_.config().policy.primary_start_timeout, has_answered);
    if (local().reach == Reach::accepting) return {};
    return fail(fmt::format("PostgreSQL {} does not accept connections: {}", host_.current().version, local().message),
                "see the server log");
}

Result<void> HeldPrimary::shut_down_cleanly() {
    const auto& copy = host_.current();
    const auto control_data = [&] { return server::read_control_data(copy.paths.bin_dir, copy.paths.data_dir); };
    auto done = host_.stop(copy, server::StopMode::clean).and_then([this] { return host_.enable_old_copy(); });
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
    cluster_.wait_until(host_.config().policy.follow_check_after, [this](const View& view) {
        return std::ranges::all_of(view.nodes, [&](const Observation& node) {
            return &node == &local() || streams(node, local(), host_.config().policy);
        });
    });
    done = host_.stop(copy, server::StopMode::clean);
    if (!done || cluster_.wait_until(2s, have_all_wal)) return done;
    if (behind.empty()) return fail(local().node.str() + " did not shut down cleanly", "see its server log");
    return fail(fmt::format("the last WAL has not reached {}, which a rollback would need", fmt::join(behind, ", ")),
                "retry when `pgcm status` shows all standbys streaming");
}

Result<void> HeldPrimary::promote() {
    node::LocalNode node{host_.config(), cluster_.clock(), false, {}};
    auto site = node.site(cluster_.resolver());
    const auto promoted =
        cluster_.run(server::promote(site, {node.peer_slots(true), {}, node::promotion_id(), host_.record().term}));
    cluster_.probe();
    return promoted.map([](const OperationReport&) {});
}

Result<void> HeldPrimary::adapt_catalog(const Copy& copy) {
    const auto& config = host_.config();
    // Newer versions need more grants.
    if (&copy == &host_.record().new_copy) {
        const auto variable = config.dbname == "pgcm" ? "" : "\\set dbname " + node::literal(config.dbname) + "\n";
        auto granted = running_server(copy).and_then([&](const node::HostServer& server) {
            return node::run_psql_script(server, variable + std::string{node::roles_sql});
        });
        if (!granted) return granted;
    }

    // pg_upgrade begins at timeline 1, and the old copy lacks the changes of the membership since the upgrade.
    std::string sql = "SELECT 1";
    if (const auto& mark = local().mark; mark && local().timeline && mark->timeline != *local().timeline) {
        const PromotionMark fresh{node::promotion_id(), *local().timeline, host_.record().term};
        sql += ";" + postgres::keep_setting(postgres::mark_setting,
                                            postgres::mark_text(fresh, local().written.value_or(Lsn{})));
    }
    if (const auto members = config::kept_members(config.state_dir, config.cluster);
        members && members->edition > local().members)
        sql += ";" + postgres::keep_setting(postgres::members_setting, config::setting_text(*members));
    return cluster_.query(local().node, sql).map([](const postgres::Table&) {});
}

Result<void> HeldPrimary::start_new_copy() {
    const auto& record = host_.record();
    auto done = record.is_old_copy_spent ? host_.spend_old_copy() : Result<void>{};
    if (done) done = host_.start(true);
    if (done || host_.is_running(record.new_copy)) return done;

    const auto after = server::read_control_data(record.new_copy.paths.bin_dir, record.new_copy.paths.data_dir);
    const bool is_untouched = after && after->shut_down() && after->checkpoint == first_checkpoint_;
    if (is_untouched) (void)host_.reclaim_old_copy();
    return done;
}

Result<void> HeldPrimary::restore_old_copy() {
    const auto& record = host_.record();
    auto done = check_nobody_left().and_then([&] { return host_.select(record.old_copy); });
    if (!done) return done;

    // The session ends when the keeper stops its new copy, which may still be incomplete.
    operation::BlockingCluster request{host_.config(), postgres::old_copy_session};
    const auto is_answered = [&](const View& view) {
        const auto* keeper = view.find(record.keeper);
        if (keeper == nullptr || keeper->server_version.value_or(0) / 10000 == record.old_copy.version) return true;
        (void)request.query(record.keeper, "SELECT 1");
        return false;
    };
    cluster_.wait_until(host_.config().command_timeout, is_answered);
    return host_.restore_from_keeper();
}

Result<void> HeldPrimary::select(const Copy& copy) {
    const auto& record = host_.record();
    const auto& policy = host_.config().policy;
    const bool is_first_start = &copy == &record.new_copy && !record.has_new_data;

    auto done = is_first_start ? check_nobody_left() : Result<void>{};
    // The agent would do the same after sync.degrade_after.
    if (done && is_first_start && !policy.sync_strict && policy.sync_mode != SyncMode::off)
        done = server::set_parameters(copy.paths.data_dir, {{"synchronous_standby_names", ""}});
    if (done) done = host_.select(copy);
    if (done) done = host_.stop(host_.unused(), server::StopMode::immediate);
    if (!done || !is_first_start) return done;

    return server::read_control_data(copy.paths.bin_dir, copy.paths.data_dir).map([this](const auto& control) {
        first_checkpoint_ = control.checkpoint;
    });
}

Result<void> HeldPrimary::make_primary(const Copy& copy) {
    const auto& record = host_.record();
    auto done = Result<void>{};
    if (record.is_old_copy_spent) done = &copy == &record.new_copy ? host_.spend_old_copy() : restore_old_copy();
    if (done) done = run_server(!host_.is_standby(copy));
    if (done && local().role == Role::standby) done = promote();
    return done.and_then([&] { return adapt_catalog(copy); });
}

Result<void> HeldPrimary::keep_serving() {
    if (!host_.is_running(host_.current()))
        if (auto running = run_server(true); !running) return running;
    return serving_.query(*host_.config().local, "SELECT 1").map([](const postgres::Table&) {});
}

Result<void> HeldPrimary::write_first_lease() {
    const auto& config = host_.config();
    if (config.policy.quorum != Quorum::majority) return {};
    if (!cluster_.wait_until(2s, [this](const View&) { return unheld_nodes().empty(); })) return {};

    return operation::write_first_lease(config, cluster_.view(), host_.record().term);
}

}  // namespace pgcm::upgrade
