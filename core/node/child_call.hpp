#pragma once
// Runs a blocking function in a child process, so that a hung disk or name service does not stop the agent.
#include <boost/asio/awaitable.hpp>
#include <functional>
#include <string>
#include <vector>

#include "model/error.hpp"
#include "model/time.hpp"

namespace pgcm::node {

// The result must be shorter than 64 KiB. `run_as` is a user's name, or empty.
boost::asio::awaitable<Result<std::string>> call_in_child(std::string run_as,
                                                          std::function<Result<std::string>()> function,
                                                          milliseconds timeout = 30s);

// Encodings for another process. A field has no NUL character.
using Fields = std::vector<std::string>;
std::string pack(const Fields& fields);
Fields unpack(std::string_view text);
std::string pack_result(const Result<std::string>& result);
Result<std::string> unpack_result(const std::string& text);

}  // namespace pgcm::node
