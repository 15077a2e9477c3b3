#pragma once
// Why the agents wait longer than timing.suspect_after for a silent node (PROTOCOL.md, "Stalls and outages").
#include <optional>

#include "model/names.hpp"
#include "model/time.hpp"

namespace pgcm {

enum class DelayCause { stalls, slow_answers };

struct FailoverDelay {
    DelayCause cause = DelayCause::stalls;
    milliseconds added{0};
    std::optional<WallTime> until{};  // unless the cause recurs; earlier releases do not tell
    bool operator==(const FailoverDelay&) const = default;
};

}  // namespace pgcm
