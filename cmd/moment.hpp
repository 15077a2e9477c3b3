#pragma once
// A point in time on the command line.
#include <optional>
#include <string_view>

#include "model/time.hpp"

namespace pgcm::cmd {

// A duration before `now` ("2h", "2 hours ago"), or a date with optional time and zone, as pgcm, psql and
// `date --iso-8601` print them. Without a zone it is UTC.
std::optional<WallTime> parse_moment(std::string_view text, WallTime now);
// The same for the future: a duration after `now` ("2h", "in 2 hours"), the next such time of day ("02:00",
// "02:00+01"), or a date.
std::optional<WallTime> parse_future_moment(std::string_view text, WallTime now);

}  // namespace pgcm::cmd
