#pragma once
// Shared catalogs and pg_stat_activity hold each text in the encoding of the database in which it was written. Read
// from another database it may be invalid there, which fails the whole statement or yields invalid UTF-8.
#include <string>
#include <string_view>

namespace pgcm::postgres {

// An SQL expression for such a text as ASCII, with octal escapes for other bytes. The conversion functions would check
// the encoding; the cast does not, but needs backslashes doubled.
inline std::string as_ascii_sql(std::string_view text) {
    return "encode(btrim(quote_literal(" + std::string{text} + ")::bytea, ''''), 'escape')";
}

}  // namespace pgcm::postgres
