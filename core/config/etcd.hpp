#pragma once
// lease.etcd: its endpoints, and the votes that etcd has in the lease (PROTOCOL.md, "The lease in etcd").
#include "config/config.hpp"
#include "model/placement.hpp"

namespace pgcm::config {

class Reader;
struct Membership;

inline constexpr const char* etcd_key = "lease.etcd";

struct EtcdEndpoint {
    bool uses_tls = false;
    std::string host;  // an IPv6 address has no brackets
    std::uint16_t port = 2379;
};

// "https://host:2379"; the port is optional. Error: usage; it never repeats a URL that may hold a password.
Result<EtcdEndpoint> parse_etcd_endpoint(std::string_view url);

// Error: usage; a URL is invalid, or would do without the TLS that lease.ca or lease.cert asks for.
Result<void> check_etcd_endpoints(const Etcd& etcd);

// Each text may hold several URLs, separated by commas.
std::vector<std::string> split_etcd_endpoints(const std::vector<std::string>& texts);

// One less than all other voters together, and at least one. 0 without etcd.
int intended_etcd_votes(const Config& config);

// Each vote is a witness to the rules: "etcd", "etcd-2", ...
std::vector<NodeName> etcd_voters(const Config& config);

// The text of a configuration file whose lease.etcd is that of the membership.
std::string with_etcd_endpoints(std::string_view toml, const Membership& members);

void validate_etcd(Reader& reader, const Config& config);

}  // namespace pgcm::config
