#include "backup_flags.hpp"

#include "backup/options_file.hpp"
#include "backup/time_zone.hpp"
#include "config/encoding.hpp"
#include "input.hpp"
#include "moment.hpp"
#include "planned.hpp"

namespace pgcm::cmd {
namespace {

// pgBackRest reads the files of conf.d with its own, and sites keep their secrets there.
Result<std::vector<backup::OptionsFile>> read_options_files(const std::string& path) {
    std::vector paths{path};
    const auto folder = (path == "/etc/pgbackrest.conf" ? "/etc/pgbackrest" : parent_of(path)) + "/conf.d";
    if (base_name(path) == "pgbackrest.conf" && exists(folder).value_or(true)) {
        const auto names = names_in(folder);
        if (!names) return fail(ErrorCode::usage, names.error().what);
        for (const auto& name : *names)
            if (name.ends_with(".conf")) paths.push_back(folder + "/" + name);
    }

    std::vector<backup::OptionsFile> files;
    for (const auto& one : paths) {
        const auto text = read_text(one, 1);
        if (!text) return fail(text.error());
        files.push_back({input_name(one), *text});
    }
    return files;
}

// "2026-05-01 12:30:00 EST". Empty: it has another form.
Result<std::optional<WallTime>> parse_with_zone_name(std::string_view text, const Options& options, bool has_cluster) {
    text = config::trim_spaces(text);
    const auto blank = text.rfind(' ');
    if (blank == std::string_view::npos) return std::nullopt;
    const auto local = parse_moment(std::string{text.substr(0, blank)} + " UTC", options.clock.wall());
    const std::string zone{text.substr(blank + 1)};
    if (!local) return std::nullopt;

    if (const auto config = has_cluster ? options.configuration_to_connect(false) : fail("no cluster"))
        if (const auto moment = backup::moment_by_server(*config, *local, zone)) return moment;
    if (const auto moment = backup::moment_by_abbreviation(*local, zone)) return moment;
    return fail(ErrorCode::usage, "--to: the time zone \"" + zone + "\" is unknown or ambiguous",
                "give its offset, as in \"2026-05-01 12:30:00-06\"");
}

}  // namespace

std::vector<CLI::Option*> RepositoryFlags::add_place_to(CLI::App& command) {
    return {command.add_option("--repository", repository, "A directory that all hosts share")->type_name("DIR"),
            command.add_option("--options", options_file, "pgBackRest's options, such as those of an object store")
                ->type_name("FILE"),
            command.add_option("--program", program, "Use this program instead of pgBackRest")->type_name("FILE"),
            command.add_option("--stanza", stanza, "The name in the repository (default: that of the cluster)")
                ->type_name("NAME")};
}

std::vector<CLI::Option*> RepositoryFlags::add_to(CLI::App& command) {
    auto added = add_place_to(command);
    added.push_back(
        command.add_option("--every", every, "Time between backups, or off (default: 1d)")->type_name("DURATION"));
    added.push_back(command.add_option("--full-every", full_every, "Time between full backups (default: 7d)")
                        ->type_name("DURATION"));
    added.push_back(
        command.add_flag("--take-over", takes_over, "Use the repository although another cluster seems to"));
    return added;
}

Result<backup::RepositoryRequest> RepositoryFlags::request(const std::string& cluster) const {
    const auto interval = every == "off" ? Result<milliseconds>{0ms} : duration_of("--every", every);
    const auto full_interval = duration_of("--full-every", full_every);
    if (!interval || !full_interval) return fail(interval ? full_interval.error() : interval.error());
    const auto files = options_file.empty() ? std::vector<backup::OptionsFile>{} : read_options_files(options_file);
    if (!files) return fail(files.error());
    const auto site = backup::read_options(*files, stanza, cluster);
    if (!site) return fail(site.error());

    backup::Settings settings{site->stanza, site->options, program, *interval, *full_interval};
    if (!repository.empty()) {
        std::erase_if(settings.options, [](const backup::Option& option) { return option.name == "repo1-path"; });
        settings.options.push_back({"", "repo1-path", without_trailing_slash(repository)});
    }
    for (const int number : settings.repositories()) {
        const auto variable = "PGBACKREST_REPO" + std::to_string(number) + "_CIPHER_TYPE";
        if (environment(variable.c_str()).value_or("none") != "none" &&
            settings.value_of(backup::option_name(number, "cipher-type")).empty())
            return fail(ErrorCode::usage, variable + " is set, but the servers do not get this environment",
                        "give the cipher and its passphrase with --options");
    }
    return backup::completed(std::move(settings)).transform([&](const backup::Settings& complete) {
        return backup::RepositoryRequest{complete, site->notes, takes_over};
    });
}

std::vector<CLI::Option*> TargetFlags::add_to(CLI::App& command) {
    auto* to_option = command.add_option("--to", to, "A time (UTC unless it has a zone), \"10min ago\", or an LSN")
                          ->type_name("TARGET");
    return {
        to_option,
        command.add_option("--to-point", point, "A name given to pg_create_restore_point()")
            ->type_name("NAME")
            ->excludes(to_option),
        command.add_option("--timeline", timeline, "The timeline to follow (default: the one in use at the target)")
            ->type_name("NUMBER"),
        command.add_flag("--partial", accepts_partial, "Accept a result that stops short of the target")};
}

Result<backup::Target> TargetFlags::target(const Options& options, bool has_cluster) const {
    if (point && point->empty()) return fail(ErrorCode::usage, "--to-point needs a name");
    if (timeline == 0U) return fail(ErrorCode::usage, "--timeline must be 1 or more");

    backup::Target target{std::nullopt, std::nullopt, point.value_or(""), std::nullopt, accepts_partial};
    if (timeline) target.timeline = Timeline{*timeline};
    if (!to) return target;

    target.lsn = parse_lsn(*to);
    if (!target.lsn) target.time = parse_moment(*to, options.clock.wall());
    if (target.lsn || target.time) return target;

    const auto with_zone = parse_with_zone_name(*to, options, has_cluster);
    if (!with_zone) return fail(with_zone.error());
    target.time = *with_zone;
    if (target.time) return target;
    return fail(ErrorCode::usage, "--to: \"" + *to + "\" is neither a time nor an LSN",
                "examples: \"2026-05-01 12:30:00+02\", \"10min ago\", 0/3000060; for a restore point use --to-point");
}

backup::CommandOptions backup_options(const ChangeOptions& flags, const Options& options) {
    return {flags.dry_run, progress(options),
            [&](const std::string& plan) { return agree_to_plan(plan, flags, options); }};
}

}  // namespace pgcm::cmd
