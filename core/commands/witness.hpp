#pragma once
// The statements of a membership change on a witness. Each call has its own session.
#include "commands/commands.hpp"

namespace pgcm::commands {

// Changes nothing. Error: the server is unreachable or read-only, or its vote would not be independent.
asio::awaitable<Result<void>> check_new_witness(const config::Config& config, config::Witness witness,
                                                const View& view);

// Discards what an earlier attempt, or an earlier cluster of this name, has left.
asio::awaitable<Result<void>> reset_witness_record(const config::Config& config, config::Witness witness);
asio::awaitable<Result<void>> drop_witness_record(const config::Config& config, config::Witness witness);

// The nodes whose agents have logged in since the reset.
asio::awaitable<Result<std::vector<NodeName>>> read_witness_logins(const config::Config& config,
                                                                   config::Witness witness);

// From then on the witness gives no vote to an agent with an older membership.
asio::awaitable<Result<void>> record_on_witness(const config::Config& config, config::Witness witness, Edition edition);

}  // namespace pgcm::commands
