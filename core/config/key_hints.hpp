#pragma once
// Four places take keys: pgcm.toml, `config set`, `alter` and `settings`. This names the right one.
#include <optional>
#include <string>

namespace pgcm::config {

// The instruction that sets a key of pgcm, with or without its section, or the counterpart of one of Patroni.
std::optional<std::string> how_to_set_own_key(std::string_view key, std::string_view value = "VALUE");
// The same, and for what looks like a parameter of PostgreSQL.
std::optional<std::string> how_to_set(std::string_view key, std::string_view value = "VALUE");

}  // namespace pgcm::config
