#pragma once
// Records each command that changes something (commands/change_log.hpp).
#include "options.hpp"

namespace pgcm::cmd {

// Runs the command. `words` are the arguments of pgcm. A record that cannot be written does not fail it.
Result<int> run_audited(const Command& command, const std::vector<std::string>& words, Options& options);

// A process of its own writes the record, which it reads from standard input. So it has a deadline, uses the
// configuration that the command has left, and becomes the agent's user while the command stays root.
inline constexpr std::string_view store_change_command = "internal-store-change",
                                  publish_change_command = "internal-publish-change";
Result<int> record_change(const std::string& config_file, bool publishes);

}  // namespace pgcm::cmd
