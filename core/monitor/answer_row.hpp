#pragma once
// A server's answer as JSON: what is null, or not there, is empty. Private to the monitor.
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include "model/json_reader.hpp"

namespace pgcm::monitor {

using nlohmann::json;

// Settings and pg_hba.conf may name a role or a database in any encoding, and the server passes such bytes on
// unchecked. They become U+FFFD.
inline json parse_answer(std::string_view text) {
    if (auto parsed = read_json(text, IfMalformed::discard); !parsed.is_discarded()) return parsed;

    const auto quoted = json(std::string{text}).dump(-1, ' ', false, json::error_handler_t::replace);
    return read_json(read_json(quoted).get<std::string>());
}

template <class T>
std::optional<T> get(const json& row, const char* key) {
    const auto at = row.find(key);
    if (at == row.end() || at->is_null()) return std::nullopt;
    return at->get<T>();
}

// Of a row that is an array.
template <class T>
std::optional<T> cell(const json& row, std::size_t index) {
    if (row.size() <= index || row[index].is_null()) return std::nullopt;
    return row[index].get<T>();
}

inline const json& rows(const json& row, const char* key) {
    static const json none = json::array();
    const auto at = row.find(key);
    return at == row.end() || at->is_null() ? none : *at;
}

// That of a session or a walsender's; null: it has ended meanwhile.
inline const json* find_session(const json& row, const json& pid) {
    for (const auto& session : rows(row, "sessions"))
        if (!pid.is_null() && session.at(0) == pid) return &session;
    return nullptr;
}

// pg_locks shows the keys as oids.
inline std::uint32_t lock_oid(std::int32_t key) {
    return static_cast<std::uint32_t>(key);
}

}  // namespace pgcm::monitor
