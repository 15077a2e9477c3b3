#pragma once
// The promise that a candidate writes into primary_conninfo of a standby without an agent (PROTOCOL.md, "A standby
// without an agent").
#include "model/promise.hpp"

namespace pgcm {

// Its value has no effect, because a WAL receiver always sets an application name.
constexpr std::string_view promise_tag_keyword = "fallback_application_name";

// As "pgcm-promise:NODE:TERM".
std::string promise_tag(const Promise& promise);
// Of the tag in a connection string. 0: it has none.
Term tagged_term(std::string_view conninfo);

}  // namespace pgcm
