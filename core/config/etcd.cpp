#include "config/etcd.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/algorithm/string/trim.hpp>

#include "config/cluster_keys.hpp"
#include "config/reader.hpp"
#include "config/toml_edit.hpp"
#include "config/values.hpp"

namespace pgcm::config {
namespace {

constexpr std::size_t max_endpoints = 16;

bool consists_of(std::string_view text, std::string_view allowed) {
    return !text.empty() && text.find_first_not_of(allowed) == std::string_view::npos;
}

// A name or an IPv4 address, or an IPv6 address in brackets. Empty: it is none of these.
std::string host_in(std::string_view text) {
    if (text.starts_with('[') && text.ends_with(']')) {
        const auto address = text.substr(1, text.size() - 2);
        return std::string{consists_of(address, "0123456789abcdefABCDEF:.") ? address : ""};
    }
    constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    return std::string{consists_of(text, letters) ? text : ""};
}

void validate_names(Reader& reader, const Config& config) {
    const auto refuse_if_reserved = [&](const char* label, const NodeName& name, std::size_t index) {
        const auto& text = name.str();
        if (text == "etcd" || (text.starts_with("etcd-") && consists_of(text.substr(5), "0123456789")))
            reader.fail(label, toml_string(text) + " is the name of a vote of lease.etcd", "choose another name",
                        index);
    };
    for (std::size_t i = 0; i < config.nodes.size(); ++i) refuse_if_reserved("node.name", config.nodes[i].name, i);
    for (std::size_t i = 0; i < config.witnesses.size(); ++i)
        refuse_if_reserved("witness.name", config.witnesses[i].name, i);
}

}  // namespace

Result<EtcdEndpoint> parse_etcd_endpoint(std::string_view url) {
    if (url.contains('@'))
        return fail(ErrorCode::usage, "a URL of etcd holds a user name or a password",
                    "put user:password into a file, and name it in lease.auth_file");
    const auto refuse = [url](std::string_view cause) {
        return fail(ErrorCode::usage, fmt::format("{} is not a URL of etcd: {}", toml_string(url), cause),
                    "write https://HOST:2379 or http://HOST:2379");
    };

    EtcdEndpoint endpoint;
    endpoint.uses_tls = boost::istarts_with(url, "https://", std::locale::classic());
    if (!endpoint.uses_tls && !boost::istarts_with(url, "http://", std::locale::classic()))
        return refuse("it must begin with https:// or http://");

    auto authority = url.substr(url.find("//") + 2);
    if (authority.ends_with('/')) authority.remove_suffix(1);
    if (authority.find_first_of("/?#") != std::string_view::npos) return refuse("it has a path");

    if (const auto colon = authority.rfind(':'); colon != std::string_view::npos && !authority.ends_with(']')) {
        const auto port = postgres::parse_port(authority.substr(colon + 1));
        if (!port) return refuse("its port is not between 1 and 65535");
        endpoint.port = *port;
        authority = authority.substr(0, colon);
    }
    endpoint.host = host_in(authority);
    if (endpoint.host.empty()) return refuse("it has no valid host");
    return endpoint;
}

Result<void> check_etcd_endpoints(const Etcd& etcd) {
    if (etcd.endpoints.size() > max_endpoints)
        return fail(ErrorCode::usage, fmt::format("has more than the limit of {} endpoints", max_endpoints));

    for (const auto& url : etcd.endpoints) {
        const auto endpoint = parse_etcd_endpoint(url);
        if (!endpoint) return fail(endpoint.error());
        if (!endpoint->uses_tls && !(etcd.ca.empty() && etcd.cert.empty()))
            return fail(ErrorCode::usage, toml_string(url) + " does not use TLS, but lease.ca or lease.cert is set",
                        "write https://, or remove those keys");
    }
    return {};
}

std::vector<std::string> split_etcd_endpoints(const std::vector<std::string>& texts) {
    std::vector<std::string> urls;
    for (const auto& text : texts) {
        // A password may hold a comma, and its first part must not appear in an error.
        if (text.contains('@')) return {text};

        for (auto url : postgres::split(text, ',')) {
            boost::trim(url, std::locale::classic());
            if (!std::ranges::contains(urls, url)) urls.push_back(std::move(url));
            if (urls.size() > max_endpoints) return urls;  // enough for check_etcd_endpoints() to refuse them
        }
    }
    return urls;
}

int intended_etcd_votes(const Config& config) {
    if (config.lease.etcd.endpoints.empty()) return 0;

    const auto others = std::ranges::count_if(config.nodes, &Node::is_voter) + config.voting_witnesses();
    return std::max(static_cast<int>(others) - 1, 1);
}

std::vector<NodeName> etcd_voters(const Config& config) {
    std::vector<NodeName> names;
    for (int vote = 1; vote <= config.lease.etcd.votes; ++vote)
        names.push_back(NodeName::make(vote == 1 ? first_etcd_voter : fmt::format("etcd-{}", vote)).value());
    return names;
}

std::string with_etcd_endpoints(std::string_view toml, const Membership& members) {
    const auto root = table_if_valid(members.toml);
    const auto urls = root ? (*root)[cluster_wide_section].at_path(etcd_key).value_or(std::string{}) : "";
    return with_value(toml, "lease", "etcd", urls.empty() ? "" : toml_array(split_etcd_endpoints({urls})));
}

void validate_etcd(Reader& reader, const Config& config) {
    const auto& etcd = config.lease.etcd;
    if (etcd.cert.empty() != etcd.key.empty())
        reader.fail(etcd.cert.empty() ? "lease.key" : "lease.cert", "lease.cert and lease.key must be set together");
    if (etcd.endpoints.empty()) return;

    if (const auto checked = check_etcd_endpoints(etcd); !checked)
        reader.fail(etcd_key, checked.error().what, checked.error().hint);
    validate_names(reader, config);
}

}  // namespace pgcm::config
