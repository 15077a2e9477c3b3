#include "backup/inspection.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "backup/major_upgrade.hpp"
#include "backup/retention.hpp"
#include "backup/takeover.hpp"
#include "os/clock.hpp"

namespace pgcm::backup {
namespace {

Result<void> check_keeps_cipher(const Settings& settings, const Settings& present) {
    for (const int number : settings.repositories()) {
        const auto name = option_name(number, "cipher-type"), cipher = present.value_of(name);
        if (cipher.empty() || cipher == "none" || !settings.value_of(name).empty()) continue;
        return fail(ErrorCode::refused,
                    fmt::format("the backups in repo{} are encrypted, and the new options have no cipher", number),
                    fmt::format("give it with --options, or set {}=none there", name));
    }
    return {};
}

}  // namespace

Result<Inspection> inspect_repositories(const Settings& settings, const Settings& present,
                                        const std::string& work_dir) {
    if (!settings.program.empty()) return Inspection{.notes = {settings.program + " decides which backups expire."}};
    const auto repositories = open_repositories(settings, work_dir);
    if (!repositories) return fail(repositories.error());

    const auto warnings = repositories->begin()->second->check_options();
    if (!warnings) return fail(warnings.error());
    Inspection inspection{.notes = *warnings};
    if (!settings.value_of("archive-push-queue-max", "archive-push").empty())
        inspection.notes.emplace_back(
            "With archive-push-queue-max, WAL is dropped during a long outage of the repository.");

    auto effective = settings;
    for (const auto& [number, repository] : *repositories) {
        const auto inventory = repository->inventory();
        if (!inventory) return fail(inventory.error());
        if (settings.is_remote(number)) {
            inspection.notes.push_back(
                fmt::format("repo{} gets only WAL; its own host must take and expire its backups.", number));
            continue;
        }

        for (const auto& option : implied_retention(settings, number, present, inventory->is_empty())) {
            inspection.implied.push_back(option);
            effective.options.push_back(option);
        }
        inspection.notes.push_back(describe_expiry(effective, number, inventory->backups, SystemClock{}.wall()));
    }
    return inspection;
}

Result<Inspection> inspect_for_set_up(const config::Config& config, const Settings& settings, bool takes_over,
                                      const std::string& work_dir) {
    const auto present = read_applied(config.state_dir);
    if (!present) return fail(present.error());
    if (auto kept = check_keeps_cipher(settings, present->settings); !kept) return fail(kept.error());
    auto inspection = inspect_repositories(settings, present->settings, work_dir);
    if (!inspection || !settings.program.empty()) return inspection;

    const auto server = local_server(config);
    const auto state = server.and_then(read_server_state);
    if (!state) return fail(state.error());
    const auto repositories = open_repositories(settings, work_dir);
    if (!repositories) return fail(repositories.error());

    for (const auto& [number, repository] : *repositories) {
        const auto inventory = repository->inventory();
        if (!inventory) return fail(inventory.error());
        if (auto own = check_is_own(*inventory, own_systems(config, state->system_identifier)); !own)
            return fail(own.error());

        const bool is_in_use_here = describe(present->settings, number) == describe(settings, number);
        if (takes_over || is_in_use_here || !inventory->system) continue;
        if (auto free = check_has_no_other_writer(*repository, config, *server); !free) return fail(free.error());
    }
    return inspection;
}

std::string describe_local_expiry(const config::Config& config) {
    const auto settings = read_applied(config.state_dir).value_or(StoredSettings{}).settings;
    if (settings.is_off()) return "This host has no backup settings, and cannot tell which backups will expire.";
    const auto inspection = inspect_repositories(settings, settings, backup_dir_of(config));
    if (!inspection) return "It is not known which backups will expire: " + inspection.error().what;
    return fmt::format("{}", fmt::join(inspection->notes, "\n"));
}

void to_json(nlohmann::json& json, const Inspection& inspection) {
    json = {{"implied", nlohmann::json::object()}, {"notes", inspection.notes}};
    for (const auto& option : inspection.implied) json["implied"][option.name] = option.value;
}

void from_json(const nlohmann::json& json, Inspection& inspection) {
    json.at("notes").get_to(inspection.notes);
    for (const auto& [name, value] : json.at("implied").items()) inspection.implied.push_back({"", name, value});
}

}  // namespace pgcm::backup
