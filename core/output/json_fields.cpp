#include "output/json_fields.hpp"

#include <fmt/format.h>

#include <charconv>
#include <cmath>
#include "model/json_reader.hpp"

namespace pgcm::output {
namespace {

constexpr std::size_t max_depth = 64;
constexpr std::size_t max_keys = 1000;  // of one object; ordered_json searches them one by one
constexpr std::size_t max_values = 100'000;
constexpr nanoseconds longest = std::chrono::hours{24 * 366 * 100};
constexpr double ns_per_ms = 1e6;

// A separate pass, because the parser takes quadratic time when it is given a callback.
Result<void> check_limits(std::string_view text) {
    std::vector<std::size_t> keys;  // of each open object or array
    std::size_t values = 0;
    bool in_string = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (c == '"') in_string = !in_string;
        if (c == '\\') ++at;
        if (in_string) continue;

        const bool opens = c == '[' || c == '{';
        if (opens) keys.push_back(0);
        if (keys.empty()) continue;
        if (keys.size() > max_depth)
            return fail(ErrorCode::usage, fmt::format("the document is nested deeper than {} levels", max_depth));
        if (opens || c == ',') ++values;
        if (values > max_values)
            return fail(ErrorCode::usage, fmt::format("the document has more than the limit of {} values", max_values));
        if (c == ':' && ++keys.back() > max_keys)
            return fail(ErrorCode::usage, fmt::format("an object has more than the limit of {} keys", max_keys));
        if (c == ']' || c == '}') keys.pop_back();
    }
    return {};
}

std::string line_and_column(std::string_view text, std::size_t byte) {
    const auto before = text.substr(0, byte == 0 ? 0 : byte - 1);
    const auto lines = std::count(before.begin(), before.end(), '\n');
    const auto start = before.rfind('\n');
    return fmt::format("line {}, column {}", lines + 1,
                       start == std::string_view::npos ? before.size() + 1 : before.size() - start);
}

std::string shown(const Json& json) {
    if (json.is_null()) return "null";
    if (json.is_boolean()) return "a boolean";
    if (json.is_array()) return "an array";
    if (json.is_object()) return "an object";
    if (json.is_number()) return "the number " + json.dump();
    const std::string text = json.get<std::string>();
    return text.size() > 60 ? "a long string" : json.dump(-1, ' ', true, Json::error_handler_t::replace);
}

}  // namespace

std::string print(const Json& document, Layout layout) {
    return document.dump(layout == Layout::line ? -1 : 2, ' ', true, Json::error_handler_t::replace);
}

void wrong(std::string_view expected, const Json& found) {
    throw WrongValue{"", fmt::format("expected {}, found {}", expected, shown(found))};
}

const Json* JsonFields::found(std::string_view key, bool is_required) const {
    if (!in_->is_object()) wrong("an object", *in_);
    const auto found = in_->find(key);
    if (found != in_->end() && !found->is_null()) return &*found;
    if (is_required) throw WrongValue{std::string{key}, "is missing"};
    return nullptr;
}

void JsonFields::check_schema(const Json& document, std::string_view schema) {
    std::string name;
    JsonFields(document, {}).required("schema", name);
    if (name != schema)
        throw WrongValue{"", fmt::format("its schema is {}, not \"{}\"", shown(document.at("schema")), schema),
                         schema == view_schema ? "`pgcm probe --json` prints such a document" : ""};
}

// --- one value each

void JsonFields::text(std::string_view key, std::string& value) {
    if (out_ != nullptr)
        (*out_)[key] = value.empty() ? Json(nullptr) : Json(value);
    else
        optional(key, value);
}

void JsonFields::ahead(std::string_view key, std::optional<BootTime>& value) {
    std::optional<nanoseconds> left;
    if (!reads() && value) left = *value - at_;
    optional(key, left);
    if (reads() && left) value = at_ + *left;
}

void JsonFields::ahead(std::string_view key, std::map<std::string, BootTime>& values) {
    std::map<std::string, nanoseconds> left;
    if (!reads())
        for (const auto& [name, time] : values) left[name] = time - at_;
    optional(key, left);
    if (reads())
        for (const auto& [name, time] : left) values[name] = at_ + time;
}

void JsonFields::identifier(std::string_view key, std::optional<std::uint64_t>& value) {
    if (!reads()) {
        (*out_)[key] = value ? Json(std::to_string(*value)) : Json(nullptr);
        return;
    }
    const Json* json = found(key, false);
    if (json == nullptr) return;
    std::uint64_t number = 0;
    const auto text = json->is_string() ? json->get<std::string>() : "";
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (text.empty() || error != std::errc{} || end != text.data() + text.size())
        read_at(key, *json, [](const Json& found) { wrong("a system identifier as a string of digits", found); });
    value = number;
}

void JsonFields::period(std::string_view key, milliseconds& value, bool required) {
    field(key, value, required);
    if (reads() && value < milliseconds{0}) throw WrongValue{std::string{key}, "a period is not negative"};
}

Json JsonFields::write(const Facts& facts) const {
    Json out = Json::object();
    for (const auto& fact : facts) std::visit([&](const auto& known) { out[fact.key] = known; }, fact.value);
    return out;
}

Json JsonFields::write(const nanoseconds& duration) const {
    if (duration % milliseconds{1} == nanoseconds{0}) return to_ms(duration).count();
    return static_cast<double>(duration.count()) / ns_per_ms;
}

void JsonFields::read(const Json& from, Facts& out) const {
    if (!from.is_object()) wrong("an object", from);
    for (const auto& [key, json] : from.items()) {
        Fact fact{key, std::int64_t{0}};
        if (json.is_boolean())
            fact.value = json.get<bool>();
        else if (json.is_string())
            fact.value = json.get<std::string>();
        else
            read_at(key, json, [&](const Json& number) { read(number, std::get<std::int64_t>(fact.value)); });
        out.push_back(std::move(fact));
    }
}

void JsonFields::read(const Json& from, bool& out) const {
    if (!from.is_boolean()) wrong("true or false", from);
    out = from.get<bool>();
}

void JsonFields::read(const Json& from, double& out) const {
    if (!from.is_number()) wrong("a number", from);
    out = from.get<double>();
}

void JsonFields::read(const Json& from, std::string& out) const {
    if (!from.is_string()) wrong("a string", from);
    out = from.get_ref<const std::string&>();
}

void JsonFields::read(const Json& from, NodeName& out) const {
    if (!from.is_string()) wrong("a node's name", from);
    auto name = NodeName::make(from.get_ref<const std::string&>());
    if (!name) throw WrongValue{"", name.error().what};
    out = *std::move(name);
}

void JsonFields::read(const Json& from, Lsn& out) const {
    const auto lsn = from.is_string() ? parse_lsn(from.get_ref<const std::string&>()) : std::nullopt;
    if (!lsn) wrong("an LSN such as \"16/B374D848\"", from);
    out = *lsn;
}

void JsonFields::read(const Json& from, Edition& out) const {
    const auto edition = from.is_string() ? parse_edition(from.get_ref<const std::string&>()) : std::nullopt;
    if (!edition) wrong("an edition such as 3.2", from);
    out = *edition;
}

void JsonFields::read(const Json& from, Timeline& out) const {
    read(from, out.value);
    if (out.value == 0) wrong("a timeline, 1 or more", from);
}

void JsonFields::read(const Json& from, milliseconds& out) const {
    nanoseconds exact{0};
    read(from, exact);
    out = to_ms(exact);
    if (out != exact) wrong("whole milliseconds", from);
}

void JsonFields::read(const Json& from, nanoseconds& out) const {
    const double ms = from.is_number() ? from.get<double>() : std::nan("");
    if (!(std::abs(ms) <= static_cast<double>(to_ms(longest).count()))) wrong("milliseconds, as a number", from);
    out = from.is_number_integer() ? nanoseconds{milliseconds{from.get<std::int64_t>()}}
                                   : nanoseconds{std::llround(ms * ns_per_ms)};
}

void JsonFields::read(const Json& from, WallTime& out) const {
    const auto time = from.is_string() ? parse_time(from.get_ref<const std::string&>()) : std::nullopt;
    if (!time) wrong("a time in UTC such as \"2024-05-01T12:34:56.123456Z\"", from);
    out = *time;
}

void JsonFields::read(const Json& from, BootTime& out) const {
    nanoseconds age{0};
    read(from, age);
    out = at_ - age;
}

Result<Json> parse_json(std::string_view text) {
    if (text.find_first_not_of(" \t\r\n") == std::string_view::npos)
        return fail(ErrorCode::usage, "the document is empty");
    if (const auto within = check_limits(text); !within) return fail(within.error());
    try {
        return read_ordered_json(text);
    } catch (const Json::parse_error& error) {
        const auto where = line_and_column(text, error.byte);
        if (error.byte > text.size())
            return fail(ErrorCode::usage, fmt::format("the document is cut short at {}", where));
        return fail(ErrorCode::usage, fmt::format("the document is not JSON at {}", where));
    } catch (const Json::exception&) {
        return fail(ErrorCode::usage, "the document holds a number out of range");
    }
}

}  // namespace pgcm::output
