#include "upgrade/host.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/assert.hpp"
#include "node/blocking_server.hpp"
#include "node/state_store.hpp"
#include "os/tree.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/access.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/clean_stop.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/participant.hpp"

namespace pgcm::upgrade {
namespace {

namespace asio = boost::asio;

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

// pg_upgrade --link gives the first to the control file. The second is pgcm's, and holds even if the record is lost.
constexpr std::string_view disabled_suffix = ".old", spent_suffix = ".spent";

// Does nothing unless the control file has the suffix `from`.
Result<void> rename_control_file(const Copy& copy, std::string_view from, std::string_view to) {
    const auto path = [&](std::string_view suffix) { return control_file_of(copy) + std::string{suffix}; };
    if (!exists(path(from)).value_or(true) || exists(path(to)).value_or(false)) return {};
    return rename_durably(path(from), path(to));
}

// Empty if pg_wal is not a symbolic link that leaves the data directory.
std::string outside_wal_of(const Copy& copy) {
    const auto wal = resolved_path(copy.paths.data_dir + "/pg_wal");
    return is_within(wal, resolved_path(copy.paths.data_dir)) ? copy.wal_dir : wal;
}

// A mount point stays, and so does a directory that only root may remove.
Result<Paths> remove_or_empty(const std::string& directory, const Paths& in_use) {
    if (!exists(directory).value_or(true)) return Paths{};
    const bool must_stay = is_mount_point(directory) || refusal(parent_of(directory), to_write);
    auto kept = must_stay ? empty_directory(directory, in_use) : remove_unused(directory, in_use);
    if (!kept) return kept;
    return sync_directory(existing_parent(directory)).transform([&] { return *kept; });
}

// On the file systems of that copy's data directory and tablespaces.
bool has_space_for_second(const Copy& copy) {
    auto places = tablespace_directories(copy.paths.data_dir, copy.version);
    places.push_back(copy.paths.data_dir);

    std::map<std::uint64_t, std::uint64_t> needed;
    for (const auto& place : places) {
        auto& bytes = needed[file_system_of(place)];
        const auto count = [&](const TreeEntry& entry) -> Result<void> {
            bytes += entry.facts.size + entry.facts.size / 10;
            return {};
        };
        if (!walk_tree(resolved_path(place), {.visit = count})) return true;  // a doubt is no reason to delete
    }
    return std::ranges::all_of(
        places, [&](const std::string& place) { return free_bytes_at(place) >= needed[file_system_of(place)]; });
}

// Of a held agent.
Result<void> amend_state(const std::string& state_dir, const Abandonment& plan) {
    auto state = node::load_state(state_dir, boot_id()).state;
    plan.apply_to(state);
    return node::store_state(state_dir, node::state_document(state, boot_id()));
}

asio::awaitable<Result<OperationReport>> clone_from(const config::Config& config, NodeName source, bool is_standby) {
    const SystemClock clock;
    postgres::Resolver resolver;
    node::LocalNode node{config, clock, false, {}};
    auto site = node.site(resolver);
    server::RejoinRequest request{source,
                                  config.reach(*config.find(source)),
                                  is_standby ? "" : node.own_slot(),
                                  server::Method::basebackup,
                                  {},
                                  "rollback of an upgrade"};
    request.accepts_standby = is_standby;
    co_return co_await server::rejoin(site, std::move(request));
}

}  // namespace

const Copy& UpgradeHost::current() const {
    return config_.server.data_dir == record_.new_copy.paths.data_dir ? record_.new_copy : record_.old_copy;
}

const Copy& UpgradeHost::unused() const {
    return &current() == &record_.new_copy ? record_.old_copy : record_.new_copy;
}

Result<void> UpgradeHost::kill(const Copy& copy) const {
    auto config = config_;
    copy.paths.apply_to(config.server);
    return stop_server(config, server::StopMode::immediate);
}

Result<void> UpgradeHost::stop() {
    if (!is_running()) return {};

    const SystemClock clock;
    operation::PlannedStep step{operation::PlannedStepKind::stop,
                                "disconnect the WAL consumers that had not confirmed all WAL"};
    step.begin(clock.wall());
    const auto stalled = stop_despite_consumers(config_, current());
    if (!stalled) return fail(stalled.error());
    step.end(stalled, clock.wall());
    if (!stalled->empty()) cluster_.record_in_history(record_.operation, step);
    return {};
}

Result<void> UpgradeHost::start(bool as_is) {
    if (is_running()) return {};
    if (&current() == &record_.old_copy && record_.is_old_copy_spent)
        return fail(ErrorCode::refused, "the old copy shares its files with the new one, and must not start");
    return enable_old_copy().and_then([&] { return WorkerHost::start(as_is); });
}

Result<void> UpgradeHost::spend_old_copy() {
    PGCM_ASSERT(&current() == &record_.new_copy);
    record_.is_old_copy_spent = true;
    auto done = save();
    if (done) done = rename_control_file(record_.old_copy, "", spent_suffix);
    if (done) done = rename_control_file(record_.old_copy, disabled_suffix, spent_suffix);
    return done;
}

Result<void> UpgradeHost::reclaim_old_copy() {
    if (auto renamed = rename_control_file(record_.old_copy, spent_suffix, ""); !renamed) return renamed;
    record_.has_new_data = record_.is_old_copy_spent = false;
    return save();
}

Result<void> UpgradeHost::enable_old_copy() const {
    const bool is_needed = &current() == &record_.old_copy && !record_.is_old_copy_spent;
    return is_needed ? rename_control_file(record_.old_copy, disabled_suffix, "") : Result<void>{};
}

// Keeps the configuration, and the link of pg_wal, for the clone.
Result<void> UpgradeHost::empty_old_copy() const {
    PGCM_ASSERT(record_.is_old_copy_spent);
    const auto& data_dir = record_.old_copy.paths.data_dir;
    const auto& other = record_.new_copy.paths;
    auto in_use =
        server::places_in_use({other.data_dir, other.bin_dir, other.config_file, config_.state_dir + "/server"});
    std::ranges::copy(server::foreign_entries_in_wal(data_dir + "/pg_wal"), std::back_inserter(in_use));

    auto trees = tablespace_directories(data_dir, record_.old_copy.version);
    for (const auto& name : names_in(data_dir).value_or(Paths{}))
        if (server::is_postgres_directory(name)) trees.push_back(fmt::format("{}/{}", data_dir, name));
    for (const auto& tree : trees)
        if (const auto kept = is_link(tree) ? empty_directory(tree, in_use) : remove_or_empty(tree, in_use); !kept)
            return fail(kept.error());
    return remove_file(data_dir + "/PG_VERSION");
}

bool UpgradeHost::must_delete_new_copy() const {
    return record_.is_old_copy_spent && !has_space_for_second(record_.new_copy);
}

Result<void> UpgradeHost::restore_old_copy(const NodeName& source, bool is_standby) {
    if (config_.find(source) == nullptr)
        return fail(source.str() + " has the old version's data, and is no longer a node");
    const auto access = access_of(record_.old_copy);
    auto done = select(record_.old_copy);
    if (done) done = kill(record_.old_copy);
    if (done) done = forget_rejoin();
    // The clone has the source's files instead. An interrupted attempt has saved them already.
    const auto& data_dir = record_.old_copy.paths.data_dir;
    const auto site_files = site_files_path(config_.state_dir);
    if (done && !exists(site_files).value_or(false))
        done = copy_site_files(data_dir, site_files + ".new").and_then([&] {
            return rename_durably(site_files + ".new", site_files);
        });
    if (done) done = empty_old_copy();
    if (!done) return done;

    // The operator has given up its writes, and the keeper has a new copy of its own.
    if (must_delete_new_copy())
        if (done = remove(record_.new_copy); !done) return done;

    if (const auto cloned = block_on(clone_from(config_, source, is_standby)); !cloned) return fail(cloned.error());
    done = copy_site_files(site_files, data_dir);
    if (!done) return done;

    // An interrupted clone may have left no directory to take the modes from.
    if (access)
        if (auto applied = apply_access(*access, record_.old_copy, AccessSync::each_file); !applied) return applied;

    // Until the record is saved, a repetition clones again and needs all the site's files.
    record_.is_old_copy_spent = false;
    return save().and_then([&] { return remove_tree(site_files); });
}

Result<void> UpgradeHost::select(const Copy& copy) {
    if (&copy == &current()) return {};
    auto done = stop();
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

Result<std::string> UpgradeHost::remove_unused_copy() const {
    if (has_one_copy()) return "it has one copy";
    // The file may have been edited to name a third directory, or the same one by another path.
    if (runs_in(unused().paths.data_dir))
        return fail(ErrorCode::refused, "a server runs in " + unused().paths.data_dir, "stop it, or correct pgcm.toml");
    return remove_files_of(unused()).transform([this](const Paths& kept) {
        if (kept.empty()) return unused().paths.data_dir;
        const bool keeps_wal = has_unarchived_wal(unused());
        return fmt::format("{}, except {}: {}in use, mounted or not part of it, so do not delete that directory{}",
                           unused().paths.data_dir, fmt::join(kept, ", "), keeps_wal ? "not archived, " : "",
                           keeps_wal ? "; archive the WAL that has a .ready file in its archive_status" : "");
    });
}

bool UpgradeHost::has_unarchived_wal(const Copy& copy) const {
    return &copy == &record_.old_copy && record_.has_unarchived_wal.value_or(false);
}

Result<void> UpgradeHost::remove(const Copy& copy) const {
    return remove_files_of(copy).transform([](const Paths&) {});
}

Result<Paths> UpgradeHost::remove_files_of(const Copy& copy) const {
    const auto data_dir = resolved_path(copy.paths.data_dir);
    const auto& live = config_.server;
    if (data_dir == resolved_path(live.data_dir))
        return fail(ErrorCode::refused, "cannot remove " + copy.paths.data_dir + ": it is the data directory in use");
    if (auto stopped = kill(copy); !stopped) return fail(stopped.error());

    auto in_use = server::places_in_use({live.data_dir, live.bin_dir, live.config_file, config_.state_dir + "/server"});
    in_use.push_back(config_.path);
    if (is_mount_point(data_dir)) in_use.push_back(data_dir + "/lost+found");
    if (has_unarchived_wal(copy)) in_use.push_back(data_dir + "/pg_wal");
    std::ranges::copy(server::kept_copies_inside(data_dir), std::back_inserter(in_use));
    std::ranges::copy(server::foreign_data_in(data_dir, copy.version), std::back_inserter(in_use));

    auto trees = tablespace_directories(data_dir, copy.version);
    std::ranges::copy(tablespace_directories(record_.old_copy.paths.data_dir, copy.version), std::back_inserter(trees));
    if (const auto wal = outside_wal_of(copy); !wal.empty()) {
        std::ranges::copy(server::foreign_entries_in_wal(wal), std::back_inserter(in_use));
        trees.push_back(wal);
    }
    if (!copy.wal_dir.empty()) trees.push_back(copy.wal_dir);  // a clone has its WAL in a folder of that
    trees.push_back(data_dir);
    // Any other directory of the old version may hold files that are not PostgreSQL's.
    const bool is_ours = &copy == &record_.new_copy || !debian_name_of(copy).empty();
    if (is_ours && has_own_config_dir(copy)) trees.push_back(config_dir_of(copy));

    Paths all_kept;
    for (const auto& tree : trees) {
        auto kept = remove_or_empty(tree, in_use);
        if (!kept) return kept;
        std::ranges::copy_if(*kept, std::back_inserter(all_kept),
                             [](const std::string& path) { return base_name(path) != "lost+found"; });
    }
    // Only root may be able to remove the link, which does no harm.
    if (const auto link = without_trailing_slash(copy.paths.data_dir);
        is_link(link) && !exists(data_dir).value_or(true))
        (void)remove_unused(link, in_use);
    return all_kept;
}

Result<void> UpgradeHost::close_record() {
    const bool is_unchanged = &current() == &record_.old_copy && !record_.has_new_data;
    record_.has_ended = true;
    // The directory of a removed copy stays if it is a mount point, or has other files.
    const bool is_finished = record_.operation.kind == OperationKind::finish_upgrade && !record_.operation.error;
    const bool is_over =
        is_unchanged || is_finished || has_one_copy() || !exists(unused().paths.data_dir).value_or(true);
    if (is_unchanged)
        if (auto removed = remove(record_.new_copy); !removed) return removed;
    return is_over ? remove_record(config_.state_dir) : save();
}

// The keeper may have been elected since it left the upgrade.
Result<void> UpgradeHost::restore_from_any_source() {
    if (!cluster_.wait_until(5s, [&](const View& view) { return source_of_old_data(view, record_) != nullptr; }))
        return fail(fmt::format("only {} has the old version's data, and does not run it", record_.keeper.str()),
                    "on its host: pgcm upgrade --rollback --abandon");
    const auto source = source_of_old_data(cluster_.view(), record_)->node;

    // A clone has only what its source has replayed, and may be promoted at once.
    const auto has_replayed_all = [&](const View& view) {
        const auto& server = *view.find(source);
        return server.role == Role::primary || (position(server) && server.replayed >= position(server));
    };
    if (!cluster_.wait_until(config_.command_timeout, has_replayed_all))
        return fail(source.str() + " has not yet replayed all WAL of the old version");
    return restore_old_copy(source, cluster_.view().find(source)->role == Role::standby);
}

Result<void> UpgradeHost::abandon() {
    const auto plan = plan_abandonment(*this, record_, &current() == &record_.new_copy,
                                       exists(control_file_of(record_.new_copy)).value_or(false));
    auto done =
        hold_agent().and_then([&] { return select(plan.keeps_new_copy ? record_.new_copy : record_.old_copy); });
    if (done) done = kill(unused());
    if (done && &current() == &record_.old_copy && record_.is_old_copy_spent) done = restore_from_any_source();
    if (done) done = amend_state(config_.state_dir, plan);
    if (done) done = start(is_standby());
    return done.and_then([this] { return end(); });
}

}  // namespace pgcm::upgrade
