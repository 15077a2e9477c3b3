#include "commands/routes/follower.hpp"

#include "commands/monitoring_host.hpp"
#include "commands/routes/host_key.hpp"
#include "commands/routes/proxy_files.hpp"
#include "config/load.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "model/agent_status.hpp"
#include "model/login.hpp"
#include "node/log.hpp"
#include "node/rotation.hpp"
#include "os/files.hpp"
#include "os/service_manager.hpp"

namespace pgcm::commands {
namespace {

constexpr milliseconds route_poll_interval = 1s;
// After a failure, and for what the site has changed in the files.
constexpr milliseconds route_refresh_interval = 5s;

class RouteFollower {
  public:
    RouteFollower(const config::Config& config, RouteFiles files, int verbosity)
        : path_(config.path),
          files_(std::move(files)),
          log_(config.log_format, verbosity, clock_),
          cluster_(std::in_place, config) {}

    void poll() {
        report(path_, reload_if_outdated());
        cluster_->probe();
        report("the password", is_on_node() ? follow_local_rotation() : follow_rotation());
        if (clock_.now() >= files_due_at_ && knows_members()) update_files();
        cluster_->sleep(route_poll_interval);
    }

  private:
    const config::Config& config() const { return cluster_->config(); }
    // Its agent stores the membership and the passwords.
    bool is_on_node() const { return config::kept_members(config().state_dir, config().cluster).has_value(); }

    bool has_newer_membership() const {
        return failover::recovery_after(config().policy.members, cluster_->view()) != nullptr ||
               failover::newest_list(cluster_->view(), config().policy) != nullptr;
    }

    // A former member, or a standby that is behind, could take a node out of the files.
    bool knows_members() const {
        const auto primary = cluster_->primary();
        return primary && cluster_->view().find(*primary)->members == config().policy.members;
    }

    // Never changes a file.
    Result<bool> reload_if_outdated() {
        const auto text = read_file(path_).value_or(std::nullopt);
        if (text == loaded_text_ && !has_newer_membership()) return false;

        const auto written = config::load(path_);
        if (!written) return fail(written.error());
        auto current = probe_current_cluster(*written, clock_, false).config;
        // A witness that was added later has the cluster's password, unless the site has entered another one.
        for (auto& witness : current.witnesses)
            if (witness.conninfo.get("user") == current.nodes.front().conninfo.get("user"))
                witness.conninfo.set_default("password", current.nodes.front().conninfo.get("password").value_or(""));

        cluster_.emplace(std::move(current));
        loaded_text_ = text;
        files_due_at_ = {};
        return false;
    }

    void update_files() {
        std::map<std::string, std::vector<std::string>> resolved;
        const auto resolve = [&](const std::string& host) {
            if (!resolved.contains(host))
                resolved[host] =
                    cluster_->run(cluster_->resolver().resolve_all(host, 2s)).value_or(std::vector<std::string>{});
            return resolved.at(host);
        };

        report(files_.haproxy, update_haproxy(files_.haproxy, config(), resolve));
        report(files_.pgbouncer, update_pgbouncer(files_.pgbouncer, config(), cluster_->primary().value()));
        const bool is_as_loaded = read_file(path_).value_or(std::nullopt) == loaded_text_;
        if (is_as_loaded && !config().local && !is_on_node())
            report("the members in " + path_, update_own_file(config()));
        files_due_at_ = clock_.now() + route_refresh_interval;
    }

    Result<bool> follow_local_rotation() const {
        if (!config().local || !node::read_rotation(config().state_dir).value_or(std::nullopt)) return false;
        const auto secrets = node::SecretFiles{config()}.read();
        if (!secrets) return fail(secrets.error());
        if (!secrets->rotation) return false;

        const auto& [previous, next] = *secrets->rotation;
        const auto& other = secrets->present.passwords == next.passwords ? previous : next;
        return update_auth_file(files_.pgbouncer, other.own_password(), secrets->present.own_password());
    }

    config::Config with_password(const std::string& former, const std::string& password) const {
        auto changed = config();
        const auto replace = [&](config::Conninfo& conninfo) {
            if (conninfo.get("password") == former) conninfo.set("password", password);
        };
        for (auto& node : changed.nodes) replace(node.conninfo);
        for (auto& witness : changed.witnesses) replace(witness.conninfo);
        return changed;
    }

    // The own file comes last: while it has the former password, all of this is repeated.
    Result<bool> follow_rotation() {
        const auto& view = cluster_->view();
        const auto former = config().nodes.front().conninfo.get("password");
        const bool may_have_changed = unfinished_rotation(view) || std::ranges::any_of(view.nodes, rejects_login);
        if (!former || !may_have_changed || clock_.now() < password_due_at_) return false;
        password_due_at_ = clock_.now() + route_refresh_interval;

        const auto passwords =
            read_host_key(path_).and_then([&](const HostKey& key) { return fetch_passwords(*cluster_, key); });
        if (!passwords) return fail(passwords.error());
        for (const auto& password : *passwords) {
            if (password == *former) continue;
            operation::BlockingCluster trial{with_password(*former, password)};
            const auto& seen = trial.probe();
            // The primary may be a node that has joined while this host was down.
            const bool works =
                trial.primary() ||
                (!cluster_->primary() && std::ranges::contains(seen.nodes, Reach::accepting, &Observation::reach));
            if (works)
                return update_auth_file(files_.pgbouncer, *former, password).and_then([&](bool) {
                    return update_own_file(trial.config());
                });
        }
        return false;
    }

    // The log itself thins out a warning that keeps recurring.
    void report(const std::string& subject, const Result<bool>& changed) {
        if (changed && *changed) log_.say(node::Level::info, "routes", "updated " + subject);
        if (!changed)
            log_.say(node::Level::warning, "routes", "could not update " + subject + ": " + changed.error().what,
                     {{"hint", changed.error().hint}});
    }

    const std::string path_;
    const RouteFiles files_;
    SystemClock clock_;
    node::Log log_;
    std::optional<operation::BlockingCluster> cluster_;
    std::optional<std::string> loaded_text_;
    BootTime files_due_at_{}, password_due_at_{};
};

}  // namespace

void follow_routes(const config::Config& config, const RouteFiles& files, int verbosity) {
    RouteFollower follower{config, files, verbosity};
    follower.poll();
    tell_ready();
    for (;;) {
        follower.poll();
        tell_alive();
    }
}

}  // namespace pgcm::commands
