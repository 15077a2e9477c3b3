#pragma once
// Distinguishes a failed login from a server that is unavailable.
#include "model/observation.hpp"

namespace pgcm {

// The server runs, but does not admit pgcm's role; it may well be the primary.
inline bool rejects_login(const Observation& node) {
    const auto& code = node.sqlstate;
    const bool by_libpq = code.empty();  // no password, or TLS
    const bool not_authorized = code.starts_with("28") || code == "42501";
    const bool database_missing = code == "3D000";
    return node.reach == Reach::rejecting && (by_libpq || not_authorized || database_missing);
}

}  // namespace pgcm
