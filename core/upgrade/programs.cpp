#include "upgrade/programs.hpp"

#include <fmt/format.h>

#include <filesystem>
#include <thread>

#include "bootstrap/programs.hpp"
#include "os/process.hpp"
#include "output/units.hpp"
#include "postgres/libpq_variables.hpp"

namespace pgcm::upgrade {
namespace {

constexpr milliseconds rough_statistics_timeout = 5s;

Invocation server_program(const Copy& copy, const std::string& name, const std::vector<std::string>& arguments) {
    auto invocation = bootstrap::program({copy.paths.bin_dir + "/" + name});
    invocation.argv.insert(invocation.argv.end(), arguments.begin(), arguments.end());
    for (const auto& variable : postgres::all_libpq_variables()) invocation.environment.emplace_back(variable, "");
    invocation.environment.emplace_back("PGDATA", "");
    return invocation;
}

std::string job_count() {
    return std::to_string(std::clamp(std::thread::hardware_concurrency(), 1U, 8U));
}

// For a start that only pg_upgrade or a check uses.
std::vector<std::string> private_server_options(const Copy& copy) {
    std::vector<std::string> options{"--external_pid_file=", "--ssl=off", "--logging_collector=off",
                                     "--synchronous_standby_names=", "--default_transaction_read_only=off"};
    if (!copy.paths.config_file.empty()) options.push_back("--config_file=" + copy.paths.config_file);
    return options;
}

// Beside the running server, which has the memory.
const std::vector<std::string> small_server_options{"--shared_buffers=32MB", "--huge_pages=off"};

// pg_upgrade explains a failure in its last lines, and lists the objects in a file.
std::string pg_upgrade_failure(const Outcome& outcome, const std::vector<std::string>& directories) {
    constexpr std::size_t longest = 600;
    std::string text;
    for (const auto& line : postgres::split(outcome.output + outcome.errors, '\n')) {
        if (line.ends_with(" ok")) text.clear();
        if (!line.ends_with(" ok") && !line.starts_with("---") && line != "Failure, exiting") text += line + " ";
    }

    std::error_code ignored;
    for (const auto& directory : directories)
        for (const auto& file : std::filesystem::recursive_directory_iterator{directory, ignored})
            if (file.path().extension() == ".txt")
                text += read_file(file.path().string()).value_or("").value_or("").substr(0, longest);
    return output::printable(text.substr(0, 3 * longest));
}

Result<void> pg_upgrade(const Copy& from, const Copy& to, const std::string& work_dir,
                        std::vector<std::string> arguments, std::vector<std::string> new_options) {
    // Its servers have no TCP port, and their socket is in this private directory.
    const auto hba_file = work_dir + "/pg_hba.conf";
    auto done = remove_tree(work_dir);
    if (done) done = make_directory(work_dir);
    if (done) done = write_file(hba_file, "local all all trust\n");
    if (!done) return done;

    auto old_options = private_server_options(from);
    std::ranges::copy(private_server_options(to), std::back_inserter(new_options));
    new_options.emplace_back("--archive_mode=off");
    for (auto* options : {&old_options, &new_options}) options->push_back("--hba_file=" + hba_file);
    arguments.insert(arguments.end(), {"--old-bindir=" + from.paths.bin_dir, "--new-bindir=" + to.paths.bin_dir,
                                       "--old-datadir=" + from.paths.data_dir, "--new-datadir=" + to.paths.data_dir,
                                       "--old-options=" + output::joined(old_options, shell_quoted, " "),
                                       "--new-options=" + output::joined(new_options, shell_quoted, " "),
                                       "--socketdir=" + work_dir, "--jobs=" + job_count()});

    auto invocation = server_program(to, "pg_upgrade", arguments);
    invocation.argv = shell_command_in(work_dir, "exec " + output::joined(invocation.argv, shell_quoted, " "));
    invocation.timeout = no_deadline;
    const auto outcome = wait_for(invocation);
    if (!outcome) return fail(outcome.error());
    if (!outcome->ok())
        done = fail("pg_upgrade failed: " +
                    pg_upgrade_failure(*outcome, {work_dir, to.paths.data_dir + "/pg_upgrade_output.d"}));
    (void)remove_tree(work_dir);
    return done;
}

}  // namespace

Result<void> run_initdb(const Copy& copy, const Survey& survey) {
    auto arguments = survey.initdb_options;
    // pg_upgrade syncs the directory.
    arguments.insert(arguments.end(), {"--pgdata=" + copy.paths.data_dir, "--username=" + survey.superuser,
                                       "--auth=reject", "--no-sync"});
    if (auto made = make_directories(copy.paths.data_dir); !made) return made;
    return bootstrap::run_program(server_program(copy, "initdb", arguments));
}

Result<std::vector<std::string>> available_extensions(const Copy& copy) {
    std::vector<std::string> arguments{"--single", "-D", copy.paths.data_dir, "--archive_mode=off"};
    std::ranges::copy(private_server_options(copy), std::back_inserter(arguments));
    std::ranges::copy(small_server_options, std::back_inserter(arguments));
    arguments.emplace_back("postgres");

    auto invocation = server_program(copy, "postgres", arguments);
    invocation.input = "SELECT pg_catalog.string_agg(name, '/') AS names FROM pg_catalog.pg_available_extensions\n";
    const auto output = bootstrap::output_of(invocation);
    if (!output)
        return fail(
            ErrorCode::refused,
            fmt::format("PostgreSQL {} does not start with this configuration: {}", copy.version, output.error().what),
            "install the missing library, or change the setting with --set NAME=VALUE");

    // It prints: names = "a/b/c"
    const auto parts = postgres::split(*output, '"');
    return postgres::split(parts.size() > 1 ? parts[1] : "", '/');
}

Result<void> run_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                            const std::string& work_dir) {
    return pg_upgrade(from, to, work_dir, {"--username=" + superuser}, {});
}

Result<void> check_pg_upgrade(const Copy& from, const Copy& to, const std::string& superuser,
                              const std::string& work_dir) {
    return running_server(from).and_then([&](const bootstrap::HostServer& server) {
        return pg_upgrade(from, to, work_dir, {"--check", "--username=" + superuser, "--old-port=" + server.port},
                          small_server_options);
    });
}

Result<void> analyze_all(const Copy& copy, Statistics statistics) {
    const auto server = running_server(copy);
    if (!server) return fail(server.error());

    const bool is_rough = statistics == Statistics::rough;
    auto invocation = server_program(copy, "vacuumdb",
                                     {"--all", "--analyze-only", "--quiet", "--no-password", "--jobs=" + job_count(),
                                      "--host=" + server->socket_dir, "--port=" + server->port});
    if (is_rough && copy.version >= 18) invocation.argv.emplace_back("--missing-stats-only");
    std::erase_if(invocation.environment, [](const auto& variable) { return variable.first == "PGOPTIONS"; });
    invocation.environment.emplace_back(
        "PGOPTIONS",
        std::string{"-c synchronous_commit=local -c statement_timeout=0 -c default_transaction_read_only=off"} +
            (is_rough ? " -c default_statistics_target=1" : ""));
    invocation.timeout = is_rough ? rough_statistics_timeout : no_deadline;
    return bootstrap::run_program(invocation);
}

}  // namespace pgcm::upgrade
