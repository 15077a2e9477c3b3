#include "node/state_store.hpp"

#include <filesystem>
#include <nlohmann/json.hpp>

#include "failover/update_state.hpp"
#include "model/json_reader.hpp"
#include "node/disk_writer.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "os/ownership.hpp"
#include "os/server_processes.hpp"
#include "os/sync.hpp"
#include "output/document.hpp"
#include "postgres/role_settings.hpp"

namespace pgcm::node {
namespace {

using nlohmann::ordered_json;

// Ages in the document are against this moment, so that within one boot they come back as they were.
constexpr BootTime boot_began{};

std::string state_path(const std::string& directory) {
    return directory + "/state.json";
}

std::int64_t in_ns(BootTime moment) {
    return moment.time_since_epoch().count();
}

BootTime moment_of(const ordered_json& ns) {
    return BootTime{nanoseconds{ns.get<std::int64_t>()}};
}

ordered_json list_of(const std::vector<failover::LeaseRecord::Kept>& votes) {
    ordered_json list = ordered_json::array();
    for (const auto& vote : votes) {
        ordered_json entry{{"voter", vote.voter.str()}, {"valid_until_ns", in_ns(vote.valid_until)}};
        if (vote.heard) {
            entry["clock_us"] = vote.heard->clock.time_since_epoch().count();
            entry["asked_ns"] = in_ns(vote.heard->sent);
        }
        list.push_back(std::move(entry));
    }
    return list;
}

// In a time namespace the boot id has a suffix, which release 1b31de0 did not write. Its guard, if it still runs,
// proves that the container was not restarted.
bool is_lease_of_this_boot(const ordered_json& document, const std::string& boot) {
    if (document.at("boot_id") == boot) return true;
    return document.at("boot_id") == boot.substr(0, boot.find('/')) &&
           start_ticks(document.at("guard_pid").get<int>()) == document.at("guard_start_ticks").get<std::uint64_t>();
}

// False: a voter has no name.
bool read_list(const ordered_json& list, std::vector<failover::LeaseRecord::Kept>& votes) {
    for (const auto& vote : list) {
        const auto voter = NodeName::make(vote.at("voter").get<std::string>());
        if (!voter) return false;
        auto& read = votes.emplace_back(failover::LeaseRecord::Kept{*voter, moment_of(vote.at("valid_until_ns"))});
        if (!vote.contains("clock_us")) continue;
        const WallTime clock{std::chrono::microseconds{vote.at("clock_us").get<std::int64_t>()}};
        read.heard = failover::LeaseRecord::Heard{clock, moment_of(vote.at("asked_ns"))};
    }
    return true;
}

}  // namespace

Result<void> prepare_state_dir(const std::string& directory) {
    const auto made = make_directories(directory, 0777);
    if (!made || facts_of(directory).value_or(FileFacts{}).kind != FileKind::directory) {
        const auto cause = made ? "Not a directory" : made.error().what.substr(made.error().what.rfind(": ") + 2);
        return fail("could not create the state directory " + directory + ": " + cause,
                    "create it for the user that runs pgcm, or set [state] dir");
    }
    // Run as root, earlier releases created these files for root.
    give_to_directory_owner(directory,
                            {"watch.lock", "operation.lock", "state.json", "lease.json", "resumed.json", "site.json",
                             "members.json", "operation.json", "journal.ndjson", "journal.ndjson.1"});
    return {};
}

std::string state_document(const State& state, const std::string& boot) {
    auto document = read_ordered_json(output::write_state(state, boot_began, output::Layout::line));
    document["boot_id"] = boot;
    return document.dump(2) + "\n";
}

Result<void> store_state(const std::string& directory, const std::string& document) {
    return write_durably(state_path(directory), document);
}

Remembered load_state(const std::string& directory, const std::string& boot) {
    State lost;
    lost.memory_lost = true;
    // Nobody can tell a node that has seen nothing yet from one whose file was lost.
    std::error_code ignored;
    if (!std::filesystem::exists(state_path(directory), ignored)) return {lost, {}};
    const auto text = read_file(state_path(directory));
    if (!text) return {lost, text.error().what};
    auto state = output::read_state(*text, boot_began);
    if (!state) return {lost, state_path(directory) + ": " + state.error().what};
    const auto document = read_ordered_json(*text, IfMalformed::discard);
    const auto written_in = document.find("boot_id");
    const bool same_boot = !boot.empty() && written_in != document.end() && *written_in == boot;
    state->operation.reset();
    // What an earlier agent was granted is in lease.json, with the server that it holds for.
    state->unleased_since.reset();
    state->found_since.reset();
    // A container keeps the boot id of its host, and another site may have taken over while no agent ran.
    state->leader_seen_at.reset();
    if (!same_boot) *state = failover::durable_part(*state);
    return {std::move(*state), {}};
}

// --- lease.json

std::string lease_document(const LeaseFileContent& file, const std::string& boot) {
    const auto& unleased = file.record.unleased_since;
    return ordered_json{{"schema", "pgcm.lease/1"},
                        {"boot_id", boot},
                        {"term", file.record.term},
                        {"postmaster_pid", file.record.postmaster_pid},
                        {"votes", list_of(file.record.votes)},
                        {"unripe", list_of(file.record.unripe)},
                        {"unleased_since_ns", unleased ? ordered_json(in_ns(*unleased)) : ordered_json(nullptr)},
                        {"ttl_ms", file.record.ttl.count()},
                        {"guard_pid", file.guard_pid},
                        {"guard_start_ticks", file.guard_start_ticks}}
               .dump() +
           "\n";
}

LeaseFileContent load_lease_file(const std::string& directory, const std::string& boot) try {
    const auto text = read_file(directory + "/lease.json");
    if (!text || boot.empty()) return {};
    const auto document = read_ordered_json(*text);
    if (document.at("schema") != "pgcm.lease/1") return {};
    LeaseFileContent file;
    file.record.ttl = milliseconds{document.value("ttl_ms", std::int64_t{0})};
    if (!is_lease_of_this_boot(document, boot)) return file;
    file.record.term = document.at("term").get<Term>();
    file.record.postmaster_pid = document.at("postmaster_pid").get<int>();
    if (!read_list(document.at("votes"), file.record.votes)) return {};
    if (!read_list(document.value("unripe", ordered_json::array()), file.record.unripe)) return {};
    if (const auto since = document.find("unleased_since_ns"); since != document.end() && !since->is_null())
        file.record.unleased_since = moment_of(*since);
    file.guard_pid = document.at("guard_pid").get<int>();
    file.guard_start_ticks = document.at("guard_start_ticks").get<std::uint64_t>();
    return file;
} catch (const nlohmann::json::exception&) {
    return {};
}

Result<void> forget_lease_file(const std::string& directory) {
    return remove_file(directory + "/lease.json");
}

// Several times a second. To replace a file makes ext4 write to the disk at once, so this one is written over. It has
// the size of a page, of which a process that is killed leaves all or nothing.
Result<void> store_lease_file(const std::string& directory, const std::string& document) {
    constexpr std::size_t page = 4096;
    const auto path = directory + "/lease.json";
    auto text = document;
    text.resize(std::max(text.size(), page), ' ');
    if (text.size() == page && overwrite_unsynced(path, text)) return {};
    return write_unsynced(path, text);
}

Result<void> sync_lease_file(const std::string& directory) {
    return sync_entry(directory + "/lease.json");
}

// --- resumed.json

std::optional<WallTime> read_resume_marker(const std::string& state_dir) try {
    const auto text = read_file(state_dir + "/resumed.json");
    if (!text) return std::nullopt;
    const auto document = read_json(*text);
    if (document.at("schema") != "pgcm.resumed/1") return std::nullopt;
    const auto pause = postgres::parse_pause(document.at("pause").dump());
    return pause ? std::optional(pause->since) : std::nullopt;
} catch (const nlohmann::json::exception&) {
    return std::nullopt;
}

Result<void> write_resume_marker(const std::string& state_dir, const Pause& pause) {
    const nlohmann::ordered_json document{{"schema", "pgcm.resumed/1"},
                                          {"pause", read_ordered_json(postgres::pause_text(pause))}};
    return write_durably(state_dir + "/resumed.json", document.dump(2) + "\n");
}

// --- site.json

std::optional<BootTime> read_site_confirmation(const std::string& state_dir) try {
    const auto text = read_file(state_dir + "/site.json");
    if (!text) return std::nullopt;
    const auto document = read_ordered_json(*text);
    if (document.at("schema") != "pgcm.site/1" || document.at("boot_id") != boot_id()) return std::nullopt;
    return moment_of(document.at("confirmed_ns"));
} catch (const nlohmann::json::exception&) {
    return std::nullopt;
}

Result<void> write_site_confirmation(const std::string& state_dir, BootTime now) {
    const ordered_json document{
        {"schema", "pgcm.site/1"}, {"boot_id", boot_id()}, {"confirmed_ns", nanoseconds{now - boot_began}.count()}};
    return write_durably(state_dir + "/site.json", document.dump(2) + "\n");
}

}  // namespace pgcm::node
