// The durations and sizes of config/values.hpp.
#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <charconv>
#include <limits>
#include <span>

#include "config/encoding.hpp"
#include "config/values.hpp"

namespace pgcm::config {
namespace {

struct Unit {
    std::string_view name;
    std::uint64_t factor;
    std::array<std::string_view, 5> spellings;  // in lower case
};

// Ascending, so that printing may go down from the largest.
constexpr std::array duration_units = {
    Unit{"ms", 1, {"ms", "msec", "msecs", "millisecond", "milliseconds"}},
    Unit{"s", 1000, {"s", "sec", "secs", "second", "seconds"}},
    Unit{"m", 60000, {"m", "min", "mins", "minute", "minutes"}},
    Unit{"h", 3600000, {"h", "hr", "hrs", "hour", "hours"}},
    Unit{"d", 86400000, {"d", "day", "days"}},
};
constexpr std::array size_units = {
    Unit{"B", 1, {"b", "byte", "bytes"}},
    Unit{"kB", 1ULL << 10, {"k", "kb", "kib", "kilobyte", "kilobytes"}},
    Unit{"MB", 1ULL << 20, {"m", "mb", "mib", "megabyte", "megabytes"}},
    Unit{"GB", 1ULL << 30, {"g", "gb", "gib", "gigabyte", "gigabytes"}},
    Unit{"TB", 1ULL << 40, {"t", "tb", "tib", "terabyte", "terabytes"}},
};

// What is measured, for the messages.
struct Measure {
    std::string_view noun;
    std::string_view zero;
    std::string_view known_units;
    std::span<const Unit> units;
};
constexpr Measure duration_measure{"duration", "0s", "ms, s, m, h and d", duration_units};
constexpr Measure size_measure{"size", "0B", "B, kB, MB, GB and TB (1024 each)", size_units};

constexpr auto largest_amount = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
constexpr std::string_view number_characters = "0123456789.,";

const Unit* find_unit(const Measure& measure, std::string_view name) {
    const auto lower = boost::to_lower_copy(std::string{name}, std::locale::classic());
    for (const auto& unit : measure.units)
        if (std::ranges::contains(unit.spellings, lower)) return &unit;
    return nullptr;
}

// A comma is not accepted: "1,500" is 1.5 in some countries and 1500 in others.
bool is_decimal(std::string_view number) {
    return !number.empty() && number != "." && std::ranges::count(number, '.') <= 1 &&
           !std::ranges::contains(number, ',');
}

// A decimal number times the factor, rounded down; empty if that is too large.
std::optional<std::uint64_t> scaled(std::string_view number, std::uint64_t factor) {
    const auto point = std::min(number.find('.'), number.size());
    std::uint64_t whole = 0;
    const auto read = std::from_chars(number.data(), number.data() + point, whole);
    if (read.ec == std::errc::result_out_of_range || whole > largest_amount / factor) return std::nullopt;

    std::uint64_t fraction = 0;
    for (auto at = number.size() - 1; at > point; --at)
        fraction = (fraction + static_cast<std::uint64_t>(number[at] - '0') * factor) / 10;
    return whole * factor + fraction;
}

// Removes the text before `end` and returns it.
std::string_view take_until(std::string_view& text, std::size_t end) {
    const auto taken = text.substr(0, end);
    text.remove_prefix(taken.size());
    return taken;
}

// Numbers with units, the largest unit first: "1h 30m".
Result<std::uint64_t> parse_amount(const Measure& measure, std::string_view text) {
    // The hint has no example: a user would copy it, and it may be far from the value that was meant.
    const auto invalid = [&](std::string_view cause) {
        return fail(ErrorCode::usage, fmt::format("{} {}", toml_string(text), cause),
                    fmt::format("write a number and one of the units {}", measure.known_units));
    };
    const auto malformed = fmt::format("is not a {}", measure.noun);

    std::uint64_t sum = 0;
    std::uint64_t previous_factor = largest_amount;
    auto rest = trim_spaces(text);
    do {
        const auto number = take_until(rest, rest.find_first_not_of(number_characters));
        if (number.contains(',')) return invalid("has a comma; the decimal separator is a point");
        if (!is_decimal(number)) return invalid(malformed);

        const auto name = trim_spaces(take_until(rest, rest.find_first_of(number_characters)));
        if (name.empty()) return invalid(rest.empty() ? "has no unit" : malformed);
        const auto* unit = find_unit(measure, name);
        if (unit == nullptr) return invalid("has the unknown unit " + toml_string(name));
        if (unit->factor >= previous_factor) return invalid(malformed);
        previous_factor = unit->factor;

        const auto part = scaled(number, unit->factor);
        if (!part || *part > largest_amount - sum) return invalid("is too large");
        sum += *part;
    } while (!rest.empty());

    if (sum == 0 && text.find_first_of("123456789") != std::string_view::npos)
        return invalid(fmt::format("is less than 1{}", measure.units.front().name));
    return sum;
}

std::string print(const Measure& measure, std::uint64_t number) {
    for (auto unit = measure.units.rbegin(); unit != measure.units.rend(); ++unit)
        if (number != 0 && number % unit->factor == 0) return fmt::format("{}{}", number / unit->factor, unit->name);
    return std::string{measure.zero};
}

}  // namespace

Result<milliseconds> parse_duration(std::string_view text) {
    return parse_amount(duration_measure, text).transform([](std::uint64_t number) {
        return milliseconds{static_cast<std::int64_t>(number)};
    });
}

// A duration of the configuration is never negative; should one come, it shows as it is.
std::string print_duration(milliseconds duration) {
    if (duration < 0ms) return fmt::format("{}ms", duration.count());
    return print(duration_measure, static_cast<std::uint64_t>(duration.count()));
}

Result<std::uint64_t> parse_size(std::string_view text) {
    return parse_amount(size_measure, text);
}

std::string print_size(std::uint64_t bytes) {
    return print(size_measure, bytes);
}

}  // namespace pgcm::config
