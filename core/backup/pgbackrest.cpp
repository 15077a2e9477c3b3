// The repository of pgBackRest 2.45 and later. pgcm uses the first one of its configuration.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "backup/repository.hpp"
#include "bootstrap/programs.hpp"
#include "node/cipher.hpp"
#include "postgres/libpq_variables.hpp"

namespace pgcm::backup {
namespace {

// `stanza` is an element of the answer of `info`.
Backup backup_in(const nlohmann::json& stanza, const nlohmann::json& entry) {
    const auto& systems = stanza.at("db");
    const auto id = entry.at("database").at("id");
    const auto system =
        std::find_if(systems.begin(), systems.end(), [&](const auto& one) { return one.at("id") == id; });
    if (system == systems.end()) throw std::out_of_range{"a backup belongs to no database"};

    const auto version = system->at("version").get<std::string>();
    const auto lsn = [&](const char* key) { return parse_lsn(entry.at("lsn").at(key).get<std::string>()).value(); };
    // It rounds down to seconds.
    const std::chrono::seconds ended{entry.at("timestamp").at("stop").get<std::int64_t>() + 1};
    return {entry.at("label"),
            entry.at("type"),
            system->at("system-id"),
            std::stoi(version),
            timeline_of_wal_file(entry.at("archive").at("stop").get<std::string>()).value(),
            lsn("start"),
            lsn("stop"),
            WallTime{ended},
            entry.at("info").at("size"),
            fmt::format("{}-{}", version, id.get<int>())};
}

class PgBackRest final : public Repository {
  public:
    PgBackRest(std::string stanza, std::string work_dir) : stanza_(std::move(stanza)), work_dir_(std::move(work_dir)) {}

    std::string archive_command() const override { return server_command("archive-push %p"); }
    // The spool of asynchronous calls would be shared with a restore beside the server.
    std::string restore_command() const override { return server_command(R"(--no-archive-async archive-get %f "%p")"); }

    Result<void> create(const bootstrap::HostServer& primary) override {
        auto created = run_to_success(on_server(primary, {"stanza-create"}));
        if (created) return created;

        // Another cluster's stanza has the same version, as has the old copy after a rollback.
        const auto stanza = info();
        const auto is_other = [&](const nlohmann::json& system) {
            return system.value("version", "") != primary.version;
        };
        const bool was_upgraded =
            stanza && stanza->contains("db") && !stanza->at("db").empty() && is_other(stanza->at("db").back());
        if (was_upgraded) return run_to_success(on_server(primary, {"stanza-upgrade"}));
        if (stanza && !stanza->value("db", nlohmann::json::array()).empty())
            created.error().hint = "if the stanza belongs to another cluster, choose a new one with --stanza";
        return created;
    }

    Result<void> test(std::uint64_t system_identifier) override {
        const auto stanza = info();
        if (!stanza) return fail(stanza.error());
        const auto systems = stanza->value("db", nlohmann::json::array());
        if (systems.empty() || systems.back().value("system-id", std::uint64_t{0}) != system_identifier)
            return fail(ErrorCode::refused, "this host does not see the stanza of the primary: " + status_of(*stanza),
                        "all hosts need the same repository, such as a network file system or an object store");

        const auto path = fmt::format("archive/{}/pgcm-test-{}", stanza_, node::random_secret());
        auto put = pgbackrest({"--repo=1", "--raw", "repo-put", path});
        put.input = "written by pgcm backup setup\n";
        return run_to_success(put).and_then([&] { return run_to_success(pgbackrest({"--repo=1", "repo-rm", path})); });
    }

    Result<void> back_up(const bootstrap::HostServer& primary, BackupOrder order, const Watch& watch) override {
        std::vector<std::string> words{order.is_full ? "--type=full" : "--type=incr", "backup"};
        if (order.keeps_old) words.insert(words.begin(), "--no-expire-auto");
        return run_to_success(of_any_length(on_server(primary, words)), watch);
    }

    Result<Backups> backups() override try {
        const auto stanza = info();
        if (!stanza) return fail(stanza.error());
        constexpr int ok = 0, no_backup = 2;
        if (const int code = stanza->at("status").at("code"); code != ok && code != no_backup)
            return fail(ErrorCode::refused,
                        fmt::format("the repository has no usable stanza {}: {}", stanza_, status_of(*stanza)),
                        "check that this host can reach the repository, and the stanza's name and passphrase");

        Backups found;
        // After the rollback of an upgrade, the same system has a new archive, which its earlier backups do not reach.
        const auto& present = stanza->at("db").back();
        for (const auto& entry : stanza->at("backup")) {
            auto backup = backup_in(*stanza, entry);
            if (backup.system_identifier != present.at("system-id") ||
                entry.at("database").at("id") == present.at("id"))
                found.push_back(std::move(backup));
        }
        return found;
    } catch (const std::exception& error) {
        return fail(std::string{"could not parse the answer of `pgbackrest info`: "} + error.what());
    }

    Result<Tablespaces> tablespaces(const Backup& backup) override try {
        const auto stanza = info({"--set=" + backup.label});
        if (!stanza) return fail(stanza.error());
        Tablespaces found;
        for (const auto& entry : stanza->at("backup").at(0).at("tablespace"))
            found[entry.at("oid").dump()] = entry.at("destination");
        return found;
    } catch (const std::exception& error) {
        return fail(fmt::format("could not read the tablespaces of the backup {}: {}", backup.label, error.what()));
    }

    // A segment is stored as FOLDER/NAME-CHECKSUM.lz4.
    Result<std::set<std::string>> wal_files(const Backup& backup) override {
        const auto listing = pgbackrest({"--repo=1", "--recurse", "repo-ls", archive_of(backup)});
        return long_output_of(listing, work_dir_).map([](const std::string& text) {
            std::set<std::string> names;
            for (const auto& line : postgres::split(text, '\n'))
                if (const auto name = base_name(line); !name.ends_with(".tmp"))
                    names.insert(name.substr(0, name.find('-')));
            return names;
        });
    }

    Result<std::string> history(const Backup& backup, Timeline timeline) override {
        return long_output_of(pgbackrest({"--repo=1", "repo-get", archive_of(backup) + "/" + history_name(timeline)}),
                              work_dir_);
    }

    Result<void> restore(const Backup& backup, const std::string& directory, const Tablespaces& places,
                         const Watch& watch) override {
        // It empties the spool, which belongs to the running server.
        auto invocation = pgbackrest({"--repo=1", "--pg1-path=" + directory, "--set=" + backup.label, "--type=none",
                                      "--spool-path=" + work_dir_ + "/restore-spool", "restore"});
        for (const auto& [oid, place] : places)
            invocation.argv.push_back(fmt::format("--tablespace-map={}={}", oid, place));
        return run_to_success(of_any_length(std::move(invocation)), watch);
    }

  private:
    std::string config_option() const { return "--config=" + work_dir_ + "/pgbackrest.conf"; }
    std::string archive_of(const Backup& backup) const { return fmt::format("archive/{}/{}", stanza_, backup.archive); }

    static std::string status_of(const nlohmann::json& stanza) {
        const auto message =
            stanza.value("/repo/0/status/message"_json_pointer, stanza.value("/status/message"_json_pointer, ""));
        return message.substr(0, message.find('\n'));
    }

    // The data directory changes with a major upgrade, and is another one during a restore.
    std::string server_command(std::string_view words) const {
        return fmt::format(R"cmd(pgbackrest {} --stanza={} --pg1-path="$(pwd -P)" {})cmd",
                           command_word(config_option()), stanza_, words);
    }

    Invocation pgbackrest(const std::vector<std::string>& words) const {
        auto invocation =
            bootstrap::program({"pgbackrest", config_option(), "--stanza=" + stanza_, "--log-level-stderr=error"});
        invocation.argv.insert(invocation.argv.end(), words.begin(), words.end());
        for (const auto& variable : postgres::all_libpq_variables()) invocation.environment.emplace_back(variable, "");
        invocation.timeout = longest_silence;
        return invocation;
    }

    Invocation on_server(const bootstrap::HostServer& server, const std::vector<std::string>& words) const {
        auto invocation = pgbackrest(words);
        invocation.argv.insert(invocation.argv.end(),
                               {"--pg1-path=" + without_trailing_slash(server.data_dir), "--pg1-port=" + server.port,
                                "--pg1-socket-path=" + server.socket_dir});
        return invocation;
    }

    // It prints a line for each file.
    static Invocation of_any_length(Invocation invocation) {
        invocation.argv.emplace_back("--log-level-console=detail");
        invocation.timeout = no_deadline;
        invocation.silence = std::chrono::hours{1};  // a checkpoint, or the last WAL of a busy server
        return invocation;
    }

    Result<nlohmann::json> info(std::vector<std::string> words = {}) const {
        words.insert(words.end(), {"--repo=1", "--output=json", "info"});
        auto invocation = pgbackrest(words);
        invocation.timeout = 60s;
        const auto text = long_output_of(invocation, work_dir_);
        if (!text)
            return fail(text.error().code, text.error().what,
                        "check that pgbackrest is installed, and reaches the repository");

        const auto document = nlohmann::json::parse(*text, nullptr, false);
        if (!document.is_array() || document.empty() || !document.front().is_object())
            return fail(ErrorCode::failed, "could not parse the answer of `pgbackrest info`",
                        "if the repository is encrypted, give its cipher and passphrase with --options");
        return document.front();
    }

    std::string stanza_, work_dir_;
};

}  // namespace

std::unique_ptr<Repository> pgbackrest_repository(const std::string& stanza, const std::string& work_dir) {
    return std::make_unique<PgBackRest>(stanza, work_dir);
}

}  // namespace pgcm::backup
