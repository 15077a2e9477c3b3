// One repository of pgBackRest 2.45 or later, by its documented commands.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "backup/pgbackrest_output.hpp"
#include "backup/retention.hpp"
#include "model/json_reader.hpp"
#include "node/cipher.hpp"
#include "os/clock.hpp"
#include "os/file_transfer.hpp"
#include "output/units.hpp"
#include "postgres/libpq_variables.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {
namespace {

constexpr const char* writers_annotation = "pgcm-nodes";

class PgBackRest final : public Repository {
  public:
    PgBackRest(Settings settings, int number, std::string work_dir)
        : settings_(std::move(settings)), number_(number), work_dir_(std::move(work_dir)) {}

    std::string archive_command() const override { return server_command("pwd -P", "archive-push %p"); }
    // pg_rewind runs it elsewhere, with a path into the data directory's pg_wal. The spool of asynchronous calls would
    // be shared with a restore beside the server.
    std::string restore_command() const override {
        return server_command(R"sh([ -e PG_VERSION ] || cd "$(dirname "%p")/.."; pwd -P)sh",
                              R"(--no-archive-async archive-get %f "%p")");
    }

    Result<std::vector<std::string>> check_options() override {
        constexpr std::string_view prefix = "WARN: ";
        const auto outcome = run_watched(pgbackrest({repo_option(), "--filter=^$", "repo-ls"}), {});
        if (!outcome) return fail(outcome.error().code, outcome.error().what, "check that pgbackrest is installed");

        std::vector<std::string> warnings;
        for (const auto& line : postgres::split(outcome->output + outcome->errors, '\n'))
            if (const auto at = line.find(prefix); at != std::string::npos)
                warnings.push_back(
                    "pgBackRest has ignored an option: " + output::printable(line.substr(at + prefix.size())) + ".");
        return warnings;
    }

    // The next backups after stanza-upgrade expire those of the former system, so it needs proof of ancestry.
    Result<void> create(const node::HostServer& primary, const Systems& own) override {
        for (const int number : settings_.repositories()) {
            const auto found = PgBackRest{settings_, number, work_dir_}.inventory();
            if (!found) return fail(found.error());
            if (auto is_own = check_is_own(*found, own); !is_own) return is_own;
        }

        auto created = run_to_success(on_server(primary, pgbackrest({"stanza-create"})));
        if (created || own.size() == 1) return created;
        return run_to_success(on_server(primary, pgbackrest({"stanza-upgrade"})));
    }

    Result<void> test(std::uint64_t system_identifier) override {
        bool are_all_directories = true;
        for (const int number : settings_.repositories()) {
            const auto stanza = PgBackRest{settings_, number, work_dir_}.info();
            if (!stanza) return fail(stanza.error());
            if (parse_inventory(*stanza).value_or(Inventory{}).system != system_identifier)
                return fail(ErrorCode::refused,
                            fmt::format("this host does not see the stanza of the primary in repo{}: {}", number,
                                        stanza_status(*stanza)),
                            "all hosts need the same repository, such as a network file system or an object store");

            const auto type = settings_.value_of(option_name(number, "type")),
                       path = settings_.value_of(option_name(number, "path"));
            if ((!type.empty() && type != "posix") || path.empty() || settings_.is_remote(number)) {
                are_all_directories = false;
                continue;
            }
            const auto file = fmt::format("{}/archive/{}/pgcm-test-{}", path, settings_.stanza, node::random_secret());
            if (auto written = write_file(file, "test\n").and_then([&] { return remove_file(file); }); !written)
                return written;
        }
        return are_all_directories ? Result<void>{} : push_test_file();
    }

    // pgBackRest reports damaged pages only as a warning, and would then expire the backups that do not have them.
    Result<void> back_up(const node::HostServer& primary, BackupOrder order, const Watch& watch) override {
        std::vector<std::string> words{order.is_full ? "--type=full" : "--type=incr", "--no-expire-auto", "backup"};
        if (!order.writers.empty())
            words.push_back(fmt::format("--annotation={}={}", writers_annotation, fmt::join(order.writers, ",")));
        // The command line replaces all annotations of the file.
        for (const auto& option : settings_.options)
            if (option.name == "annotation") words.push_back("--annotation=" + option.value);
        if (auto taken = run_with_site_lock(on_server(primary, of_any_length(words)), watch); !taken) return taken;

        const auto found = inventory();
        if (!found) return fail(found.error());
        if (found->backups.empty()) return fail("the repository does not list the new backup");
        if (found->backups.back().is_damaged) return fail(describe_damage(found->backups.back()));
        return order.keeps_old ? Result<void>{} : expire(*found, order.lineage, watch);
    }

    Result<Inventory> inventory() override { return info().and_then(parse_inventory); }
    Result<Backups> backups() override { return info().and_then(parse_restorable_backups); }

    Result<Addresses> writers(const Backup& backup) override {
        return info({"--set=" + backup.label}).transform([](const nlohmann::json& stanza) {
            const auto listed =
                postgres::split(stanza.value("/backup/0/annotation"_json_pointer / writers_annotation, ""), ',');
            Addresses addresses{listed.begin(), listed.end()};
            addresses.erase("");
            return addresses;
        });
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

    Result<ArchiveListing> wal_files(const Backup& backup) override {
        const auto listing = pgbackrest({repo_option(), "--recurse", "--output=json", "repo-ls", archive_of(backup)});
        return answer_of(listing).and_then(parse_archive_listing);
    }

    Result<std::string> history(const Backup& backup, Timeline timeline) override {
        return answer_of(pgbackrest({repo_option(), "repo-get", archive_of(backup) + "/" + history_name(timeline)}));
    }

    Result<void> restore(const Backup& backup, const std::string& directory, const Tablespaces& places,
                         const Watch& watch) override {
        // It empties the spool, which belongs to the running server. Without a timeline, 2.55 and later refuse a backup
        // that is not on the newest one. pgcm replaces the recovery settings that it writes.
        auto invocation =
            of_any_length({"--pg1-path=" + directory, "--set=" + backup.label, "--target-timeline=current",
                           "--spool-path=" + work_dir_ + "/restore-spool", "restore"});
        for (const auto& [oid, place] : places)
            invocation.argv.push_back(fmt::format("--tablespace-map={}={}", oid, place));
        return run_to_success(invocation, watch);
    }

  private:
    std::string config_option() const { return "--config=" + work_dir_ + "/pgbackrest.conf"; }
    std::string repo_option() const { return fmt::format("--repo={}", number_); }
    std::string archive_of(const Backup& backup) const {
        return fmt::format("archive/{}/{}", settings_.stanza, backup.archive);
    }

    // No documented command writes a file of our own. No server reads a history of the first timeline, and it expires.
    Result<void> push_test_file() const {
        const auto path = work_dir_ + "/" + history_name(Timeline{1});
        return write_unsynced(path, "# written by pgcm backup setup\n").and_then([&] {
            return run_to_success(
                pgbackrest({"--no-archive-async", "--reset-archive-push-queue-max", "archive-push", path}));
        });
    }

    // A backup that is damaged, of another branch, or of an upgrade that was rolled back does not take the place of one
    // that restores this cluster.
    Result<void> expire(const Inventory& inventory, const Lineage& lineage, const Watch& watch) const {
        const auto retention = retention_of(settings_, number_);
        if (!retention.expires()) return {};
        const auto is_of_other_branch = [&](const Backup& backup) {
            return backup.system_identifier == inventory.system && backup.timeline != Timeline{} &&
                   !lineage.contains(backup.timeline, backup.end);
        };
        // pgBackRest deletes the WAL whose names precede those of a backup that it keeps, so all of a lower timeline.
        for (const auto& backup : inventory.backups)
            if (is_of_other_branch(backup) && backup.timeline > lineage.timeline &&
                (retention.is_in_days || retention.archive > 0))
                return fail(fmt::format(
                    "nothing expires until you remove the backup {}, which another cluster has taken", backup.label));

        const auto counts = [&](const Backup& backup) {
            return !backup.is_damaged && !is_of_other_branch(backup) &&
                   backup.version <= inventory.backups.back().version;
        };
        std::vector<std::string> words{"expire"};
        for (auto option : retention_options(settings_, number_)) {
            constexpr int largest_count = 9'999'999;
            if (option.name == option_name(number_, "retention-full") && retention.full > 0 && !retention.is_in_days)
                option.value = std::to_string(
                    std::min(full_backups_to_keep(inventory.backups, retention.full, counts), largest_count));
            words.push_back(fmt::format("--{}={}", option.name, option.value));
        }
        return run_with_site_lock(of_any_length(words), watch);
    }

    // Excludes a backup by the site's own job on this host. No such job can use a path that its user may not write.
    Result<void> run_with_site_lock(Invocation invocation, const Watch& watch) const {
        constexpr int lock_is_taken = 50;
        constexpr milliseconds lock_timeout = 60s;
        auto path = settings_.value_of("lock-path", "backup");
        if (path.empty()) path = "/tmp/pgbackrest";
        invocation.argv.push_back("--lock-path=" +
                                  (refusal(existing_parent(path), to_write) ? work_dir_ + "/lock" : path));

        const SystemClock clock;
        for (const auto deadline = clock.now() + lock_timeout;; std::this_thread::sleep_for(1s)) {
            const auto outcome = run_watched(invocation, watch);
            if (!outcome) return fail(outcome.error());
            if (outcome->ok()) return {};
            if (outcome->exit_status != lock_is_taken || clock.now() >= deadline)
                return fail(failure_of(*outcome, invocation));
        }
    }

    // The data directory changes with a major upgrade, and is another one during a restore.
    std::string server_command(std::string_view print_data_dir, std::string_view words) const {
        return fmt::format(R"cmd(pgbackrest {} --stanza={} --pg1-path="$({})" {})cmd", command_word(config_option()),
                           settings_.stanza, print_data_dir, words);
    }

    // A warning on the console would become a part of the answer.
    Invocation pgbackrest(const std::vector<std::string>& words, const std::string& console_level = "off") const {
        auto invocation = program({"pgbackrest", config_option(), "--stanza=" + settings_.stanza,
                                   "--log-level-stderr=error", "--log-level-console=" + console_level});
        invocation.argv.insert(invocation.argv.end(), words.begin(), words.end());
        for (const auto& variable : postgres::all_libpq_variables()) invocation.environment.emplace_back(variable, "");
        invocation.timeout = longest_silence;
        return invocation;
    }

    static Invocation on_server(const node::HostServer& server, Invocation invocation) {
        invocation.argv.insert(invocation.argv.end(),
                               {"--pg1-path=" + without_trailing_slash(server.data_dir), "--pg1-port=" + server.port,
                                "--pg1-socket-path=" + server.socket_dir});
        return invocation;
    }

    // It prints a line for each file.
    Invocation of_any_length(const std::vector<std::string>& words) const {
        auto invocation = pgbackrest(words, "detail");
        invocation.argv.push_back(repo_option());
        invocation.timeout = no_deadline;
        invocation.silence = std::chrono::hours{1};  // a checkpoint, or the last WAL of a busy server
        return invocation;
    }

    // Newer versions print their warnings about the configuration first, whatever the log level.
    Result<std::string> answer_of(const Invocation& invocation) const {
        return long_output_of(invocation, work_dir_).transform([](std::string text) {
            while (text.starts_with("P00   WARN: ")) text.erase(0, std::min(text.find('\n'), text.size()) + 1);
            return text;
        });
    }

    Result<nlohmann::json> info(std::vector<std::string> words = {}) const {
        words.insert(words.end(), {repo_option(), "--output=json", "info"});
        auto invocation = pgbackrest(words);
        invocation.timeout = 60s;
        const auto text = answer_of(invocation);
        if (!text)
            return fail(text.error().code, text.error().what,
                        "check that pgbackrest is installed, and reaches the repository");

        const auto document = read_json(*text, IfMalformed::discard);
        if (!document.is_array() || document.empty() || !document.front().is_object())
            return fail(ErrorCode::failed, "could not parse the answer of `pgbackrest info`",
                        "if the repository is encrypted, give its cipher and passphrase with --options");
        return document.front();
    }

    Settings settings_;
    int number_;
    std::string work_dir_;
};

}  // namespace

std::unique_ptr<Repository> pgbackrest_repository(const Settings& settings, int number, const std::string& work_dir) {
    return std::make_unique<PgBackRest>(settings, number, work_dir);
}

}  // namespace pgcm::backup
