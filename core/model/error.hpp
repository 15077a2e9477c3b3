#pragma once
// What can go wrong, as a value. cmd/exit.hpp maps the code to an exit status, once.
#include <expected>
#include <string>
#include <utility>

namespace pgcm {

enum class ErrorCode {
    failed,       // tried and did not work
    usage,        // the command line, the configuration or an input document is wrong; nothing was changed
    refused,      // a safety rule holds it back
    parted,       // the same: the local server has WAL that is not in the history of the primary
    busy,         // another pgcm works on this node
    timeout,      // a deadline passed
    interrupted,  // a signal ended it
    no_recovery,  // failed: the server was started, and its startup process exited
};

struct Error {
    ErrorCode code = ErrorCode::failed;
    std::string what;  // what happened, and to what; no trailing stop, never a secret
    std::string hint;  // what to do about it; may be empty
};

template <class T>
using Result = std::expected<T, Error>;

inline std::unexpected<Error> fail(ErrorCode code, std::string what, std::string hint = {}) {
    return std::unexpected<Error>(Error{code, std::move(what), std::move(hint)});
}
inline std::unexpected<Error> fail(std::string what, std::string hint = {}) {
    return fail(ErrorCode::failed, std::move(what), std::move(hint));
}
inline std::unexpected<Error> fail(Error error) {
    return std::unexpected<Error>(std::move(error));
}

}  // namespace pgcm
