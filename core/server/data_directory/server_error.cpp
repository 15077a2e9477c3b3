#include "server/data_directory/server_error.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <utility>

#include "os/files.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {
namespace {

// The postmaster names this process only when it has failed.
constexpr const char* startup_process = "startup process (PID";

bool begins_server_run(const std::string& line) {
    return line.contains("starting PostgreSQL") || line.contains("redirecting log output");
}

}  // namespace

std::string last_server_error(const std::string& log) {
    std::istringstream lines{log};
    std::string error;
    bool after_error = false;
    for (std::string line; std::getline(lines, line);) {
        const auto has = [&line](const char* text) { return line.contains(text); };
        if (std::exchange(after_error, false) && has("DETAIL:")) error += " " + line.substr(line.find("DETAIL:"));
        if (begins_server_run(line)) error.clear();

        const auto severity = std::min(line.find("FATAL:"), line.find("PANIC:"));
        const bool about_a_client = has("the database system is") || has("terminating connection");
        if (severity == std::string::npos || about_a_client) continue;
        error = line.substr(severity);
        after_error = true;
    }
    return error;
}

std::string exit_error(const std::string& log) {
    const auto error = last_server_error(log);
    if (error.empty()) return {};

    // Processes that end on request log a FATAL line too.
    const auto error_at = log.rfind(error.substr(0, error.find(" DETAIL:")));
    const auto requested_at = log.rfind("shutdown request", error_at);
    if (requested_at != std::string::npos && log.find("database system is shut down", requested_at) > error_at)
        return {};

    const auto rest = log.substr(error_at);
    const auto has = [&rest](const char* text) { return rest.contains(text); };
    // An invalid configuration file ends the postmaster before it logs anything else.
    const bool has_exited =
        has("database system is shut down") || has(startup_process) || error.contains("configuration file");
    return has_exited && !has("shutdown request") && !has("ready to accept") ? error : "";
}

std::string startup_failure(const std::string& log) {
    std::istringstream lines{log};
    std::string failure;
    for (std::string line; std::getline(lines, line);) {
        if (begins_server_run(line)) failure.clear();
        if (line.contains(startup_process)) failure = line;
    }
    return failure;
}

std::string collected_log_tail(const std::string& data_dir) {
    constexpr std::string_view plain_text = "stderr ";
    const auto files = read_file(data_dir + "/current_logfiles").value_or(std::nullopt).value_or("");
    if (!files.starts_with(plain_text)) return {};
    const auto path = files.substr(0, files.find_first_of("\r\n")).substr(plain_text.size());
    return log_tail((std::filesystem::path{data_dir} / path).string());
}

}  // namespace pgcm::server
