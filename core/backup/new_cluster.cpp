// `pgcm init --restore`: the first node of a new cluster gets the data of a backup.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "backup/archive.hpp"
#include "backup/carry_over.hpp"
#include "backup/commands.hpp"
#include "backup/inspection.hpp"
#include "backup/major_upgrade.hpp"
#include "backup/side_copy.hpp"
#include "backup/takeover.hpp"
#include "model/json_reader.hpp"
#include "node/child_call.hpp"
#include "node/cipher.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/recovery_settings.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {
namespace {

// The repository and the data belong to the server's user, also when root runs the command.
Result<std::string> as_owner(const std::string& owner, std::function<Result<std::string>()> function) {
    return block_on(node::call_in_child(is_superuser() ? owner : "", std::move(function), no_deadline));
}

// There is no state directory yet.
template <class Use>
Result<std::string> with_repository(const Settings& settings, Use use) {
    const auto work_dir = (std::filesystem::temp_directory_path() / ("pgcm-" + node::random_secret())).string();
    auto result = open_repository(settings, work_dir).and_then([&](const auto& repository) {
        return use(*repository, work_dir);
    });
    (void)remove_tree(work_dir);
    return result;
}

// The backup has the settings of the host on which it was taken.
Result<void> reset_host_settings(const std::string& data_dir, const node::HostServer& server) {
    std::vector<std::string> names{server::recovery_targets.begin(), server::recovery_targets.end()};
    names.insert(names.end(), {"primary_conninfo", "primary_slot_name", "recovery_target_timeline",
                               "recovery_min_apply_delay", "restore_command", "listen_addresses", "port",
                               "unix_socket_directories", "synchronized_standby_slots"});
    const auto path = data_dir + "/postgresql.auto.conf";
    const auto text = read_file(path);
    if (!text) return fail(text.error());

    // The server keeps its WAL until the backup settings are applied.
    server::Parameters parameters{{"synchronous_standby_names", ""}, {"archive_mode", "on"}, {"archive_command", ""}};
    auto done =
        write_file(path, server::with_parameters(server::without_parameters(text->value_or(""), names), parameters));
    if (!done || server.is_debian_cluster()) return done;

    // A backup of Debian's layout has no configuration files.
    for (const auto* name : {"postgresql.conf", "pg_hba.conf", "pg_ident.conf"})
        if (done && !exists(data_dir + "/" + name).value_or(true))
            done = read_file(server.data_dir + "/" + name).and_then([&](const auto& fresh) {
                return write_file(data_dir + "/" + name, fresh.value_or(""));
            });
    return done.and_then([&] {
        return append_line(data_dir + "/postgresql.conf",
                           fmt::format("port = {}\nlisten_addresses = 'localhost'\nunix_socket_directories = {}",
                                       server.port, server::configuration_quoted(server.socket_dir)));
    });
}

// Returns the draft of the plan and the notes on the repository, as JSON.
Result<std::string> draft_and_notes(Repository& repository, const Settings& settings, const Target& target,
                                    bool asks_servers, const std::string& work_dir) {
    const auto draft = plan_without_server(repository, target);
    if (!draft) return fail(draft.error());
    if (asks_servers)
        if (auto down = last_writers(repository).and_then(check_servers_are_down); !down) return fail(down.error());
    return inspect_repositories(settings, {}, work_dir).transform([&](const Inspection& inspection) {
        return json_text({{"plan", *draft}, {"inspection", inspection}});
    });
}

struct NewData {
    RestorePlan draft;
    Target target;
    bool takes_over = false;
};

// Returns how far it has replayed.
Result<std::string> restore_and_promote(Repository& repository, const NewData& data, const SideCopy& copy,
                                        const node::HostServer& server) {
    const auto before = repository.wal_files(data.draft.backup);
    if (!before) return fail(before.error());
    // Another one, if the target is before a major upgrade.
    const auto newest = Archive::at(repository, WallTime::max());
    if (!newest) return fail(newest.error());
    auto addresses = last_writers(repository);
    if (!addresses) return fail(addresses.error());
    const auto plan =
        copy.restore(repository, data.draft, {})
            .and_then([&] { return reset_host_settings(copy.path(), server); })
            .and_then([&] { return complete_plan(repository, data.draft, data.target, copy.files(), false); });
    if (!plan) return fail(plan.error());

    Timeline timeline;
    std::string detail;
    const auto forget = [&](const node::HostServer& restored, const std::string& reached) {
        detail = reached;
        addresses->merge(former_addresses(restored));
        return forget_former_cluster(restored).transform([&](Timeline begun) { timeline = begun; });
    };
    if (auto promoted = copy.promote(repository, *plan, forget, {}); !promoted) return fail(promoted.error());
    // The server takes a history file that it could not fetch for one that does not exist.
    if (before->timelines().contains(timeline))
        return fail("the copy got the timeline " + to_string(timeline) + ", which is in use",
                    "check the repository, and retry");
    if (!data.takes_over)
        if (auto free = check_is_abandoned(repository, newest->backups().back(), newest->listing(), *addresses); !free)
            return fail(free.error());

    const Departure departure{SystemClock{}.wall(), plan->newest, Departure::Kind::new_cluster};
    return note_departure(copy.path(), timeline, departure).transform([&] { return detail; });
}

Result<std::string> replace_data(Repository& repository, const NewData& data, const node::HostServer& server,
                                 const std::string& work_dir) {
    const server::ServerFiles files{server.data_dir, server.bin_dir,
                                    server.is_debian_cluster() ? server.config_dir() + "/postgresql.conf" : "",
                                    work_dir + "/server"};
    const SideCopy copy{files, "restored", work_dir + "/run", SideCopy::Host::fresh};
    auto reached = restore_and_promote(repository, data, copy, server);
    if (!reached) {
        (void)copy.remove();
        if (reached.error().hint.starts_with("see " + work_dir))
            reached.error().hint = "correct that and retry, or choose an earlier target";
        return reached;
    }

    // That server has never run.
    return server::remove_side_copy(files, "empty")
        .and_then([&] { return server::swap_side_copies(files, "restored", "empty"); })
        .and_then([&] { return server::remove_side_copy(files, "empty"); })
        .and_then([&] { return reached; });
}

// The stanza takes only the WAL of its newest system. A backup in it proves that an earlier one is of the same cluster.
Result<void> link_to_stanza(const config::Config& config, const Settings& settings, const Backup& restored) {
    const auto inventory = open_repository(settings, backup_dir_of(config)).and_then([](const auto& opened) {
        return opened->inventory();
    });
    if (!inventory) return fail(inventory.error());
    if (!inventory->system || inventory->system == restored.system_identifier) return {};
    return store_own_systems(config, {restored.system_identifier, *inventory->system});
}

}  // namespace

Result<bootstrap::SetUp> init_from_backup(const std::string& cluster, bootstrap::SetUpRequest request,
                                          const RepositoryRequest& repository, const Target& target,
                                          const commands::Agree& announce) {
    auto settings = repository.settings;
    // On a node, init has the clearer refusal. The servers are asked again after the recovery.
    const bool asks_servers = !repository.takes_over && !exists(request.config_file).value_or(false);
    const auto found = as_owner(node::HostServer{}.owner, [&] {
        return with_repository(settings, [&](Repository& opened, const std::string& work_dir) {
            return draft_and_notes(opened, settings, target, asks_servers, work_dir);
        });
    });
    if (!found) return fail(found.error());
    const auto document = read_json(*found);
    const auto plan = document.at("plan").get<RestorePlan>();
    const auto installation = server::find_installation(std::to_string(plan.backup.version));
    if (!installation) return fail(installation.error());

    auto inspection = document.at("inspection").get<Inspection>();
    std::ranges::copy(inspection.implied, std::back_inserter(settings.options));
    std::ranges::copy(repository.notes, std::back_inserter(inspection.notes));
    const auto text =
        fmt::format("The new cluster will archive to {}.\n{}", describe(settings), fmt::join(inspection.notes, "\n"));
    if (auto shown = announce(text); !shown) return fail(shown.error());

    auto& source = request.source.emplace();
    source.bin_dir = installation->bin_dir;
    source.what = describe(plan);
    source.restore = [&](const node::HostServer& server) {
        return as_owner(server.owner, [&] {
            return with_repository(settings, [&](Repository& opened, const std::string& work_dir) {
                return replace_data(opened, {plan, target, repository.takes_over}, server, work_dir);
            });
        });
    };
    source.continue_archive = [&](const node::HostServer& server, const config::Config& config) {
        return as_owner(server.owner, [&] {
            return link_to_stanza(config, settings, plan.backup)
                .and_then([&] { return store_in_cluster(config, settings); })
                .and_then([&](const StoredSettings& stored) { return apply(config, stored); })
                .transform([&] { return describe(settings); });
        });
    };
    return bootstrap::init(cluster, request);
}

}  // namespace pgcm::backup
