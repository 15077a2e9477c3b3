#pragma once
// The options that `backup`, `restore` and `init --restore` share.
#include "backup/commands.hpp"
#include "options.hpp"

namespace pgcm::cmd {

struct RepositoryFlags {
    std::string repository, options_file, program, stanza;
    std::string every = "1d", full_every = "7d";
    bool takes_over = false;

    // These return the options that they have added: those to read a repository, and all.
    std::vector<CLI::Option*> add_place_to(CLI::App& command);
    std::vector<CLI::Option*> add_to(CLI::App& command);
    // `cluster` is the default of the stanza. Error: usage.
    Result<backup::RepositoryRequest> request(const std::string& cluster) const;
};

struct TargetFlags {
    std::optional<std::string> to, point;
    std::optional<std::uint32_t> timeline;
    bool accepts_partial = false;

    std::vector<CLI::Option*> add_to(CLI::App& command);
    bool is_given() const { return to || point; }
    // With `has_cluster`, its primary is asked what the name of a time zone means. Error: usage.
    Result<backup::Target> target(const Options& options, bool has_cluster) const;
};

backup::CommandOptions backup_options(const ChangeOptions& flags, const Options& options);

}  // namespace pgcm::cmd
