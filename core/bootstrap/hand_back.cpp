#include "bootstrap/hand_back.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bootstrap/debian_units.hpp"
#include "bootstrap/host_server.hpp"
#include "bootstrap/passfile.hpp"
#include "bootstrap/patroni.hpp"
#include "model/slot_names.hpp"
#include "node/pooler/files.hpp"
#include "node/rotation.hpp"
#include "node/workers.hpp"
#include "os/effective_user.hpp"
#include "os/lock.hpp"
#include "os/watch_unit.hpp"
#include "output/units.hpp"
#include "server/programs.hpp"
#include "server/steps.hpp"

namespace pgcm::bootstrap {
namespace {

// As the owner of its directory.
Result<void> edit_file(const std::string& path, const std::function<std::string(const std::string&)>& edit) {
    const auto text = [&] {
        const AsOwner owner{parent_of(path)};
        return read_file(path);
    }();
    if (!text) return fail(text.error());
    if (!*text || edit(**text) == **text) return {};
    return write_file(path, edit(**text));
}

class HandBack {
  public:
    HandBack(const config::Config& config, const HandBackRequest& request)
        : config_(config), request_(request), instance_(request.instance), report_{"hand-back", request.dry_run, {}} {}

    Result<OperationReport> run() {
        outcome_ = check().and_then([&] { return check_routes(); });
        if (outcome_ && request_.agree && !request_.dry_run) outcome_ = request_.agree(plan());

        // The primary would be fenced when its agent stops.
        if (may_fail_over())
            step("lease", "turn off the lease and failover for the cluster", [&] { return end_lease(); });
        step("agent", "stop and disable the service " + watch_unit(instance_), [&] { return stop_agent(); });
        step("slots", "drop the slots that only the agent has advanced", [&] { return drop_slots(); });
        step("logins", "remove pgcm from pg_hba.conf and " + passfile_of(server_), [&] { return remove_logins(); });
        if (server_.is_debian_cluster())
            step("units", "remove pgcm's drop-ins of systemd",
                 [&] { return remove_debian_drop_ins(server_, instance_); });
        if (goes_to_unit())
            step("boot", "let systemd run the server, and start it at boot",
                 [&] { return give_to_debian_unit(server_); });
        else if (!under_patroni_)
            step("boot", "leave the server without a service: enable one of your own, or it stays down after a boot",
                 [] { return Result<void>{}; });
        if (outcome_) report_losses();
        if (!outcome_) return fail(outcome_.error());
        return report_;
    }

  private:
    void step(std::string name, std::string what, const std::function<Result<void>()>& work) {
        if (outcome_)
            outcome_ = server::run_blocking_step(report_, request_.progress, std::move(name), std::move(what), work);
    }

    bool may_fail_over() const {
        return config_.policy.quorum != Quorum::any || config_.policy.mode != FailoverMode::manual;
    }
    bool goes_to_unit() const { return server_.is_debian_cluster() && !under_patroni_; }

    Result<void> check() {
        if (!has_unix_users() || !is_superuser())
            return fail(ErrorCode::usage, "root privileges are required to change system files and stop a service",
                        "run the command with sudo");
        if (exists(server::worker_marker_path(config_.state_dir)).value_or(false))
            return fail(ErrorCode::refused, "an upgrade or a restore is in progress", "pgcm operation");
        if (node::read_rotation(config_.state_dir).value_or(std::nullopt))
            return fail(ErrorCode::refused, "a rotation of the passwords is not complete",
                        "the primary's agent logs who still has the previous ones: journalctl -u pgcm-watch");

        auto found = find_server(config_.server.data_dir, config_.server.bin_dir);
        if (!found) return fail(found.error());
        server_ = std::move(*found);
        server_.passfile = config_.find(*config_.local)->conninfo.get("passfile").value_or("");
        // At the next boot, a former primary would start beside the present one.
        if (!server_.runs)
            return fail(ErrorCode::refused, "server " + server_.called() + " is not running",
                        "let the agent start or rejoin it first: pgcm status");
        return find_superuser(server_, caller_login_)
            .and_then([&] { return is_patroni_connected(server_); })
            .transform([&](bool is_connected) { under_patroni_ = is_connected; });
    }

    Result<void> check_routes() {
        const auto row = query_as_superuser(server_, "SELECT pg_is_in_recovery(), current_setting('archive_mode')");
        if (!row) return fail(row.error());
        const bool is_primary = row->single() == "f";
        losses_ = ending_routes();
        const bool ends_writes = is_primary && !losses_.empty();
        if (row->rows.at(0).at(1) != "off") losses_.push_back(ending_archive());
        if (!ends_writes || request_.force) return {};

        const auto detail = [](const Step& loss) { return loss.detail; };
        return fail(
            ErrorCode::refused, "clients would lose the primary: " + output::joined(losses_, detail, "; "),
            "point them at " + node::client_address(*config_.find(*config_.local)).host + " first, then add --force");
    }

    std::vector<Step> ending_routes() const {
        std::vector<Step> routes;
        const auto add = [&](std::string name, const std::string& route, const std::string& effect) {
            routes.push_back(
                server::step_of(std::move(name), "keep " + route, StepState::skipped, route + " " + effect));
        };
        if (const auto address = config_.local_virtual_ip(); !address.empty())
            add("virtual_ip", "the virtual IP address " + address, "expires when the primary's agent stops");
        // Patroni answers the same checks.
        const auto checkers = under_patroni_ ? HealthCheckers{} : request_.checkers;
        for (const auto& checker : checkers.value_or(HealthCheckers{}))
            add("load_balancer", "HAProxy or another load balancer at " + checker.address,
                "drops this server, because its health check ends");
        // An interrupted hand-back has removed both the lock and the login.
        if (!checkers && exists(request_.lock_file).value_or(true))
            add("load_balancer", "any load balancer", "drops this server; pgcm cannot log in to see if there is one");
        for (const auto& pooler : config_.poolers)
            add("pooler", "the PgBouncer " + pooler.name.str(),
                "returns to the host in its pgbouncer.ini at its next start, which may be a standby");
        return routes;
    }

    Step ending_archive() const {
        const auto own_files = query_as_superuser(
            server_, "SELECT strpos(current_setting('archive_command'), " + literal(config_.state_dir) + ") > 0");
        std::string detail =
            "archive_command stays, but pgcm no longer watches the archive, or takes and expires backups";
        if (own_files && own_files->single() == "t")
            detail += "; it needs " + config_.state_dir + ", which a purge of the package deletes";
        return server::step_of("archive", "keep the backups of the archive", StepState::skipped, detail);
    }

    void report_losses() {
        for (const auto& loss : losses_) {
            report_.steps.push_back(loss);
            if (request_.progress) request_.progress(loss);
        }
    }

    std::string plan() const {
        auto text = "pgcm will no longer manage server " + server_.called() + ", which keeps running.";
        if (may_fail_over()) text += "\nThe cluster will no longer fail over. Run this command on the other nodes too.";
        if (!server_.is_debian_cluster()) text += "\nEnable a service of your own to start it at boot.";
        for (const auto& loss : losses_) text += "\nWarning: " + loss.detail + ".";
        return text;
    }

    // In a process of its own, which becomes the agent's user.
    Result<void> end_lease() const {
        return run_program(program(
            {own_program(), "--config", config_.path, "config", "set", "failover.quorum=any", "failover.mode=manual"}));
    }

    Result<void> stop_agent() const {
        return run_program(program({"systemctl", "disable", "--now", watch_unit(instance_)}))
            .and_then(sync_enabled_units)
            .and_then([&]() -> Result<void> {
                const AsOwner owner{parent_of(request_.lock_file)};
                const auto lock = FileLock::take(request_.lock_file, "hand-back");
                if (!lock && lock.error().code == ErrorCode::busy)
                    return fail("the agent still runs: " + lock.error().what,
                                "stop and disable the service that runs it, then run this again");
                return remove_file(request_.lock_file);
            });
    }

    Result<void> drop_slots() const {
        std::vector<std::string> copies;
        for (const auto& slot : request_.slot_copies()) copies.push_back(literal(slot));
        for (const auto& node : config_.nodes)
            if (node.follows == config_.local->str())
                std::erase(copies, literal(slot_name(config_.server.slot, node.name)));

        const auto copy_names = fmt::format("ARRAY[{}]::name[]", fmt::join(copies, ", "));
        const auto sql = fmt::format(
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT "
            "active AND (slot_name = {} OR pg_is_in_recovery() AND slot_name = ANY ({}))",
            literal(archive_slot), copy_names);
        return query_as_superuser(server_, sql).and_then([&](const Table&) { return stop_awaiting(copy_names); });
    }

    // After a promotion, subscribers would wait for a dropped copy for ever. The next step reloads the server.
    Result<void> stop_awaiting(const std::string& copy_names) const {
        constexpr std::string_view sql = R"(
SELECT FROM regexp_split_to_table(current_setting('synchronized_standby_slots', true), ' *, *') awaited
 WHERE pg_is_in_recovery() AND awaited = ANY ({}) AND awaited NOT IN (SELECT slot_name FROM pg_replication_slots))";
        const auto dropped = query_as_superuser(server_, fmt::format(sql, copy_names));
        if (!dropped) return fail(dropped.error());
        if (dropped->rows.empty()) return {};
        return query_as_superuser(server_, "ALTER SYSTEM RESET synchronized_standby_slots").transform([](const Table&) {
        });
    }

    Result<void> remove_logins() const {
        const auto hba_file = query_as_superuser(server_, "SHOW hba_file");
        if (!hba_file) return fail(hba_file.error());
        const auto without_pgcm = [&](const std::string& text) {
            return node::without_role(text, "pgcm", node::addresses_of_nodes(config_));
        };
        return edit_file(hba_file->single().value_or(""), node::without_own_hba_entries)
            .and_then([&] { return edit_file(passfile_of(server_), without_pgcm); })
            .and_then([&] { return query_as_superuser(server_, "SELECT pg_reload_conf()"); })
            .transform([](const Table&) {});
    }

    const config::Config& config_;
    const HandBackRequest& request_;
    const std::string instance_;
    const Conninfo caller_login_ = node::clear_postgres_environment();
    HostServer server_;
    bool under_patroni_ = false;
    std::vector<Step> losses_;  // what ends with the agent
    OperationReport report_;
    Result<void> outcome_;
};

}  // namespace

Result<OperationReport> hand_back(const config::Config& config, const HandBackRequest& request) {
    return HandBack{config, request}.run();
}

}  // namespace pgcm::bootstrap
