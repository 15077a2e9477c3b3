// `pgcm init --restore`: the first node of a new cluster gets the data of a backup.
#include <fmt/format.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "backup/carry_over.hpp"
#include "backup/commands.hpp"
#include "backup/side_copy.hpp"
#include "bootstrap/programs.hpp"
#include "node/child_call.hpp"
#include "node/cipher.hpp"
#include "os/blocking.hpp"
#include "os/clock.hpp"
#include "server/data_directory/clone_directory.hpp"
#include "server/data_directory/recovery_settings.hpp"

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
Result<void> reset_host_settings(const std::string& data_dir, const bootstrap::HostServer& server) {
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

Result<void> replace_data(Repository& repository, const RestorePlan& plan, const bootstrap::HostServer& server,
                          const std::string& work_dir) {
    const server::ServerFiles files{server.data_dir, server.bin_dir,
                                    server.is_debian_cluster() ? server.config_dir() + "/postgresql.conf" : "",
                                    work_dir + "/server"};
    const SideCopy copy{files, "restored", work_dir + "/run", SideCopy::Host::fresh};
    Timeline timeline;
    const auto forget = [&](const bootstrap::HostServer& restored) {
        return forget_former_cluster(restored).map([&](Timeline begun) { timeline = begun; });
    };

    auto done = copy.restore(repository, plan, {});
    if (done) done = reset_host_settings(copy.path(), server);
    if (done) done = copy.promote(repository, plan.target, forget, {});
    if (done) done = note_departure(copy.path(), timeline, {SystemClock{}.wall(), plan.newest});
    if (!done) {
        (void)copy.remove();
        if (done.error().hint.starts_with("see " + work_dir))
            done.error().hint = "choose an earlier target, or none for the end of the archive";
        return done;
    }

    // That server has never run.
    done = server::remove_side_copy(files, "empty");
    if (done) done = server::swap_side_copies(files, "restored", "empty");
    return done.and_then([&] { return server::remove_side_copy(files, "empty"); });
}

}  // namespace

Result<bootstrap::SetUp> init_from_backup(const std::string& cluster, bootstrap::SetUpRequest request,
                                          const Settings& settings, const Target& target) {
    const auto found = as_owner(bootstrap::HostServer{}.owner, [&] {
        return with_repository(settings, [&](Repository& repository, const std::string&) {
            return plan_without_server(repository, target).map([](const RestorePlan& plan) { return json_text(plan); });
        });
    });
    if (!found) return fail(found.error());
    const auto plan = nlohmann::json::parse(*found).get<RestorePlan>();
    const auto installation = bootstrap::find_installation(std::to_string(plan.backup.version));
    if (!installation) return fail(installation.error());

    auto& source = request.source.emplace();
    source.bin_dir = installation->bin_dir;
    source.what = describe(plan);
    source.restore = [&](const bootstrap::HostServer& server) {
        return as_owner(server.owner, [&] {
            return with_repository(settings, [&](Repository& repository, const std::string& work_dir) {
                return replace_data(repository, plan, server, work_dir).map([] { return std::string{}; });
            });
        });
    };
    source.continue_archive = [&](const bootstrap::HostServer& server, const config::Config& config) {
        return as_owner(server.owner, [&] {
            return store_in_cluster(config, settings)
                .and_then([&](const StoredSettings& stored) { return apply(config, stored); })
                .map([&] { return describe(settings); });
        });
    };
    return bootstrap::init(cluster, request);
}

}  // namespace pgcm::backup
