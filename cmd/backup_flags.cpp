#include "backup_flags.hpp"

#include "input.hpp"
#include "moment.hpp"
#include "planned.hpp"

namespace pgcm::cmd {

std::vector<CLI::Option*> RepositoryFlags::add_to(CLI::App& command) {
    return {command.add_option("--repository", repository, "A directory that all hosts share")->type_name("DIR"),
            command.add_option("--options", options_file, "pgBackRest's options, such as those of an object store")
                ->type_name("FILE"),
            command.add_option("--program", program, "Use this program instead of pgBackRest")->type_name("FILE"),
            command.add_option("--stanza", stanza, "The name in the repository (default: that of the cluster)")
                ->type_name("NAME"),
            command.add_option("--every", every, "Time between backups, or off (default: 1d)")->type_name("DURATION"),
            command.add_option("--full-every", full_every, "Time between full backups (default: 7d)")
                ->type_name("DURATION")};
}

Result<backup::Settings> RepositoryFlags::settings(const std::string& cluster) const {
    const auto interval = every == "off" ? Result<milliseconds>{0ms} : duration_of("--every", every);
    const auto full_interval = duration_of("--full-every", full_every);
    if (!interval || !full_interval) return fail(interval ? full_interval.error() : interval.error());
    backup::Settings settings{stanza.empty() ? cluster : stanza, {}, program, *interval, *full_interval};

    if (!options_file.empty()) {
        auto options = read_text(options_file, 1).and_then([&](const std::string& text) {
            return backup::parse_options(text, input_name(options_file), settings.stanza);
        });
        if (!options) return fail(options.error());
        settings.options = std::move(*options);
    }
    if (!repository.empty()) {
        std::erase_if(settings.options, [](const backup::Option& option) { return option.name == "repo1-path"; });
        settings.options.push_back({"", "repo1-path", without_trailing_slash(repository)});
    }
    return backup::completed(std::move(settings));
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
            ->type_name("NUMBER")};
}

Result<backup::Target> TargetFlags::target(WallTime now) const {
    if (point && point->empty()) return fail(ErrorCode::usage, "--to-point needs a name");
    if (timeline == 0U) return fail(ErrorCode::usage, "--timeline must be 1 or more");

    backup::Target target{std::nullopt, std::nullopt, point.value_or(""), std::nullopt};
    if (timeline) target.timeline = Timeline{*timeline};
    if (!to) return target;

    target.lsn = parse_lsn(*to);
    if (!target.lsn) target.time = parse_moment(*to, now);
    if (target.lsn || target.time) return target;
    return fail(ErrorCode::usage, "--to: \"" + *to + "\" is neither a time nor an LSN",
                "examples: \"2026-05-01 12:30:00+02\", \"10min ago\", 0/3000060; for a restore point use --to-point");
}

backup::CommandOptions backup_options(const ChangeOptions& flags, const Options& options) {
    return {flags.dry_run, progress(options),
            [&](const std::string& plan) { return agree_to_plan(plan, flags, options); }};
}

}  // namespace pgcm::cmd
