#include "agent/host_checks.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>

#include "agent/hba_restorer.hpp"
#include "config/load.hpp"
#include "config/members.hpp"
#include "os/files.hpp"
#include "os/server_processes.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/data_directory.hpp"
#include "server/data_directory/structure.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/operation_files.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds host_check_period = 3s;

// Empty: none runs.
std::string program_of_postmaster(const std::string& data_dir) {
    int postmaster = 0;
    std::istringstream{node::read_file(data_dir + "/postmaster.pid").value_or("")} >> postmaster;
    return program_of(postmaster);
}

// The old copy is the way back, and nobody is paged for keeping it a day.
std::optional<Severity> severity_of_kept_copy(const std::string& marker) {
    std::error_code missing;
    const auto changed = std::filesystem::last_write_time(marker, missing);
    if (missing) return std::nullopt;
    return std::filesystem::file_time_type::clock::now() - changed > 24h ? Severity::warning : Severity::notice;
}

Alerts check_host(const std::optional<NodeName>& node, const std::string& data_dir, const std::string& state_dir) {
    Alerts alerts;
    if (const auto severity = severity_of_kept_copy(server::upgrade_record_path(state_dir)))
        alerts.push_back({AlertCode::upgrade_unfinished, *severity, node, {}});
    if (const auto severity = severity_of_kept_copy(node::restore_kept_marker(state_dir)))
        alerts.push_back({AlertCode::restore_unfinished, *severity, node, {}});
    if (severity_of_kept_copy(hba_restored_marker(state_dir)) == Severity::notice)
        alerts.push_back({AlertCode::hba_restored, Severity::notice, node, {}});
    const server::ServerFiles files{data_dir, "", "", ""};
    if (const auto names = server::side_copy_names(files, server::suspect_copy); names && !names->empty()) {
        const auto suspect = server::side_copy_path(files, names->front());
        if (const auto severity = severity_of_kept_copy(suspect))
            alerts.push_back({AlertCode::old_data_kept, *severity, node, {{"message", suspect}}});
    }

    // The state is written rarely, but always for a failover.
    if (const auto why = refusal(state_dir, to_write | to_run))
        alerts.push_back({AlertCode::state_unwritable, Severity::warning, node, {{"message", why.message()}}});

    const auto program = program_of_postmaster(data_dir);
    if (const auto damage = program.empty() ? "" : server::structural_damage(data_dir); !damage.empty())
        alerts.push_back({AlertCode::start_would_fail, Severity::warning, node, {{"message", damage}}});
    // New backends of such a server load the libraries of another release, and may fail to.
    if (program.ends_with("/postgres (deleted)"))
        alerts.push_back({AlertCode::binary_replaced, Severity::warning, node, {}});

    // Each line is "unarchived PATH" or "diverged PATH".
    std::istringstream saved{node::read_file(state_dir + "/saved-wal").value_or("")};
    for (std::string kind, path; saved >> kind >> std::ws && std::getline(saved, path);) {
        const auto code = kind == "unarchived" ? AlertCode::wal_unarchived : AlertCode::wal_diverged;
        if (exists(path).value_or(true)) alerts.push_back({code, Severity::warning, node, {{"path", path}}});
    }
    return alerts;
}

}  // namespace

// The next agent would not start. The file is parsed only when it has changed.
HostChecks::CheckedFile HostChecks::check_file(const std::string& path, const CheckedFile& before) {
    const auto text = node::read_file(path);
    if (!text || *text == before.text) return before;  // an agent may have given up the right to read it

    const auto loaded = config::load(path);
    return {*text, loaded ? "" : loaded.error().what};
}

bool HostChecks::is_backup_worker_due(bool is_primary, WallTime now) const {
    const auto& status = backup_.status;
    if (!status) return backup_.are_read;
    // The clock may have been set back.
    const bool is_time = now >= status->next_run || status->next_run > now + 1h;
    return is_time || backup_.has_request || status->was_primary != is_primary;
}

void HostChecks::sync_after_fsync_off(const Observation& local, BootTime now) {
    if (std::ranges::contains(local.weak_durability, "fsync", &WeakDurability::setting)) {
        fsync_seen_off_at_ = now;
        return;
    }
    if (!fsync_seen_off_at_ || local.reach != Reach::accepting || running_ || now < sync_due_) return;

    sync_due_ = now + host_check_period;
    running_ = thread_.submit(
        [this, data_dir = config_.server.data_dir, seen_off_at = fsync_seen_off_at_, post = poster_.post()] {
            const bool is_synced = server::sync_data_directory(data_dir).has_value();
            post([this, is_synced, seen_off_at] {
                if (is_synced && fsync_seen_off_at_ == seen_off_at) fsync_seen_off_at_.reset();
                running_ = false;
            });
        });
}

void HostChecks::refresh(BootTime now) {
    if (running_ || now < due_) return;
    due_ = now + host_check_period;
    running_ = thread_.submit([this, node = config_.local, data_dir = config_.server.data_dir,
                               state_dir = config_.state_dir, path = config_.path, cluster = config_.cluster,
                               edition = config_.policy.members, before = file_, post = poster_.post()] {
        const BackupFiles backup{true, exists(node::backup_request_path(state_dir)).value_or(false),
                                 node::load_backup_status(state_dir)};
        auto alerts = check_host(node, data_dir, state_dir);
        // No later backup of a standby would clear the error of its last one.
        if (const auto& status = backup.status;
            status && (!status->error.empty() || (status->was_primary && !status->backup_error.empty())))
            alerts.push_back({AlertCode::backup_failed,
                              Severity::warning,
                              node,
                              {{"message", status->error.empty() ? status->backup_error : status->error}}});

        const bool has_lost_members =
            config::kept_members(state_dir, cluster).value_or(config::Membership{}).edition < edition;
        post([this, alerts, backup, has_lost_members, file = check_file(path, before)] {
            has_lost_members_ = has_lost_members;
            alerts_ = alerts;
            file_ = file;
            backup_ = backup;
            running_ = false;
        });
    });
}

}  // namespace pgcm::agent
