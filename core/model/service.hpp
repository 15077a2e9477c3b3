#pragma once
// Whether a server serves, whatever the cause (PROTOCOL.md, "A server that does not serve").
#include <optional>
#include <string>

#include "model/time.hpp"

namespace pgcm {

// How a new login or a local commit has failed.
struct ServiceFault {
    BootTime since;
    bool is_silent = false;  // there is no answer, rather than an error
    std::string sqlstate;    // may be empty
    std::string message;
    bool operator==(const ServiceFault&) const = default;
};

// When a primary of the cluster was last restarted, and last replaced, for such a fault. In whole seconds.
struct Remedies {
    std::optional<WallTime> restart, failover;
    bool operator==(const Remedies&) const = default;
};

}  // namespace pgcm
