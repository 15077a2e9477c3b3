#include "upgrade/host.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <thread>

#include "agent/local_node.hpp"
#include "agent/state_store.hpp"
#include "agent/workers.hpp"
#include "bootstrap/blocking.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/layout.hpp"

namespace pgcm::upgrade {
namespace {

// Runs an operation of the agent's on the server of that configuration.
template <class Operation>
auto on_server(const config::Config& config, Operation operation) {
    const SystemClock clock;
    postgres::Resolver resolver;
    agent::LocalNode node{config, clock, false, {}};
    return bootstrap::block_on(operation(node.site(resolver).server));
}

std::string debian_log_of(const Copy& copy) {
    const auto name = debian_name_of(copy);
    return name.empty() ? "" : fmt::format("/var/log/postgresql/postgresql-{}-{}.log", copy.version, name);
}

// A tablespace has a directory for each version, and the old copy's links also lead to those that pg_upgrade made.
Paths tablespace_directories(const std::string& data_dir, int version) {
    Paths found;
    for (const auto& link : server::tablespace_links(data_dir))
        for (const auto& name : names_in(link).value_or(Paths{}))
            if (server::is_tablespace_of_version(name, version)) found.push_back(resolved_path(link) + "/" + name);
    return found;
}

}  // namespace

std::string held_session(const NodeName& node) {
    const auto of_agent = agent_session(node);
    return "pgcm-holds" + of_agent.substr(of_agent.find('/'));
}

const Copy& UpgradeHost::current() const {
    return config_.server.data_dir == record_.new_copy.paths.data_dir ? record_.new_copy : record_.old_copy;
}

const Copy& UpgradeHost::unused() const {
    return &current() == &record_.new_copy ? record_.old_copy : record_.new_copy;
}

config::Config UpgradeHost::config_of(const Copy& copy) const {
    auto config = config_;
    copy.paths.apply_to(config.server);
    return config;
}

bool UpgradeHost::is_running(const Copy& copy) const {
    reap_ended();
    return !server_processes(ServedDirectory{real_place(copy.paths.data_dir)}).empty();
}

bool UpgradeHost::is_standby(const Copy& copy) const {
    return exists(copy.paths.data_dir + "/standby.signal").value_or(true);
}

Result<void> UpgradeHost::stop(const Copy& copy, server::StopMode mode) const {
    if (!is_running(copy)) return {};
    return on_server(config_of(copy),
                     [&](server::LocalServer& server) { return server.stop(mode, config_.command_timeout); });
}

Result<void> UpgradeHost::start(bool as_is) const {
    if (is_running(current())) return {};
    const auto pid =
        on_server(config_, [&](server::LocalServer& server) { return server.start(as_is, config_.command_timeout); });
    return pid.map([](int) {});
}

Result<void> UpgradeHost::select(const Copy& copy) {
    if (&copy == &current()) return {};
    auto done = stop(current(), server::StopMode::clean);
    if (done) done = forget_rejoin();
    for (const auto* name : {"/state.json", "/lease.json", "/server/server_log"})
        if (done && exists(config_.state_dir + name).value_or(true)) done = remove_file(config_.state_dir + name);
    if (done) done = config::store_upgraded_paths(config_, copy.paths);
    if (!done) return done;

    copy.paths.apply_to(config_.server);
    // The server logs there only if the file exists.
    if (const auto log = debian_log_of(copy); !log.empty() && !exists(log).value_or(true))
        (void)write_file(log, "", std::nullopt, 0640);
    return {};
}

Result<void> UpgradeHost::forget_rejoin() const {
    return on_server(config_, [](server::LocalServer& server) { return server.data().remove_operation(); });
}

Result<std::string> UpgradeHost::remove_unused_copy() const {
    if (has_one_copy()) return "it has one copy";
    // The file may have been edited to name a third directory, or the same one by another path.
    if (is_running(unused()))
        return fail(ErrorCode::refused, "a server runs in " + unused().paths.data_dir, "stop it, or correct pgcm.toml");
    return remove_files_of(unused()).map([this](const Paths& kept) {
        if (kept.empty()) return unused().paths.data_dir;
        return fmt::format("{}, except {}: in use or mounted, so do not delete that directory", unused().paths.data_dir,
                           fmt::join(kept, ", "));
    });
}

Result<void> UpgradeHost::remove(const Copy& copy) const {
    return remove_files_of(copy).map([](const Paths&) {});
}

Result<Paths> UpgradeHost::remove_files_of(const Copy& copy) const {
    const auto data_dir = resolved_path(copy.paths.data_dir);
    const auto& live = config_.server;
    if (data_dir == resolved_path(live.data_dir))
        return fail(ErrorCode::refused, "cannot remove " + copy.paths.data_dir + ": it is the data directory in use");
    if (auto stopped = stop(copy, server::StopMode::immediate); !stopped) return fail(stopped.error());

    auto in_use = server::places_in_use({live.data_dir, live.bin_dir, live.config_file, config_.state_dir + "/server"});
    in_use.push_back(config_.path);
    if (is_mount_point(data_dir)) in_use.push_back(data_dir + "/lost+found");
    std::ranges::copy(server::foreign_data_in(data_dir, copy.version), std::back_inserter(in_use));

    auto trees = tablespace_directories(data_dir, copy.version);
    std::ranges::copy(tablespace_directories(record_.old_copy.paths.data_dir, copy.version), std::back_inserter(trees));
    trees.push_back(data_dir);
    // Any other directory of the old version may hold files that are not PostgreSQL's.
    const bool is_ours = &copy == &record_.new_copy || !debian_name_of(copy).empty();
    if (is_ours && has_own_config_dir(copy)) trees.push_back(config_dir_of(copy));

    Paths all_kept;
    for (const auto& tree : trees) {
        const bool is_volume = tree == data_dir && is_mount_point(tree);
        auto kept = is_volume ? empty_directory(tree, in_use) : remove_unused(tree, in_use);
        if (!kept) return kept;
        std::ranges::copy_if(*kept, std::back_inserter(all_kept),
                             [](const std::string& path) { return base_name(path) != "lost+found"; });
    }
    return all_kept;
}

Result<void> UpgradeHost::hold_agent() {
    if (watch_lock_) return {};
    if (auto marked = write_file(agent::UpgradeMarkers{config_.state_dir}.holds_agent, ""); !marked) return marked;

    const SystemClock clock;
    for (const auto deadline = clock.now() + config_.command_timeout;; std::this_thread::sleep_for(10ms)) {
        auto lock = FileLock::take(config_.state_dir + "/watch.lock", "upgrade");
        if (lock) watch_lock_ = std::move(*lock);
        if (lock) return {};
        if (clock.now() >= deadline) return fail("could not hold the local agent: " + lock.error().what);
    }
}

Result<void> UpgradeHost::release_agent() {
    watch_lock_.reset();
    return remove_file(agent::UpgradeMarkers{config_.state_dir}.holds_agent);
}

Result<void> UpgradeHost::end_operation() {
    auto done = release_agent();
    const bool is_unchanged = &current() == &record_.old_copy && !record_.has_new_data;
    record_.has_ended = true;
    const bool is_over = is_unchanged || has_one_copy() || !exists(unused().paths.data_dir).value_or(true);
    if (done && is_unchanged) done = remove(record_.new_copy);
    if (done) done = write_request(config_.state_dir, std::nullopt);
    if (done) done = is_over ? remove_record(config_.state_dir) : save();
    return done.and_then([this] { return remove_file(agent::UpgradeMarkers{config_.state_dir}.running); });
}

Result<void> UpgradeHost::abandon(LocalRequest request) {
    const bool is_coordinator = record_.coordinator == config_.local;
    const bool is_complete = is_coordinator || record_.is_cloned;
    auto done = hold_agent();
    if (done && (request == LocalRequest::abandon_to_old || !is_complete)) done = select(record_.old_copy);
    if (done) done = stop(unused(), server::StopMode::immediate);
    if (done) done = start(is_standby(current()));
    return done.and_then([this] { return end_operation(); });
}

}  // namespace pgcm::upgrade
