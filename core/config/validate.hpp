#pragma once
// What pgcm.toml must fulfil beyond the type and the range of each value, and defaults that depend on other keys.
#include "config/lookup.hpp"
#include "config/reader.hpp"

namespace pgcm::config {

// Finds the local node, too. What is wrong goes to the reader.
void validate(Reader& reader, Config& config, const HostIdentity& around);
// Only [serve], for a file that describes no cluster.
void validate_serve_section(Reader& reader, const Serve& serve);

}  // namespace pgcm::config
