#include "server/data_directory/test_start.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <random>
#include <sstream>
#include <thread>

#include "os/files.hpp"
#include "os/process.hpp"
#include "output/units.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/data_directory/server_error.hpp"
#include "server/scratch_server.hpp"

namespace pgcm::server {
namespace {

constexpr std::string_view test_directory_prefix = "test-start.";
constexpr milliseconds test_start_timeout = 10s;
constexpr int first_major_with_decoding_on_demand = 19;

// All other entries may be named by the configuration, such as server.key or pg_hba.conf.
bool belongs_to_running_server(const std::string& name) {
    if (name.ends_with(".conf")) return name == "postgresql.auto.conf";
    const auto prefixes = {"pg_", "PG_", "postmaster.", "backup_", "tablespace_map", "current_logfiles", ".s.PGSQL."};
    return name == "base" || name == "global" || name.ends_with(".signal") ||
           std::ranges::any_of(prefixes, [&](const char* prefix) { return name.starts_with(prefix); });
}

// Of tests that were killed.
void remove_old_test_directories(const std::string& parent) {
    for (const auto& name : names_in(parent).value_or(std::vector<std::string>{})) {
        if (!name.starts_with(test_directory_prefix)) continue;
        std::error_code error;
        const auto changed = std::filesystem::last_write_time(parent + "/" + name, error);
        if (!error && std::filesystem::file_time_type::clock::now() - changed > 6 * test_start_timeout)
            (void)remove_tree(parent + "/" + name);
    }
}

// A figure of /proc/meminfo; empty on other systems.
std::optional<std::uint64_t> memory_figure(const std::string& name) {
    const auto text = read_file("/proc/meminfo").value_or(std::nullopt).value_or("");
    const auto at = text.find(name + ":");
    if (at == std::string::npos) return std::nullopt;
    std::uint64_t figure = 0;
    std::istringstream{text.substr(at + name.size() + 1)} >> figure;
    return figure;
}

// A library only warns of a wrong name or value among its parameters, and then uses the default.
std::string ignored_change(const std::string& log, const SettingChanges& changes) {
    std::istringstream lines{log};
    for (std::string line; std::getline(lines, line);) {
        const auto warning = line.find("WARNING:");
        for (const auto& [name, value] : changes.set) {
            const bool is_of_library = name.contains('.');
            if (is_of_library && line.find('"' + name + '"', warning) != std::string::npos) return line.substr(warning);
        }
    }
    return {};
}

struct StoredSlots {
    int count = 0;
    std::string logical;  // the name of one
};

// Those that a start restores. A state file has 16 bytes of header and 64 for the name, then the database, which is 0
// for a physical slot, and the persistency, which is 0 unless a start drops the slot.
StoredSlots stored_slots(const std::string& data_dir) {
    constexpr std::size_t database_at = 80, persistency_at = 84, field_size = 4;
    const std::string zero(field_size, '\0');

    StoredSlots slots;
    const auto directory = data_dir + "/pg_replslot";
    for (const auto& name : names_in(directory).value_or(std::vector<std::string>{})) {
        const auto state = read_file(fmt::format("{}/{}/state", directory, name)).value_or(std::nullopt).value_or("");
        if (name.ends_with(".tmp") || state.size() < persistency_at + field_size) continue;
        if (state.substr(persistency_at, field_size) != zero) continue;

        ++slots.count;
        if (state.substr(database_at, field_size) != zero) slots.logical = name;
    }
    return slots;
}

// Those of subscriptions. The file has 16 bytes for each, between a magic number and a checksum of 4 bytes each.
int stored_origins(const std::string& data_dir) {
    const auto facts = pgcm::facts_of(data_dir + "/pg_logical/replorigin_checkpoint");
    return facts ? static_cast<int>(facts->size / 16) : 0;
}

class StartTest {
  public:
    StartTest(const ServerSettings& server, std::string directory)
        : server_(server), directory_(std::move(directory)) {}

    Result<std::string> run(const SettingChanges& changes) {
        if (auto made = fill_directory(changes); !made) return fail(made.error());
        auto error = start_postmaster(changes);
        if (error && error->empty()) error = check_memory();
        if (error && error->empty()) error = check_replication();
        if (error && error->empty()) error = check_slots();
        if (error && error->empty()) error = check_origins();
        if (error && error->empty()) error = check_slot_synchronization();
        if (error && error->empty()) error = check_log_directory();
        if (error) boost::replace_all(*error, directory_, server_.data_dir);
        return error;
    }

  private:
    Result<std::string> original(const std::string& name) const {
        const auto text = read_file(server_.data_dir + "/" + name);
        if (!text) return fail(text.error());
        return text->value_or("");
    }

    Result<void> fill_directory(const SettingChanges& changes) {
        for (const auto* name : {"global", "base", "pg_tblspc", "pg_notify", "pg_dynshmem", "pg_stat", "pg_stat_tmp"})
            if (auto made = make_directory_unsynced(directory_ + "/" + name); !made) return made;

        for (const std::string name : {"PG_VERSION", "global/pg_control", "postgresql.auto.conf"}) {
            auto text = original(name);
            if (!text) return fail(text.error());
            if (name == "PG_VERSION") std::istringstream{*text} >> major_;
            if (name.ends_with(".conf")) text = with_parameters(without_parameters(*text, changes.reset), changes.set);
            if (auto written = write_unsynced(directory_ + "/" + name, *text); !written) return written;
        }
        if (major_ == 0) return fail(server_.data_dir + " is not a data directory");

        const auto names = names_in(server_.data_dir);
        if (!names) return fail(names.error());
        for (const auto& name : *names) {
            if (belongs_to_running_server(name)) continue;
            if (auto linked = make_symlink_unsynced(server_.data_dir + "/" + name, directory_ + "/" + name); !linked)
                return linked;
        }
        return {};
    }

    std::string config_file() const {
        return server_.config_file.empty() ? server_.data_dir + "/postgresql.conf" : server_.config_file;
    }

    static Result<Outcome> run_postgres(Invocation postgres) {
        postgres.timeout = test_start_timeout;
        postgres.plain_rights = true;
        postgres.log_file.clear();
        auto outcome = wait_for(postgres);
        if (outcome && (outcome->timed_out || outcome->signal != 0)) return fail(to_error(*outcome, postgres));
        return outcome;
    }

    Result<std::string> start_postmaster(const SettingChanges& changes) const {
        // The path of the directory may be too long for a socket.
        const ScratchServer scratch{{directory_, server_.bin_dir, config_file(), ""}, major_, "."};
        const auto outcome = run_postgres(scratch.invocation({"--shared_buffers=1MB"}));
        if (!outcome) return fail(outcome.error());
        const auto& log = outcome->errors;
        if (log.contains("required WAL directory")) return ignored_change(log, changes);
        // pg_control was copied while the server wrote it.
        if (log.contains("control file")) return fail(outcome->last_words());

        auto error = last_server_error(log);
        if (error.empty()) return outcome->last_words();
        if (!error.contains("contains errors")) return error;

        // Only the lines before it say which errors.
        const auto cause = std::min(log.find("LOG:  "), log.size());
        return error + "; " + log.substr(cause, log.find('\n', cause) - cause);
    }

    // The test must not write into the real log. The server creates the directory, but not its parent.
    std::string check_log_directory() const {
        if (setting("logging_collector") != "on") return {};
        const auto path = (std::filesystem::path{server_.data_dir} / setting("log_directory")).string();
        const auto error = refusal(exists(path).value_or(true) ? path : parent_of(path), to_write);
        return error ? fmt::format("log_directory {} cannot be written: {}", path, error.message()) : "";
    }

    std::string setting(const std::string& name) const {
        const auto outcome = run_postgres(installed_program(
            server_.bin_dir, "postgres",
            {"-C", name, "-D", directory_, "--config_file=" + config_file(), "--data_directory=" + directory_}));
        return outcome && outcome->ok() ? outcome->output.substr(0, outcome->output.find('\n')) : "";
    }

    // The server would start, but could not be a node of a cluster.
    std::string check_replication() const {
        if (setting("hot_standby") == "off") return "hot_standby is off, so as a standby it would refuse all sessions";
        if (setting("max_wal_senders") == "0") return "max_wal_senders is 0, so no standby could stream from it";
        return {};
    }

    // The test server ends before it would read them.
    std::string check_slots() const {
        const auto slots = stored_slots(server_.data_dir);
        if (slots.count == 0) return {};

        int limit = 0;
        if (std::istringstream{setting("max_replication_slots")} >> limit && limit < slots.count)
            return fmt::format("max_replication_slots is {}, but the server has {} slots", limit, slots.count);
        const bool needs_logical = !slots.logical.empty() && major_ < first_major_with_decoding_on_demand;
        if (needs_logical && setting("wal_level") == "replica")
            return fmt::format("wal_level is replica, but the server has the logical slot {}", slots.logical);
        return {};
    }

    // With a limit of 0, a start does not read them.
    std::string check_origins() const {
        const int origins = stored_origins(server_.data_dir);
        const std::string name = major_ >= 18 ? "max_active_replication_origins" : "max_replication_slots";
        int limit = 0;
        if (origins > 0 && std::istringstream{setting(name)} >> limit && limit > 0 && limit < origins)
            return fmt::format("{} is {}, but the server has {} replication origins as of its last checkpoint", name,
                               limit, origins);
        return {};
    }

    // Before 17.6, the postmaster exits over this once it is a standby.
    std::string check_slot_synchronization() const {
        if (major_ != 17 || setting("sync_replication_slots") != "on" || setting("wal_level") == "logical") return {};
        int version = 0;
        if (std::istringstream{setting("server_version_num")} >> version && version >= 170006) return {};
        return "wal_level is not logical, so as a standby it would exit; first ALTER SYSTEM RESET "
               "sync_replication_slots on each node";
    }

    // The running server has the memory, so this is calculated instead of tried.
    std::string check_memory() const {
        const auto memory_kb = memory_figure("MemTotal");
        if (!memory_kb) return {};

        constexpr std::uint64_t block_kb = 8;
        std::uint64_t blocks = 0;
        std::istringstream{setting("shared_buffers")} >> blocks;
        const auto buffers_kb = blocks * block_kb;
        const auto too_large = [&](std::uint64_t limit_kb, std::string_view what) {
            return fmt::format("shared_buffers is {}, but the host has {} of {}", output::size(buffers_kb << 10U),
                               output::size(limit_kb << 10U), what);
        };

        const auto total_kb = *memory_kb + memory_figure("SwapTotal").value_or(0);
        if (buffers_kb > total_kb) return too_large(total_kb, "memory and swap");
        const auto huge_kb = memory_figure("Hugetlb");
        if (huge_kb && buffers_kb > *huge_kb && setting("huge_pages") == "on")
            return too_large(*huge_kb, "huge pages, and huge_pages is on");
        return {};
    }

    const ServerSettings& server_;
    const std::string directory_;
    int major_ = 0;
};

}  // namespace

bool is_test_start_directory(const std::string& path) {
    return base_name(path).starts_with(test_directory_prefix) && !exists(path + "/pg_wal").value_or(true);
}

Result<std::string> test_start(const ServerSettings& server, const std::string& state_dir,
                               const SettingChanges& changes) {
    if (!server.managed || !server.commands.start.empty() || server.bin_dir.empty())
        return fail("pgcm does not start this server itself");

    std::error_code ignored;
    const auto parent =
        refusal(state_dir, to_write) ? std::filesystem::temp_directory_path(ignored).string() : state_dir;
    remove_old_test_directories(parent);
    const auto directory = fmt::format("{}/{}{:08x}", parent, test_directory_prefix, std::random_device{}());
    if (exists(directory).value_or(true)) return fail(directory + " exists already");
    if (auto made = make_directory_unsynced(directory); !made) return fail(made.error());

    auto result = StartTest{server, directory}.run(changes);
    // The postmaster's children end a moment after it.
    for (int attempts = 0; attempts < 20 && !remove_tree(directory); ++attempts) std::this_thread::sleep_for(50ms);
    return result;
}

}  // namespace pgcm::server
