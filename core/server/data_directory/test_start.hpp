#pragma once
// Finds out whether the local server would start, while it runs. A second postmaster gets the same configuration and a
// data directory with nothing but pg_control. It loads the libraries, the TLS files and pg_hba.conf, and then stops for
// want of WAL (FACTS.md 60).
#include "model/error.hpp"
#include "model/settings.hpp"
#include "server/data_directory/auto_conf.hpp"

namespace pgcm::server {

// To postgresql.auto.conf.
struct SettingChanges {
    Parameters set;
    std::vector<std::string> reset;
};

// Returns why the server would not start with these changes, or nothing. Blocks, and must run as the server's user.
// Error: the test is impossible, as for a server that a command of the site starts.
Result<std::string> test_start(const ServerSettings& server, const std::string& state_dir,
                               const SettingChanges& changes = {});

// The data directory of such a postmaster. Its links lead into the real one, but it has no data.
bool is_test_start_directory(const std::string& path);

}  // namespace pgcm::server
