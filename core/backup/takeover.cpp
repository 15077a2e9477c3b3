#include "backup/takeover.hpp"

#include <thread>

#include "config/load.hpp"
#include "config/members.hpp"
#include "node/sql.hpp"
#include "os/clock.hpp"
#include "output/units.hpp"
#include "postgres/protocol.hpp"
#include "postgres/role_settings.hpp"
#include "postgres/timeline_history.hpp"

namespace pgcm::backup {
namespace {

constexpr milliseconds quiet_period = 75s, growth_check_interval = 5s;

Error in_use(const std::string& evidence) {
    return {ErrorCode::refused, "the repository is in use by a live cluster: " + output::printable(evidence),
            "for a trial, use `pgcm backup drill --keep`; if that cluster will never archive again, add --take-over"};
}

// Empty: there is none.
std::string last_stored_segment(const ArchiveListing& listing) {
    std::string last;
    for (const auto& name : listing.names)
        if (is_segment(name) && listing.time_of(name) >= listing.time_of(last)) last = name;
    return last;
}

}  // namespace

Addresses addresses_of(const config::Config& config) {
    Addresses addresses;
    for (const auto& node : config.nodes) {
        const auto host = node.conninfo.get("hostaddr").value_or(node.conninfo.get("host").value_or(""));
        if (!host.empty()) addresses.insert(host + ":" + node.conninfo.get("port").value_or("5432"));
    }
    return addresses;
}

Result<Addresses> last_writers(Repository& repository) {
    return repository.backups().and_then(
        [&](const Backups& all) { return all.empty() ? Result<Addresses>{} : repository.writers(all.back()); });
}

Addresses former_addresses(const node::HostServer& restored) {
    const auto setting = node::query_as_superuser(
        restored, "SET LOCAL SESSION AUTHORIZATION pgcm; " + postgres::read_setting(postgres::members_setting));
    const auto members = config::read_setting(setting ? setting->single().value_or("") : "");
    if (!members) return {};
    const auto text = config::with_members("[cluster]\nname = \"former\"\n", *members);
    return config::parse(text, "the restored membership").transform(addresses_of).value_or(Addresses{});
}

Result<bool> check_servers_are_down(const Addresses& addresses) {
    bool are_all_down = !addresses.empty();
    for (const auto& address : addresses) {
        // The addresses come from the repository, so they get no real password.
        const auto colon = address.rfind(':');
        postgres::Conninfo conninfo;
        conninfo.set("host", address.substr(0, colon)).set("port", address.substr(colon + 1));
        conninfo.set("user", "pgcm_probe").set("dbname", "pgcm").set("password", "none");

        const auto answer = node::query({}, conninfo, "");
        const auto reach = answer ? Reach::accepting : answer.error().reach;
        if (reach == Reach::accepting || reach == Reach::rejecting || reach == Reach::stalled)
            return fail(in_use("its server at " + address + " is running"));
        if (reach != Reach::refused) are_all_down = false;
    }
    return are_all_down;
}

Result<void> check_is_abandoned(Repository& repository, const Backup& backup, const ArchiveListing& before,
                                const Addresses& addresses) {
    const auto are_all_down = check_servers_are_down(addresses);
    if (!are_all_down) return fail(are_all_down.error());

    const SystemClock clock;
    const auto stored_at = before.time_of(last_stored_segment(before));
    const auto age = *are_all_down || !stored_at ? quiet_period : std::max(0ms, to_ms(clock.wall() - *stored_at));
    for (const auto deadline = clock.now() + quiet_period - age;; std::this_thread::sleep_for(growth_check_interval)) {
        const auto listing = repository.wal_files(backup);
        if (!listing) return fail(listing.error());
        for (const auto& name : listing->names)
            if (is_segment(name) && !before.names.contains(name)) return fail(in_use(name + " has just been archived"));
        if (clock.now() >= deadline) return {};
    }
}

Result<void> check_has_no_other_writer(Repository& repository, const config::Config& config,
                                       const node::HostServer& primary) {
    const auto backups = repository.backups();
    if (!backups) return fail(backups.error());
    if (backups->empty()) return {};
    const auto listing = repository.wal_files(backups->back());
    if (!listing) return fail(listing.error());
    // After the listing, so that all of this server's own WAL lies before its position.
    const auto state = read_server_state(primary);
    if (!state) return fail(state.error());
    if (backups->back().system_identifier != state->system_identifier) return {};

    const auto history = read_file(primary.data_dir + "/pg_wal/" + history_name(state->timeline));
    if (!history) return fail(history.error());
    const Lineage lineage{state->timeline, postgres::read_history(history->value_or(""))};
    const auto last = last_stored_segment(*listing);
    const auto begin = segment_begin(last, state->segment_bytes);
    if (begin && (*begin > state->position || lineage.segment_at(*begin, state->segment_bytes) != last))
        return fail(
            ErrorCode::refused,
            "another copy of this data has used the repository: its last WAL, " + last + ", is not this cluster's",
            "choose a new stanza with --stanza; if that copy will never archive again, add --take-over");

    const auto writers = repository.writers(backups->back());
    if (!writers) return fail(writers.error());
    const auto is_writer = [&](const std::string& address) { return writers->contains(address); };
    if (std::ranges::any_of(addresses_of(config), is_writer)) return {};
    return check_servers_are_down(*writers).transform([](bool) {});
}

}  // namespace pgcm::backup
