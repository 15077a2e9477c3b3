#include "agent/source_addresses.hpp"

#include <boost/asio/ip/address.hpp>

#include "agent/admission.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/rules.hpp"
#include "model/agent_status.hpp"

namespace pgcm::agent {
namespace {

constexpr std::string_view sources_key = "from";
// A status message that exceeds track_activity_query_size is lost as a whole, and with it the agent's promises.
constexpr std::size_t max_sources_length = 128;

}  // namespace

std::string with_source_addresses(std::string message, const std::set<std::string>& sources,
                                  const config::Config& config) {
    if (sources.empty()) return message;

    const auto configured = configured_host(*config.find(*config.local));
    std::string list;
    for (const auto& address : sources)
        if (address != configured && list.size() + address.size() < max_sources_length)
            list += (list.empty() ? "" : ",") + address;
    return with_status_value(std::move(message), sources_key, list);
}

NodeHosts reported_source_addresses(const View& view, const config::Config& config) {
    NodeHosts reported;
    for (const auto& node : config.nodes) {
        for (const auto message : status_messages(node.name, view)) {
            // A host that `pgcm recover` dropped can still log in, and may have the name of a new member.
            if (failover::recovered_between(failover::members_in(message).term, config.policy.members.term)) continue;

            for (const auto& text : postgres::split(status_value(message, sources_key), ',')) {
                boost::system::error_code error;
                const auto address = boost::asio::ip::make_address(text, error);
                if (!error && text.find('%') == std::string::npos)
                    reported.emplace(node.name.str(), address.to_string());
            }
        }
    }
    return reported;
}

}  // namespace pgcm::agent
