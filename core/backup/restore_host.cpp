#include "backup/restore_host.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "backup/backup_worker.hpp"
#include "config/load.hpp"
#include "node/backup_status.hpp"
#include "node/blocking_server.hpp"
#include "node/recovery.hpp"
#include "node/state_store.hpp"
#include "node/workers.hpp"
#include "os/blocking.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/used_places.hpp"

namespace pgcm::backup {
namespace {

Result<void> update_kept_marker(const config::Config& config) {
    const auto marker = node::restore_kept_marker(config.state_dir);
    return kept_copies(config).and_then([&](const std::vector<std::string>& names) -> Result<void> {
        if (names.empty()) return remove_file(marker);
        return exists(marker).value_or(false) ? Result<void>{} : write_file(marker, "");
    });
}

}  // namespace

SideCopy side_copy_of(const config::Config& config, const std::string& name) {
    return {node::server_files(config), name, config.state_dir + "/restore"};
}

Result<std::vector<std::string>> kept_copies(const config::Config& config) {
    return server::side_copy_names(node::server_files(config), std::string{server::kept_copy_prefix});
}

Result<std::string> remove_kept_copies(const config::Config& config) {
    const auto names = kept_copies(config);
    if (!names) return fail(names.error());

    std::vector<std::string> removed, left;
    for (const auto& name : *names) {
        const auto copy = side_copy_of(config, name);
        // A location that the operator has chosen may be shared with another server, so nothing is removed there.
        std::vector<std::string> tablespaces;
        for (const auto& link : server::tablespace_links(copy.path()))
            for (const auto& folder : names_in(link).value_or(Paths{}))
                if (folder.starts_with("PG_")) tablespaces.push_back(resolved_path(link) + "/" + folder);

        if (const auto done = copy.remove(); !done) return fail(done.error());
        removed.push_back(copy.path());
        std::ranges::copy_if(tablespaces, std::back_inserter(left),
                             [](const auto& path) { return exists(path).value_or(false); });
    }

    return update_kept_marker(config).map([&] {
        if (removed.empty()) return std::string{"it has none"};
        return fmt::format("{}{}{}", fmt::join(removed, ", "),
                           left.empty() ? "" : "; pgcm no longer uses, but does not delete: ", fmt::join(left, ", "));
    });
}

std::string stopped_session(const NodeName& node) {
    const auto of_agent = agent_session(node);
    return "pgcm-stops" + of_agent.substr(of_agent.find('/'));
}

bool RestoreHost::is_running() const {
    reap_ended();
    return !server::refuse_if_running(node::server_files(config_));
}

Result<void> RestoreHost::stop() const {
    if (!is_running()) return {};
    return node::on_server(config_, [this](server::LocalServer& server) {
        return server.stop(server::StopMode::clean, config_.command_timeout);
    });
}

Result<void> RestoreHost::start(bool as_is) const {
    if (is_running()) return {};
    return node::on_server(config_,
                           [&](server::LocalServer& server) { return server.start(as_is, config_.command_timeout); })
        .map([](int) {});
}

bool RestoreHost::is_agent_held() const {
    return node::is_held(config_.state_dir, node::HoldReason::upgrade);
}

Result<void> RestoreHost::hold_agent() {
    return block_on(hold_.begin("restore", config_.command_timeout));
}

Result<void> RestoreHost::swap() const {
    auto done = server::swap_side_copies(node::server_files(config_), record_.incoming, record_.outgoing);
    if (done)
        done = node::on_server(config_, [](server::LocalServer& server) { return server.data().remove_operation(); });
    return done.and_then([this] { return update_kept_marker(config_); });
}

// A copy that was swapped in may have commits, and is kept like the others.
Result<void> RestoreHost::swap_back() const {
    const auto files = node::server_files(config_);
    const auto given_up = record_.outgoing + "-abandoned";
    const bool is_going_back = side_copy_of(config_, given_up).exists();
    const bool has_begun =
        side_copy_of(config_, record_.outgoing).exists() || (!incoming().exists() && record_.timeline.value > 0);
    if (!has_begun && !is_going_back) return {};

    auto done = is_going_back ? Result<void>{} : swap();
    if (done) done = server::swap_side_copies(files, record_.outgoing, given_up);
    return done.and_then([this] { return update_kept_marker(config_); });
}

Result<void> RestoreHost::adopt_membership(const std::string& members) {
    const auto parsed = config::read_setting(members);
    if (!parsed) return fail("could not parse the membership of the restored cluster");

    auto done = node::forget_lease_file(config_.state_dir);
    if (done) done = remove_file(node::archive_position_path(config_.state_dir));
    if (done) done = node::store_recovery(config_, *parsed, State{});
    return done.and_then([this] { return config::load(config_.path); }).map([this](const config::Config& loaded) {
        config_ = loaded;
    });
}

Result<void> RestoreHost::discard() const {
    return side_copy_of(config_, restored_copy_name).remove();
}

Result<void> RestoreHost::end() {
    auto done = release_agent();
    if (done) done = remove_file(abandon_request_path(config_.state_dir));
    // The log of a failed recovery stays until the next restore.
    if (done) done = remove_file(config_.state_dir + "/restore.sql");
    if (done) done = wake_backup_worker(config_.state_dir);
    if (done) done = remove_restore_record(config_.state_dir);
    return done.and_then([this] { return remove_file(node::upgrade_marker(config_.state_dir)); });
}

bool RestoreHost::is_asked_to_abandon() const {
    return exists(abandon_request_path(config_.state_dir)).value_or(false);
}

Result<void> RestoreHost::abandon() {
    if (!is_agent_held()) return discard().and_then([this] { return end(); });

    // Rule 6. The other hosts may have gone on with the old data, which the coordinator's new term would overrule.
    const bool is_coordinator = record_.coordinator == config_.local;
    const bool keeps_new_data = !is_coordinator && record_.phase >= Phase::swapping;
    auto done = hold_agent();
    if (done && is_coordinator) done = stop().and_then([this] { return swap_back(); });
    if (done && keeps_new_data && (incoming().exists() || side_copy_of(config_, record_.outgoing).exists()))
        done = swap();
    if (done && keeps_new_data) done = adopt_membership(record_.members);
    if (done) done = start(exists(config_.server.data_dir + "/standby.signal").value_or(false));
    return done.and_then([this] { return discard(); }).and_then([this] { return end(); });
}

Result<void> work_on_restore(const config::Config& config) {
    const auto lock = FileLock::take(config.state_dir + "/upgrade.lock", "restore");
    if (!lock) return {};
    auto record = load_restore_record(config.state_dir);
    if (!record) return fail(record.error());
    if (!*record) return {};

    RestoreHost host{config, std::move(**record)};
    return host.record().coordinator == config.local ? coordinate_restore(host) : participate_in_restore(host);
}

}  // namespace pgcm::backup
