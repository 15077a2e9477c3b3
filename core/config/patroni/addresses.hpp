#pragma once
// Hosts and ports as Patroni's files write them.
#include "config/patroni/document.hpp"

namespace pgcm::config::patroni {

struct HostPort {
    std::string host;  // without brackets
    std::string port;

    std::string str() const;  // "host:port", "[::1]:port"
    // Not an address by which other hosts could connect.
    bool is_wildcard() const { return host.empty() || host == "*" || host == "0.0.0.0" || host == "::"; }
};

// "host", "host:port", "[v6]:port" or "v6". Of "host,host:port" the first host. Otherwise it rejects `key`.
HostPort host_and_port(Document& document, const std::string& key, std::string_view text, std::string default_port);

}  // namespace pgcm::config::patroni
