#pragma once
// How documents are written and read. Each noun has one list of its fields, which writes it and reads it:
//
//     static void fields(JsonFields& f, Address& address) {
//         f.required("host", address.host);
//         f.required("port", address.port);
//     }
//
#include <concepts>
#include <nlohmann/json.hpp>
#include <set>
#include <type_traits>

#include "output/document.hpp"

namespace pgcm::output {

using Json = nlohmann::ordered_json;  // ordered: the schema comes first, and fields keep their order

std::string print(const Json& document, Layout layout);

// A value of a document that cannot be read; thrown up to read_document().
struct WrongValue {
    std::string path;  // such as nodes[1].received; empty: the document itself
    std::string what;
    std::string hint{};
};
[[noreturn]] void wrong(std::string_view expected, const Json& found);

class JsonFields;
void fields(JsonFields& f, Error& error);
void fields(JsonFields& f, Address& address);
void fields(JsonFields& f, PromotionMark& mark);
void fields(JsonFields& f, Progress& progress);
void fields(JsonFields& f, Pause& pause);
void fields(JsonFields& f, SwitchoverRequest& request);
void fields(JsonFields& f, RebuildRequest& request);
void fields(JsonFields& f, Copied& copied);
void fields(JsonFields& f, OperationFile& file);
void fields(JsonFields& f, TimelineSwitch& step);
void fields(JsonFields& f, StartingStandby& standby);
void fields(JsonFields& f, LocalHost& host);
void fields(JsonFields& f, View& view);
void fields(JsonFields& f, State& state);
void fields(JsonFields& f, Policy& policy);
void fields(JsonFields& f, Alert& alert);
void fields(JsonFields& f, Reason& reason);
void fields(JsonFields& f, Action& action);
void fields(JsonFields& f, Election& election);
void fields(JsonFields& f, Decision& decision);
void fields(JsonFields& f, OperationEvent& event);
void fields(JsonFields& f, Forced& forced);

class JsonFields {
  public:
    // Writes into an object; ages are counted from `at`. With `texts`, people are told in a sentence what each code
    // means.
    JsonFields(Json& object, BootTime at, bool texts = false) : out_(&object), at_(at), texts_(texts) {}
    // Reads from one, and throws a WrongValue.
    JsonFields(const Json& object, BootTime at) : in_(&object), at_(at) {}

    template <class T>
    void required(std::string_view key, T& value) {
        field(key, value, true);
    }
    // May be absent, or null; then the value stays as it is.
    template <class T>
    void optional(std::string_view key, T& value) {
        field(key, value, false);
    }
    // Left out where it has its usual value, which most have.
    template <class T>
    void rare(std::string_view key, T& value, const T& usual = {}) {
        if (reads() || !(value == usual)) field(key, value, false);
    }
    // Null where it is empty.
    void text(std::string_view key, std::string& value);
    // A moment that is likely to come, as the time until then.
    void ahead(std::string_view key, std::optional<BootTime>& value);
    void ahead(std::string_view key, std::map<std::string, BootTime>& values);
    // 64 bits as a string of digits, for not every reader has numbers of that size.
    void identifier(std::string_view key, std::optional<std::uint64_t>& value);
    void period(std::string_view key, milliseconds& value, bool required = true);
    // A document inside this one, with a schema of its own.
    template <class T>
    void document(std::string_view key, std::string_view schema, T& value) {
        if (out_ != nullptr)
            (*out_)[key] = written_document(schema, value, at_, texts_);
        else
            read_at(key, *found(key, true), [&](const Json& json) { read_document(json, schema, value); });
    }
    template <class T>
    void read_document(const Json& json, std::string_view schema, T& value) const {
        check_schema(json, schema);
        read(json, value);
    }
    // A sentence for people; nothing reads it.
    template <class Words>
    void words(Words words) {
        if (texts_) (*out_)["text"] = words();
    }
    bool reads() const { return in_ != nullptr; }
    BootTime at() const { return at_; }

    // A value, or a list of them; with sentences for people, and without.
    template <class T>
    static Json told(const T& value, BootTime at = {}) {
        return JsonFields(at, true).write(value);
    }
    template <class T>
    static Json bare(const T& value) {
        return JsonFields(document_at, false).write(value);
    }
    template <class T>
    static Json written_document(std::string_view schema, const T& value, BootTime at, bool texts = false) {
        Json object{{"schema", schema}};
        JsonFields list(object, at, texts);
        fields(list, const_cast<T&>(value));  // which only reads it while it writes
        return object;
    }

    void read(const Json& from, bool& out) const;
    void read(const Json& from, double& out) const;
    void read(const Json& from, std::string& out) const;
    void read(const Json& from, NodeName& out) const;
    void read(const Json& from, Lsn& out) const;
    void read(const Json& from, Timeline& out) const;
    void read(const Json& from, Edition& out) const;
    void read(const Json& from, milliseconds& out) const;
    void read(const Json& from, nanoseconds& out) const;
    void read(const Json& from, WallTime& out) const;
    void read(const Json& from, BootTime& out) const;  // from its age
    void read(const Json& from, Facts& out) const;
    template <std::integral T>
    void read(const Json& from, T& out) const {
        const bool fits = from.is_number_unsigned()
                              ? std::in_range<T>(from.get<std::uint64_t>())
                              : from.is_number_integer() && std::in_range<T>(from.get<std::int64_t>());
        if (!fits)
            wrong(std::is_signed_v<T> ? "a whole number in range" : "a whole number in range, not negative", from);
        out = from.get<T>();
    }
    template <class E>
    requires std::is_enum_v<E>
    void read(const Json& from, E& out) const {
        const auto found = from.is_string() ? from_name<E>(from.get_ref<const std::string&>()) : std::nullopt;
        if (!found) {
            std::string names;
            for (const auto& [value, name] : enum_names<E>) names += (names.empty() ? "" : ", ") + std::string{name};
            wrong(enum_names<E>.size() > 10 ? "one of the names known to this version" : "one of " + names, from);
        }
        out = *found;
    }
    template <class T>
    void read(const Json& from, std::vector<T>& out) const {
        if (!from.is_array()) wrong("an array", from);
        out.clear();
        for (std::size_t i = 0; i < from.size(); ++i)
            read_at("[" + std::to_string(i) + "]", from[i], [&](const Json& item) { read(item, out.emplace_back()); });
    }
    template <class T>
    void read(const Json& from, std::set<T>& out) const {
        std::vector<T> items;
        read(from, items);
        out = {items.begin(), items.end()};
    }
    template <class T>
    void read(const Json& from, std::map<std::string, T>& out) const {
        if (!from.is_object()) wrong("an object", from);
        for (const auto& item : from.items())
            read_at(item.key(), item.value(), [&](const Json& value) { read(value, out[item.key()]); });
    }
    template <class T>
    void read(const Json& from, std::optional<T>& out) const {
        read(from, out.emplace());
    }
    template <class T>
    void read(const Json& from, T& out) const {
        JsonFields list(from, at_);
        fields(list, out);
    }

  private:
    JsonFields(BootTime at, bool texts) : at_(at), texts_(texts) {}

    template <class T>
    void field(std::string_view key, T& value, bool is_required) {
        if (out_ != nullptr)
            (*out_)[key] = write(value);
        else if (const Json* json = found(key, is_required))
            read_at(key, *json, [&](const Json& inner) { read(inner, value); });
    }
    // Null when it is absent or null; never where it is required.
    const Json* found(std::string_view key, bool is_required) const;
    // What is wrong below is told with this step of its path.
    template <class Read>
    static void read_at(std::string_view step, const Json& json, Read read) {
        try {
            read(json);
        } catch (WrongValue& value) {
            const bool joins = value.path.empty() || value.path.front() == '[';
            value.path = std::string{step} + (joins ? "" : ".") + value.path;
            throw;
        }
    }
    static void check_schema(const Json& document, std::string_view schema);

    Json write(const std::string& text) const { return text; }
    Json write(const NodeName& name) const { return name.str(); }
    Json write(const Lsn& lsn) const { return to_string(lsn); }
    Json write(const Timeline& timeline) const { return timeline.value; }
    Json write(const Edition& edition) const { return to_string(edition); }
    Json write(const milliseconds& duration) const { return duration.count(); }
    Json write(const nanoseconds& duration) const;  // in milliseconds; an integer where it is whole
    Json write(const WallTime& time) const { return format_time(time); }
    Json write(const BootTime& time) const { return write(nanoseconds{at_ - time}); }  // its age
    Json write(const Facts& facts) const;
    template <class T>
    requires std::is_arithmetic_v<T> Json write(const T& number)
    const { return number; }
    template <class E>
    requires std::is_enum_v<E> Json write(const E& enumerator)
    const { return name_of(enumerator); }
    template <class T>
    Json write(const std::vector<T>& items) const {
        Json out = Json::array();
        for (const auto& item : items) out.push_back(write(item));
        return out;
    }
    template <class T>
    Json write(const std::set<T>& items) const {
        return write(std::vector<T>(items.begin(), items.end()));
    }
    template <class T>
    Json write(const std::map<std::string, T>& values) const {
        Json out = Json::object();
        for (const auto& [key, value] : values) out[key] = write(value);
        return out;
    }
    template <class T>
    Json write(const std::optional<T>& some) const {
        return some ? write(*some) : Json(nullptr);
    }
    template <class T>
    Json write(const T& value) const {
        Json object = Json::object();
        JsonFields list(object, at_, texts_);
        fields(list, const_cast<T&>(value));
        return object;
    }

    Json* out_ = nullptr;
    const Json* in_ = nullptr;
    BootTime at_;
    bool texts_ = false;
};

// The text as JSON of at most 64 levels. Error: usage, with line and column.
Result<Json> parse_json(std::string_view text);

// What `read` makes of a value; the first thing that is wrong becomes the error.
template <class T, class Read>
Result<T> read_value(Read read) {
    try {
        T out{};
        read(out);
        return out;
    } catch (WrongValue& wrong) {
        return fail(ErrorCode::usage, (wrong.path.empty() ? "the document" : wrong.path) + ": " + wrong.what,
                    std::move(wrong.hint));
    }
}

template <class T>
Result<T> read_document(std::string_view text, std::string_view schema, BootTime at) {
    const auto json = parse_json(text);
    if (!json) return fail(json.error());
    return read_value<T>([&](T& out) { JsonFields(*json, at).read_document(*json, schema, out); });
}

}  // namespace pgcm::output
