#pragma once
// Runs the programs of a backup or a restore, which may take hours. Blocks.

#include "model/json_reader.hpp"
#include "os/process.hpp"

namespace pgcm::backup {

// Is called several times a second while a program runs. Its error ends the program. May be empty.
using Watch = std::function<Result<void>()>;
// For one that probes the cluster.
Watch once_a_second(Watch watch);

// Of a program that neither prints anything nor works.
inline constexpr milliseconds longest_silence = std::chrono::minutes{10};

// Error: that of `watch`; interrupted, by SIGINT or SIGTERM; or the program could not be started.
Result<Outcome> run_watched(Invocation invocation, const Watch& watch);
// The same, and a program that fails is an error too.
Result<void> run_to_success(const Invocation& invocation, const Watch& watch = {});
// Of a program that has failed.
Error failure_of(const Outcome& outcome, const Invocation& invocation);
// Its standard output, of any length. It passes through a file in `work_dir`.
Result<std::string> long_output_of(const Invocation& invocation, const std::string& work_dir);

}  // namespace pgcm::backup
