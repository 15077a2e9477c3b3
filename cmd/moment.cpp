#include "moment.hpp"

#include <algorithm>
#include <string>

#include "config/encoding.hpp"
#include "config/values.hpp"

namespace pgcm::cmd {
namespace {

// "+02", "-0330" or "+05:30". Other names than those of UTC are ambiguous.
std::optional<std::chrono::minutes> utc_offset(std::string zone) {
    if (zone.empty() || zone == "Z" || zone == "UTC" || zone == "utc" || zone == "GMT") return std::chrono::minutes{0};
    if (zone.size() == 6 && zone[3] == ':') zone.erase(3, 1);
    if (zone.size() == 3) zone += "00";
    if (zone.size() != 5 || zone.find_first_of("+-") != 0) return std::nullopt;
    if (zone.find_first_not_of("0123456789", 1) != std::string::npos) return std::nullopt;

    const int hours = std::stoi(zone.substr(1, 2));
    const int minutes = std::stoi(zone.substr(3));
    if (hours > 15 || minutes > 59) return std::nullopt;
    return std::chrono::minutes{(zone[0] == '-' ? -1 : 1) * (hours * 60 + minutes)};
}

// "9:5" becomes "09:05".
std::string with_leading_zeros(std::string_view text, char separator) {
    std::string padded;
    for (std::size_t begin = 0; begin < text.size();) {
        const auto end = std::min(text.find(separator, begin), text.size());
        if (end - begin == 1) padded += '0';
        padded += text.substr(begin, end + 1 - begin);
        begin = end + 1;
    }
    return padded;
}

}  // namespace

std::optional<WallTime> parse_moment(std::string_view text, WallTime now) {
    text = config::trim_spaces(text);
    constexpr std::string_view ago = " ago";
    const auto duration = config::parse_duration(text.substr(0, text.size() - (text.ends_with(ago) ? ago.size() : 0)));
    if (duration) return now - std::min(*duration, std::chrono::floor<milliseconds>(now.time_since_epoch()));

    const auto date = text.substr(0, text.find_first_not_of("0123456789-"));
    text.remove_prefix(date.size());
    if (text.starts_with('T') || text.starts_with(' ')) text.remove_prefix(1);
    const auto time_of_day = text.substr(0, text.find_first_not_of("0123456789:."));
    text.remove_prefix(time_of_day.size());

    constexpr std::string_view most_exact = "00:00:00.000000";
    auto clock = with_leading_zeros(time_of_day.empty() ? most_exact : time_of_day, ':').substr(0, most_exact.size());
    if (std::ranges::count(clock, ':') == 1) clock += ":00";

    const auto local = parse_time(with_leading_zeros(date, '-') + "T" + clock + "Z");
    const auto offset = utc_offset(std::string{config::trim_spaces(text)});
    if (!local || !offset) return std::nullopt;
    return *local - *offset;
}

std::optional<WallTime> parse_future_moment(std::string_view text, WallTime now) {
    text = config::trim_spaces(text);
    constexpr std::string_view in = "in ";
    if (const auto duration = config::parse_duration(text.substr(text.starts_with(in) ? in.size() : 0)))
        return now + *duration;
    if (text.find(':') > 2) return parse_moment(text, now);

    constexpr std::chrono::days day{1};
    const auto yesterday = format_time(now - day).substr(0, std::string_view{"2026-01-01T"}.size());
    auto moment = parse_moment(yesterday + std::string{text}, now);
    while (moment && *moment <= now) *moment += day;
    return moment;
}

}  // namespace pgcm::cmd
