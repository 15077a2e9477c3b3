#include "server/programs.hpp"

#include <algorithm>
#include <cstdlib>
#include <thread>

#include "os/files.hpp"
#include "os/process.hpp"
#include "postgres/conninfo.hpp"
#include "postgres/libpq_variables.hpp"
#include "server/data_directory/control_data.hpp"

namespace pgcm::server {
namespace {

// A directory in PATH may have links to only some of them.
bool has_server_programs(const std::string& bin_dir) {
    const auto needed = {"/postgres", "/initdb", "/psql", "/pg_controldata", "/pg_basebackup"};
    return is_absolute(bin_dir) &&
           std::ranges::all_of(needed, [&](const char* name) { return !refusal(bin_dir + name, to_run); });
}

// "postgres (PostgreSQL) 15.8 (Debian 15.8-0+deb12u1)" is version 15.
std::string version_in(const std::string& bin_dir) {
    const auto output = output_of(program({bin_dir + "/postgres", "--version"}, owner_name(bin_dir))).value_or("");
    const auto begin = output.find_first_of("0123456789");
    return begin == std::string::npos ? ""
                                      : output.substr(begin, output.find_first_not_of("0123456789", begin) - begin);
}

}  // namespace

std::vector<Installation> packaged_installations() {
    std::vector<Installation> found;
    const auto search = [&](const std::string& parent, std::string_view prefix) {
        for (const auto& name : names_in(parent).value_or(std::vector<std::string>{})) {
            const auto bin_dir = parent + "/" + name + "/bin";
            if (name.starts_with(prefix) && has_server_programs(bin_dir))
                found.push_back({name.substr(prefix.size()), bin_dir});
        }
    };
    search("/usr/lib/postgresql", "");
    search("/usr", "pgsql-");
    std::ranges::stable_sort(found, std::greater{}, [](const auto& one) { return std::atoi(one.version.c_str()); });
    return found;
}

Result<Installation> find_installation(const std::string& version, const std::string& preferred_dir) {
    auto folders = postgres::split(environment("PATH").value_or(""), ':');
    folders.insert(folders.begin(), preferred_dir);
    for (auto& folder : folders) {
        if (is_absolute(folder) && !has_server_programs(folder)) folder = parent_of(real_place(folder + "/postgres"));
        if (!has_server_programs(folder)) continue;
        const auto found = version_in(folder);
        if (!found.empty() && (version.empty() || found == version))
            return Installation{found, without_trailing_slash(folder)};
    }
    for (const auto& installation : packaged_installations())
        if (version.empty() || installation.version == version) return installation;

    const auto wanted = version.empty() ? "PostgreSQL" : "PostgreSQL " + version;
    return fail(ErrorCode::usage, "could not find " + wanted + " in PATH, /usr/lib/postgresql or /usr/pgsql-*",
                "add its bin directory to PATH, or install it: apt-get install postgresql" +
                    (version.empty() ? "" : "-" + version));
}

Invocation installed_program(const std::string& bin_dir, const std::string& name,
                             const std::vector<std::string>& arguments) {
    auto invocation = program({tool(bin_dir, name)});
    invocation.argv.insert(invocation.argv.end(), arguments.begin(), arguments.end());
    for (const auto& variable : postgres::all_libpq_variables()) invocation.environment.emplace_back(variable, "");
    invocation.environment.emplace_back("PGDATA", "");
    return invocation;
}

std::string job_count() {
    return std::to_string(std::clamp(std::thread::hardware_concurrency(), 1U, 8U));
}

}  // namespace pgcm::server
