#include "backup/restore_host.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "backup/backup_worker.hpp"
#include "config/load.hpp"
#include "model/assert.hpp"
#include "node/backup_status.hpp"
#include "node/local_node.hpp"
#include "node/recovery.hpp"
#include "node/state_store.hpp"
#include "postgres/conninfo.hpp"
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

std::string finished_path(const config::Config& config) {
    return config.state_dir + "/restore.finished";
}

Result<void> record_as_finished(const config::Config& config, const std::vector<std::string>& names) {
    return finished_copies(config).and_then([&](const std::vector<std::string>& earlier) {
        std::set all(earlier.begin(), earlier.end());
        all.insert(names.begin(), names.end());
        return write_file(finished_path(config), fmt::format("{}", fmt::join(all, "\n")));
    });
}

}  // namespace

SideCopy side_copy_of(const config::Config& config, const std::string& name) {
    return {node::server_files(config), name, config.state_dir + "/restore"};
}

Result<std::vector<std::string>> kept_copies(const config::Config& config) {
    return server::kept_copy_names(node::server_files(config));
}

Result<std::vector<std::string>> finished_copies(const config::Config& config) {
    return read_file(finished_path(config)).transform([](const std::optional<std::string>& text) {
        return postgres::split(text.value_or(""), '\n');
    });
}

Result<std::string> remove_kept_copies(const config::Config& config) {
    const auto names = kept_copies(config);
    if (!names) return fail(names.error());
    if (const auto recorded = record_as_finished(config, *names); !recorded) return fail(recorded.error());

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

    return update_kept_marker(config).transform([&] {
        if (removed.empty()) return std::string{"it has none"};
        return fmt::format("{}{}{}", fmt::join(removed, ", "),
                           left.empty() ? "" : "; pgcm no longer uses, but does not delete: ", fmt::join(left, ", "));
    });
}

Result<void> RestoreHost::swap() const {
    PGCM_ASSERT(record_.coordinator == config_.local || record_.has_begun_swap());
    return server::swap_side_copies(node::server_files(config_), record_.incoming, record_.outgoing)
        .and_then([this] { return forget_rejoin(); })
        .and_then([this] { return update_kept_marker(config_); });
}

// A copy that was swapped in may have commits, and is kept like the others.
Result<void> RestoreHost::swap_back() const {
    const auto files = node::server_files(config_);
    const auto given_up = record_.outgoing + std::string{server::abandoned_suffix};
    const bool is_going_back = side_copy_of(config_, given_up).exists();
    const bool has_begun = outgoing().exists() || (!incoming().exists() && record_.timeline.value > 0);
    if (!has_begun && !is_going_back) return {};

    auto done = is_going_back ? Result<void>{} : swap();
    if (done) done = server::swap_side_copies(files, record_.outgoing, given_up);
    return done.and_then([this] { return update_kept_marker(config_); });
}

Result<void> RestoreHost::adopt_membership() {
    const auto parsed = config::read_setting(record_.members);
    if (!parsed) return fail("could not parse the membership of the restored cluster");

    auto done = node::forget_lease_file(config_.state_dir);
    if (done) done = remove_file(node::archive_position_path(config_.state_dir));
    if (done) done = node::store_recovery(config_, *parsed, State{});
    return done.and_then([this] { return config::load(config_.path); }).transform([this](const config::Config& loaded) {
        config_ = loaded;
    });
}

Result<void> RestoreHost::discard() const {
    return side_copy_of(config_, restored_copy_name).remove();
}

// The log of a failed recovery stays until the next restore.
Result<void> RestoreHost::close_record() {
    return remove_file(config_.state_dir + "/restore.sql")
        .and_then([this] { return wake_backup_worker(config_.state_dir); })
        .and_then([this] { return remove_file(server::restore_record_path(config_.state_dir)); });
}

Result<void> RestoreHost::abandon() {
    if (!is_agent_held()) return discard().and_then([this] { return end(); });

    // The other hosts may have gone on with the old data, which the coordinator's new term would overrule.
    const bool is_coordinator = record_.coordinator == config_.local;
    const bool keeps_new_data = !is_coordinator && record_.has_begun_swap();
    auto done = hold_agent();
    if (done && is_coordinator) done = stop().and_then([this] { return swap_back(); });
    if (done && keeps_new_data && has_copy()) done = swap();
    if (done && keeps_new_data) done = adopt_membership();
    if (done) done = start(is_standby());
    return done.and_then([this] { return discard(); }).and_then([this] { return end(); });
}

Result<void> work_on_restore(const config::Config& config) {
    auto record = load_restore_record(config.state_dir);
    if (!record) return fail(record.error());
    if (!*record) return {};

    RestoreHost host{config, **record};
    return host.record().coordinator == config.local ? coordinate_restore(host) : participate_in_restore(host);
}

}  // namespace pgcm::backup
