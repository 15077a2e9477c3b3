#include "upgrade/programs.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/trim.hpp>
#include <filesystem>

#include "os/process.hpp"
#include "output/units.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/programs.hpp"
#include "upgrade/access.hpp"

namespace pgcm::upgrade {
namespace {

constexpr std::size_t longest_excerpt = 600;

// pg_upgrade explains a failure in its last lines, and refers to a list of objects or to a log. Those are deleted with
// the new copy, so their content becomes part of the message.
std::string pg_upgrade_failure(const Outcome& outcome, const std::vector<std::string>& directories) {
    std::string text;
    for (const auto& line : postgres::split(outcome.output + outcome.errors, '\n')) {
        const bool refers_to_log =
            line.starts_with("Consult the last few lines") || line.starts_with("the probable cause of the failure");
        if (line.ends_with(" ok")) text.clear();
        if (!line.ends_with(" ok") && !line.starts_with("---") && line != "Failure, exiting" && !refers_to_log)
            text += boost::trim_copy(line) + " ";
    }

    std::error_code ignored;
    for (const auto& directory : directories)
        for (const auto& file : std::filesystem::recursive_directory_iterator{directory, ignored}) {
            const auto content = [&] { return read_file(file.path().string()).value_or("").value_or(""); };
            if (file.path().extension() == ".txt") text += content().substr(0, longest_excerpt);
            if (file.path().extension() == ".log") text += errors_in_log(content());
        }
    return output::printable(text.substr(0, 3 * longest_excerpt));
}

// A check that ends with "warning" is followed by its explanation, which refers to a list of objects.
std::vector<std::string> pg_upgrade_warnings(const std::string& output) {
    std::vector<std::string> warnings;
    bool is_in_warning = false;
    for (const auto& padded : postgres::split(output, '\n')) {
        const auto line = boost::trim_copy(padded);
        if (line.ends_with("  warning")) {
            warnings.emplace_back("pg_upgrade:");
            is_in_warning = true;
        } else if (line.starts_with("Checking ") || line.starts_with('*')) {
            is_in_warning = false;
        } else if (is_in_warning && line.ends_with(".txt")) {
            const auto objects = read_file(line).value_or("").value_or("");
            warnings.back() += " " + output::printable(objects.substr(0, longest_excerpt));
        } else if (is_in_warning && !line.ends_with("in the file:")) {
            warnings.back() += " " + output::printable(line);
        }
    }
    return warnings;
}

// A background worker or an event trigger could change a table, which no standby would learn of.
server::ServerOptions private_server_options(const Copy& copy, const std::string& work_dir) {
    auto options = server::trusting_options(work_dir);
    std::ranges::copy(server::isolating_options(copy.version), std::back_inserter(options));
    if (!copy.paths.config_file.empty()) options.push_back("--config_file=" + copy.paths.config_file);
    return options;
}

// Returns its output.
Result<std::string> pg_upgrade(const Copy& from, const Copy& to, const std::string& work_dir,
                               std::vector<std::string> arguments, std::vector<std::string> new_options) {
    const auto prepared = server::prepare_work_dir(work_dir).and_then([&] { return allow_binary_upgrade(to); });
    if (!prepared) return fail(prepared.error());

    const auto old_options = private_server_options(from, work_dir);
    std::ranges::copy(private_server_options(to, work_dir), std::back_inserter(new_options));
    new_options.emplace_back("--archive_mode=off");
    arguments.insert(arguments.end(), {"--old-bindir=" + from.paths.bin_dir, "--new-bindir=" + to.paths.bin_dir,
                                       "--old-datadir=" + from.paths.data_dir, "--new-datadir=" + to.paths.data_dir,
                                       "--old-options=" + output::joined(old_options, shell_quoted, " "),
                                       "--new-options=" + output::joined(new_options, shell_quoted, " "),
                                       "--socketdir=" + work_dir, "--jobs=" + server::job_count()});

    auto invocation = server::installed_program(to.paths.bin_dir, "pg_upgrade", arguments);
    // The sessions of both versions get these options, and the new one has only the old one's triggers.
    invocation.environment.emplace_back("PGOPTIONS", without_event_triggers(from));
    invocation.argv = shell_command_in(work_dir, "exec " + output::joined(invocation.argv, shell_quoted, " "));
    invocation.timeout = no_deadline;
    const auto outcome = wait_for(invocation);
    if (!outcome) return fail(outcome.error());
    Result<std::string> done = outcome->output;
    if (!outcome->ok())
        done = fail("pg_upgrade failed: " +
                    pg_upgrade_failure(*outcome, {work_dir, to.paths.data_dir + "/pg_upgrade_output.d"}));
    (void)remove_tree(work_dir);
    return done;
}

}  // namespace

Result<std::string> configured_value(const Copy& copy, const std::string& name) {
    auto invocation =
        server::installed_program(copy.paths.bin_dir, "postgres", {"-C", name, "-D", copy.paths.data_dir});
    if (!copy.paths.config_file.empty()) invocation.argv.push_back("--config_file=" + copy.paths.config_file);
    return output_of(invocation).transform([](const std::string& text) { return boost::trim_copy(text); });
}

std::string without_event_triggers(const Copy& copy) {
    return server::has_login_triggers(copy.version) ? " -c event_triggers=off" : "";
}

Result<void> allow_binary_upgrade(const Copy& copy) {
    if (copy.version != 17) return {};
    return server::set_parameters(copy.paths.data_dir, {{std::string{binary_upgrade_obstacle}, "-1"}});
}

Result<void> check_binary_upgrade(const Copy& copy) {
    if (copy.version != 17) return {};
    auto invocation =
        server::installed_program(copy.paths.bin_dir, "postgres", {"-C", "port", "-b", "-D", copy.paths.data_dir});
    if (!copy.paths.config_file.empty()) invocation.argv.push_back("--config_file=" + copy.paths.config_file);
    const auto outcome = wait_for(invocation);
    if (!outcome) return fail(outcome.error());
    if (outcome->ok() || !outcome->errors.contains(binary_upgrade_obstacle)) return {};
    return fail(
        ErrorCode::refused,
        fmt::format("before 17.6, PostgreSQL 17 does not start for pg_upgrade with a limit in {}",
                    binary_upgrade_obstacle),
        fmt::format("install its latest minor release; or run `pgcm settings {0}=-1`, and give the limit to the "
                    "new version with --set {0}=VALUE",
                    binary_upgrade_obstacle));
}

Result<void> run_initdb(const Copy& old_copy, const Copy& copy, const Survey& survey) {
    const auto access = access_of(old_copy);
    if (!access) return fail(access.error());

    auto arguments = survey.initdb_options;
    arguments.insert(arguments.end(), {"--pgdata=" + copy.paths.data_dir, "--username=" + survey.superuser,
                                       "--auth=reject", "--no-sync"});
    if (access->allows_group()) arguments.emplace_back("--allow-group-access");
    if (auto made = create_directory_like(copy.paths.data_dir, old_copy.paths.data_dir); !made) return made;
    if (!copy.wal_dir.empty()) {
        arguments.push_back("--waldir=" + copy.wal_dir);
        if (auto made = create_directory_like(copy.wal_dir, old_copy.paths.data_dir + "/pg_wal"); !made) return made;
    }
    server::remove_empty_lost_and_found(copy.paths.data_dir);
    return run_program(server::installed_program(copy.paths.bin_dir, "initdb", arguments)).and_then([&] {
        return apply_access(*access, copy, AccessSync::by_caller);
    });
}

Result<void> sync_data_directory(const Copy& copy) {
    auto invocation =
        server::installed_program(copy.paths.bin_dir, "initdb", {"--sync-only", "--pgdata=" + copy.paths.data_dir});
    invocation.timeout = no_deadline;
    return run_program(invocation);
}

Result<void> run_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser, const std::string& work_dir,
                            FileTransfer method) {
    std::vector<std::string> arguments{"--username=" + superuser};
    if (method != FileTransfer::copy) arguments.push_back(fmt::format("--{}", name_of(method)));
    if (to.version >= 15) arguments.emplace_back("--no-sync");
    // They are gathered anew anyway. Their import runs the input functions of the site's types, which may fail.
    if (to.version >= 18) arguments.emplace_back("--no-statistics");
    const auto access = access_of(from);
    if (!access) return fail(access.error());

    const auto done = pg_upgrade(from, to, work_dir, arguments, {});
    if (done) return apply_access(*access, to, AccessSync::by_caller);
    // The old copy uses the same locations for its tablespaces.
    (void)apply_access(*access, to, AccessSync::by_caller);
    return fail(done.error());
}

Result<std::vector<std::string>> check_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                                                  const std::string& work_dir) {
    return running_server(from).and_then([&](const node::HostServer& server) {
        // Without --retain, it deletes the lists that its warnings refer to.
        const std::vector<std::string> arguments{"--check", "--retain", "--username=" + superuser,
                                                 "--old-port=" + server.port};
        return pg_upgrade(from, to, work_dir, arguments, server::small_server_options).transform(pg_upgrade_warnings);
    });
}

std::string errors_in_log(const std::string& log) {
    std::vector<std::string> errors;
    for (const auto& line : postgres::split(log, '\n')) {
        const auto has = [&](std::string_view part) { return line.contains(part); };
        // "from TOC entry 215; 1259 16400 VIEW name owner" ends with the object.
        if (has("from TOC entry") || has(": error: ") || has("FATAL: ") || has("ERROR: ")) errors.push_back(line);
    }
    return output::printable(without_secrets(fmt::format("{}", fmt::join(errors, "; ")).substr(0, longest_excerpt)));
}

}  // namespace pgcm::upgrade
