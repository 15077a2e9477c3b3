#pragma once
// The installations of PostgreSQL on this host, and how their programs are run. All of it blocks.
#include "os/process.hpp"

namespace pgcm::server {

struct Installation {
    std::string version;  // "15"
    std::string bin_dir;
};

// Searches `preferred_dir`, PATH, and then the directories of Debian's and RHEL's packages, newest first. An empty
// `version` matches any. Error: usage.
Result<Installation> find_installation(const std::string& version, const std::string& preferred_dir = {});
// Those in /usr/lib/postgresql and /usr/pgsql-*, newest first.
std::vector<Installation> packaged_installations();

// One of an installation, without libpq's variables.
Invocation installed_program(const std::string& bin_dir, const std::string& name,
                             const std::vector<std::string>& arguments);
// For their option --jobs.
std::string job_count();

}  // namespace pgcm::server
