#pragma once
// The installations of PostgreSQL on this host, and how their programs are run. All of it blocks.
#include "model/error.hpp"
#include "os/invocation.hpp"

namespace pgcm::bootstrap {

struct Installation {
    std::string version;  // "15"
    std::string bin_dir;
};

// Searches `preferred_dir`, PATH, and then the directories of Debian's and RHEL's packages, newest first. An empty
// `version` matches any. Error: usage.
Result<Installation> find_installation(const std::string& version, const std::string& preferred_dir = {});
// Those in /usr/lib/postgresql and /usr/pgsql-*, newest first.
std::vector<Installation> packaged_installations();

// `run_as` applies only when pgcm runs as root.
Invocation program(std::vector<std::string> words, const std::string& run_as = {});
// Error: the program's last message.
Result<std::string> output_of(const Invocation& invocation);
Result<void> run_program(const Invocation& invocation);

}  // namespace pgcm::bootstrap
