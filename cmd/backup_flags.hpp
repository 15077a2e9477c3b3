#pragma once
// The options that `backup`, `restore` and `init --restore` share.
#include "backup/commands.hpp"
#include "options.hpp"

namespace pgcm::cmd {

struct RepositoryFlags {
    std::string repository, options_file, program, stanza;
    std::string every = "1d", full_every = "7d";

    // Returns the options that it has added.
    std::vector<CLI::Option*> add_to(CLI::App& command);
    // `cluster` is the default of the stanza. Error: usage.
    Result<backup::Settings> settings(const std::string& cluster) const;
};

struct TargetFlags {
    std::optional<std::string> to, point;
    std::optional<std::uint32_t> timeline;

    std::vector<CLI::Option*> add_to(CLI::App& command);
    bool is_given() const { return to || point; }
    // Error: usage.
    Result<backup::Target> target(WallTime now) const;
};

backup::CommandOptions backup_options(const ChangeOptions& flags, const Options& options);

}  // namespace pgcm::cmd
