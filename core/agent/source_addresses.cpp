#include "agent/source_addresses.hpp"

#include <fmt/format.h>

#include <boost/asio/ip/address.hpp>

#include "failover/membership/recovery.hpp"
#include "failover/rules.hpp"
#include "model/agent_status.hpp"
#include "node/admission.hpp"
#include "node/cipher.hpp"

namespace pgcm::agent {
namespace {

constexpr std::string_view sources_key = "from", signature_key = "from_mac";
// A status message that exceeds track_activity_query_size is lost as a whole, and with it the agent's promises.
constexpr std::size_t max_sources_length = 128, signature_length = 16;

// Empty without a key.
std::string signature_of(const NodeName& node, std::string_view list, const std::string& admin_key) {
    if (admin_key.empty()) return {};
    const auto purpose = fmt::format("source addresses {} of {}", list, node.str());
    return node::derived_secret(purpose, admin_key).substr(0, signature_length);
}

node::NodeHosts addresses_in(std::string_view list, const NodeName& node) {
    node::NodeHosts addresses;
    for (const auto& text : postgres::split(list, ',')) {
        boost::system::error_code error;
        const auto address = boost::asio::ip::make_address(text, error);
        if (!error && !text.contains('%')) addresses.emplace(node.str(), address.to_string());
    }
    return addresses;
}

}  // namespace

std::string with_source_addresses(std::string message, const std::set<std::string>& sources,
                                  const config::Config& config, const std::string& admin_key) {
    const auto configured = node::configured_host(*config.find(*config.local));
    std::string list;
    for (const auto& address : sources)
        if (address != configured && list.size() + address.size() < max_sources_length)
            list += (list.empty() ? "" : ",") + address;

    message = with_status_value(std::move(message), sources_key, list);
    return with_status_value(std::move(message), signature_key, signature_of(*config.local, list, admin_key));
}

SourceReports read_source_reports(const View& view, const config::Config& config, const std::string& admin_key) {
    SourceReports reports;
    for (const auto& node : config.nodes) {
        for (const auto message : status_messages(node.name, view)) {
            // A host that `pgcm recover` dropped can still log in, and may have the name of a new member.
            if (failover::recovered_between(failover::members_in(message).term, config.policy.members.term)) continue;

            const auto list = status_value(message, sources_key);
            const auto addresses = addresses_in(list, node.name);
            reports.all.insert(addresses.begin(), addresses.end());

            const auto signature = status_value(message, signature_key);
            if (signature.empty() || signature != signature_of(node.name, list, admin_key)) continue;
            reports.authentic.insert(addresses.begin(), addresses.end());
            reports.signers.insert(node.name);
        }
    }
    return reports;
}

}  // namespace pgcm::agent
