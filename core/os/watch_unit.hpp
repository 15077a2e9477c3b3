#pragma once
// The name of an agent's systemd unit.
#include <string>

namespace pgcm {

// Without ".service". `instance` is empty for the host's default cluster.
inline std::string watch_unit(const std::string& instance) {
    return instance.empty() ? "pgcm-watch" : "pgcm-watch@" + instance;
}

}  // namespace pgcm
