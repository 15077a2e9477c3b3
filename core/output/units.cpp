#include "output/units.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/locale/utf.hpp>
#include <cctype>
#include <cmath>
#include <set>

#include "model/assert.hpp"

namespace pgcm::output {
namespace {

struct Range {
    char32_t first;
    char32_t last;
};

// Characters that take no column, and those that take two; coarse blocks of Unicode 15.
constexpr Range narrow_none[] = {{0x0300, 0x036F}, {0x0483, 0x0489}, {0x0591, 0x05BD}, {0x064B, 0x065F},
                                 {0x0E31, 0x0E31}, {0x0E34, 0x0E3A}, {0x0E47, 0x0E4E}, {0x1AB0, 0x1AFF},
                                 {0x1DC0, 0x1DFF}, {0x200B, 0x200D}, {0x20D0, 0x20FF}, {0x302A, 0x302D},
                                 {0x3099, 0x309A}, {0xFE00, 0xFE0F}, {0xFE20, 0xFE2F}, {0xE0100, 0xE01EF}};
constexpr Range wide[] = {{0x1100, 0x115F},  {0x2E80, 0x303E},   {0x3041, 0xA4CF},   {0xA960, 0xA97F},
                          {0xAC00, 0xD7A3},  {0xF900, 0xFAFF},   {0xFE30, 0xFE6F},   {0xFF00, 0xFF60},
                          {0xFFE0, 0xFFE6},  {0x1F300, 0x1F64F}, {0x1F680, 0x1F6FF}, {0x1F900, 0x1FAFF},
                          {0x20000, 0x3FFFD}};
// They change what a terminal shows without being seen: C0, DEL, C1, direction marks, line separators, BOM, tags.
constexpr Range unsafe[] = {{0x00, 0x1F},     {0x7F, 0x9F},     {0x061C, 0x061C},  {0x180E, 0x180E},
                            {0x200E, 0x200F}, {0x2028, 0x202E}, {0x2060, 0x206F},  {0xD800, 0xDFFF},
                            {0xFEFF, 0xFEFF}, {0xFFF9, 0xFFFB}, {0xE0000, 0xE007F}};

template <std::size_t n>
bool in(const Range (&ranges)[n], char32_t c) {
    return std::ranges::any_of(ranges, [c](const Range& range) { return c >= range.first && c <= range.last; });
}

struct Character {
    char32_t code = 0;
    std::size_t bytes = 0;  // 0: not UTF-8
};

Character decode(std::string_view text) {
    using boost::locale::utf::utf_traits;
    const char* next = text.data();
    const auto code = utf_traits<char>::decode(next, text.data() + text.size());
    if (!boost::locale::utf::is_valid_codepoint(code)) return {};
    return {code, static_cast<std::size_t>(next - text.data())};
}

std::size_t columns_of(char32_t code) {
    return in(narrow_none, code) ? 0 : in(wide, code) ? 2 : 1;
}

class Filler {
  public:
    Filler(const std::optional<NodeName>& node, const Facts& facts) : node_(node), facts_(facts) {}

    // A pattern without brackets; empty when a gap stays empty.
    std::optional<std::string> part(std::string_view pattern) {
        std::string out;
        while (!pattern.empty()) {
            const auto open = std::min(pattern.find('{'), pattern.size());
            out += pattern.substr(0, open);
            pattern.remove_prefix(open);
            if (pattern.empty()) break;
            const auto close = pattern.find('}');
            PGCM_ASSERT(close != std::string_view::npos);
            const auto text = gap(pattern.substr(1, close - 1));
            if (!text) return std::nullopt;
            out += *text;
            pattern.remove_prefix(close + 1);
        }
        return out;
    }

    // The facts that no gap took.
    std::string rest() const {
        std::string out;
        for (const auto& fact : facts_) {
            if (used_.contains(fact.key)) continue;
            auto key = fact.key;
            for (const std::string_view unit : {"_bytes", "_ms"})
                if (key.ends_with(unit)) key.erase(key.size() - unit.size());
            std::ranges::replace(key, '_', ' ');
            const auto value = told(fact);
            out += (out.empty() ? "" : ", ") + printable(key) + (value.empty() ? "" : " " + value);
        }
        return out.empty() ? "" : " (" + out + ")";
    }

  private:
    std::optional<std::string> gap(std::string_view inside) {
        const auto bar = inside.find('|');
        auto key = inside.substr(0, bar);
        const bool quoted = key.ends_with(":q");
        if (quoted) key.remove_suffix(2);
        used_.emplace(key);
        if (key == "node" && node_) return printable(node_->str());
        for (const auto& fact : facts_) {
            if (fact.key != key) continue;
            if (quoted) return "'" + told(fact) + "'";
            if (auto text = told(fact); !text.empty()) return text;
        }
        if (bar == std::string_view::npos) return std::nullopt;
        return std::string{inside.substr(bar + 1)};
    }

    const std::optional<NodeName>& node_;
    const Facts& facts_;
    std::set<std::string, std::less<>> used_;
};

}  // namespace

std::string size(std::uint64_t bytes) {
    if (bytes < 1024) return fmt::format("{} B", bytes);
    constexpr std::array units{"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double figure = static_cast<double>(bytes) / 1024;
    std::size_t unit = 0;
    // What would be printed as 1024 of a unit is 1.0 of the next.
    while (std::round(figure) >= 1024 && unit + 1 < units.size()) {
        figure /= 1024;
        ++unit;
    }
    return fmt::format("{:.{}f} {}", figure, figure < 9.95 ? 1 : 0, units.at(unit));
}

std::string portion(std::uint64_t done_bytes, std::uint64_t total_bytes) {
    if (total_bytes == 0) return size(done_bytes);
    const auto percent = static_cast<double>(done_bytes) * 100 / static_cast<double>(total_bytes);
    return fmt::format("{} of {}, {} %", size(done_bytes), size(total_bytes), static_cast<std::uint64_t>(percent));
}

std::string duration(nanoseconds span) {
    if (span < nanoseconds{0}) return "-" + duration(span == nanoseconds::min() ? nanoseconds::max() : -span);
    const double ms = static_cast<double>(span.count()) / 1e6;
    if (span == nanoseconds{0}) return "0 ms";
    if (ms < 9.95) return fmt::format("{:.1f} ms", ms);
    if (ms < 999.5) return fmt::format("{:.0f} ms", ms);
    if (ms < 9950) return fmt::format("{:.1f} s", ms / 1000);
    // round() looks a second further than the span.
    constexpr nanoseconds most = nanoseconds::max() - std::chrono::seconds{2};
    const auto seconds = std::chrono::round<std::chrono::seconds>(std::min(span, most)).count();
    if (seconds < 60) return fmt::format("{} s", seconds);
    const auto two = [](std::int64_t great, const char* unit, std::int64_t small, const char* small_unit) {
        return small == 0 ? fmt::format("{} {}", great, unit)
                          : fmt::format("{} {} {} {}", great, unit, small, small_unit);
    };
    if (seconds < 3600) return two(seconds / 60, "min", seconds % 60, "s");
    if (seconds < 86400) return two(seconds / 3600, "h", seconds % 3600 / 60, "min");
    return two(seconds / 86400, "d", seconds % 86400 / 3600, "h");
}

std::string time(WallTime moment) {
    const auto text = format_time(moment);  // "2024-05-01T12:34:56.123456Z"
    return text.substr(0, 10) + " " + text.substr(11, 8) + " UTC";
}

std::string clock_time(WallTime moment) {
    return format_time(moment).substr(11, 12);
}

std::string version(int number) {
    return fmt::format("{}.{}", number / 10000, number % 10000);
}

std::string printable(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        if (std::isspace(static_cast<unsigned char>(text.front())) != 0) {
            if (!out.empty() && out.back() != ' ') out += ' ';
            text.remove_prefix(1);
            continue;
        }
        const auto [code, bytes] = decode(text);
        const auto taken = std::max<std::size_t>(bytes, 1);
        if (bytes == 0 || in(unsafe, code))
            for (const char c : text.substr(0, taken)) out += fmt::format("\\x{:02X}", static_cast<unsigned char>(c));
        else
            out += text.substr(0, taken);
        text.remove_prefix(taken);
    }
    while (!out.empty() && out.back() == ' ') out.pop_back();
    return out;
}

std::size_t columns(std::string_view text) {
    std::size_t total = 0;
    while (!text.empty()) {
        const auto [code, bytes] = decode(text);
        total += bytes == 0 ? 1 : columns_of(code);
        text.remove_prefix(std::max<std::size_t>(bytes, 1));
    }
    return total;
}

std::string told(const Fact& fact) {
    if (const auto* yes = std::get_if<bool>(&fact.value)) return *yes ? "yes" : "no";
    if (const auto* given = std::get_if<std::string>(&fact.value)) {
        auto text = printable(*given);
        // A server's sentence becomes a part of ours.
        while (fact.key == "message" && !text.empty() && (text.back() == '.' || text.back() == '?')) text.pop_back();
        return text;
    }
    const auto number = std::get<std::int64_t>(fact.value);
    constexpr std::int64_t most_ms = nanoseconds::max().count() / 1000000;
    if (fact.key.ends_with("_bytes") && number >= 0) return size(static_cast<std::uint64_t>(number));
    if (fact.key.ends_with("_ms") && std::abs(number / 2) < most_ms / 2) return duration(milliseconds{number});
    if (fact.key == "seconds") return std::to_string(number) + " s";
    return std::to_string(number);
}

std::string fill(std::string_view pattern, const std::optional<NodeName>& node, const Facts& facts) {
    Filler filler{node, facts};
    std::string out;
    while (!pattern.empty()) {
        const auto open = std::min(pattern.find('['), pattern.size());
        const auto text = filler.part(pattern.substr(0, open));
        PGCM_ASSERT(text);  // outside of brackets every gap has a fallback
        out += *text;
        pattern.remove_prefix(open);
        if (pattern.empty()) break;
        const auto close = pattern.find(']');
        PGCM_ASSERT(close != std::string_view::npos);
        out += filler.part(pattern.substr(1, close - 1)).value_or("");
        pattern.remove_prefix(close + 1);
    }
    return out + filler.rest();
}

}  // namespace pgcm::output
