// The repository behind a site's own program. pgcm-backup(1) defines its subcommands.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "backup/repository.hpp"
#include "model/json_reader.hpp"
#include "node/cipher.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {
namespace {

class SiteProgram final : public Repository {
  public:
    SiteProgram(std::string program, std::string work_dir)
        : program_(std::move(program)), work_dir_(std::move(work_dir)) {}

    std::string archive_command() const override { return command_word(program_) + R"( push "%p" %f)"; }
    std::string restore_command() const override { return command_word(program_) + R"( fetch %f "%p")"; }

    Result<std::vector<std::string>> check_options() override { return {}; }

    Result<void> create(const node::HostServer& primary, const Systems& /*own*/) override {
        return run_to_success(on_server(primary, {"create"}));
    }

    Result<void> test(std::uint64_t system_identifier) override {
        return run_to_success(call({"test", std::to_string(system_identifier)}));
    }

    Result<void> back_up(const node::HostServer& primary, BackupOrder order, const Watch& watch) override {
        const auto invocation =
            on_server(primary, {"backup", order.is_full ? "full" : "incremental", order.keeps_old ? "keep" : "expire"});
        return run_to_success(invocation, watch);
    }

    Result<Inventory> inventory() override {
        return backups().transform([](const Backups& all) { return Inventory{.backups = all}; });
    }

    Result<Addresses> writers(const Backup& /*backup*/) override { return {}; }

    Result<Backups> backups() override {
        return list([](const nlohmann::json& entries) {
            auto found = entries.get<Backups>();
            std::ranges::stable_sort(found, {}, &Backup::ended);
            return found;
        });
    }

    Result<Tablespaces> tablespaces(const Backup& backup) override {
        return list([&](const nlohmann::json& entries) {
            for (const auto& entry : entries)
                if (entry.at("label") == backup.label) return entry.value("tablespaces", Tablespaces{});
            throw std::out_of_range{"it no longer has " + backup.label};
        });
    }

    Result<ArchiveListing> wal_files(const Backup& backup) override {
        return long_output_of(call({"wal", backup.label}), work_dir_).transform([](const std::string& text) {
            const auto names = postgres::split(text, '\n');
            return ArchiveListing{{names.begin(), names.end()}};
        });
    }

    Result<std::string> history(const Backup& /*backup*/, Timeline timeline) override {
        const auto path = work_dir_ + "/history." + node::random_secret();
        const auto text =
            run_to_success(call({"fetch", history_name(timeline), path})).and_then([&] { return read_file(path); });
        (void)remove_file(path);
        return text.transform([](const std::optional<std::string>& content) { return content.value_or(""); });
    }

    Result<void> restore(const Backup& backup, const std::string& directory, const Tablespaces& places,
                         const Watch& watch) override {
        auto invocation = call({"restore", backup.label, directory});
        for (const auto& [oid, place] : places) invocation.argv.push_back(fmt::format("{}={}", oid, place));
        return run_to_success(invocation, watch);
    }

  private:
    Invocation call(std::vector<std::string> words) const {
        words.insert(words.begin(), program_);
        auto invocation = program(std::move(words));
        invocation.timeout = no_deadline;
        invocation.silence = longest_silence;
        return invocation;
    }

    Invocation on_server(const node::HostServer& server, std::vector<std::string> words) const {
        auto invocation = call(std::move(words));
        invocation.environment = {{"PGDATA", server.data_dir},
                                  {"PGHOST", server.socket_dir},
                                  {"PGPORT", server.port},
                                  {"PATH", server.bin_dir + ":" + environment("PATH").value_or("/usr/bin:/bin")}};
        return invocation;
    }

    template <class Read>
    Result<std::invoke_result_t<Read, nlohmann::json>> list(Read read) const try {
        return long_output_of(call({"list"}), work_dir_).transform([&](const std::string& text) {
            return read(read_json(text));
        });
    } catch (const std::exception& error) {
        return fail(fmt::format("could not parse the answer of `{} list`: {}", program_, error.what()),
                    "see pgcm-backup(1)");
    }

    std::string program_, work_dir_;
};

}  // namespace

std::unique_ptr<Repository> site_repository(const std::string& program, const std::string& work_dir) {
    return std::make_unique<SiteProgram>(program, work_dir);
}

}  // namespace pgcm::backup
