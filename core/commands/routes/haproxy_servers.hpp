#pragma once
// Keeps the `server` lines of a site's haproxy.cfg equal to the membership. It edits only the sections that have a
// marker of this cluster, and keeps every other line as it is. Pure.
#include <functional>

#include "config/config.hpp"

namespace pgcm::commands {

enum class HaproxyPool { primary, standbys };

// "# pgcm: primary of main".
std::string haproxy_marker(HaproxyPool pool, const config::Config& config);
// With the characters that HAProxy allows, and none of `taken`.
std::string haproxy_name(std::string name, const std::vector<std::string>& taken = {});

// The IP addresses of a host; none if it does not resolve.
using ResolveHost = std::function<std::vector<std::string>(const std::string& host)>;

// A new node gets the options of another one. Error: no section has a marker, a section names no member, or the name of
// a new node does not resolve.
Result<std::string> with_current_servers(const std::string& text, const config::Config& config,
                                         const ResolveHost& resolve);

}  // namespace pgcm::commands
