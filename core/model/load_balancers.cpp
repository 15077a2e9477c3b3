#include "model/load_balancers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <sstream>

#include "model/agent_status.hpp"

namespace pgcm {
namespace {

// "10.0.0.50/1/1,10.0.0.7/5/0": the address, the interval in seconds, and whether it is a load balancer.
constexpr std::string_view checkers_key = "checked_by";
// A status message that is too long is lost as a whole.
constexpr std::size_t longest_checkers_value = 110;

}  // namespace

std::string with_health_checkers(std::string message, const HealthCheckers& checkers) {
    std::string value;
    for (const auto& [address, interval, is_balancer] : checkers) {
        const auto item = fmt::format("{}{}/{}/{:d}", value.empty() ? "" : ",", address, interval.count(), is_balancer);
        if (value.size() + item.size() <= longest_checkers_value) value += item;
    }
    return with_status_value(std::move(message), checkers_key, value);
}

HealthCheckers health_checkers_of(const NodeName& node, const View& view) {
    const auto messages = status_messages(node, view);
    std::string value{messages.empty() ? "" : status_value(messages.front(), checkers_key)};
    if (value.empty()) return {};
    std::ranges::replace_if(
        value, [](char c) { return c == ',' || c == '/'; }, ' ');

    HealthCheckers checkers;
    std::istringstream words{value};
    HealthChecker checker;
    for (std::uint16_t seconds = 0; words >> checker.address >> seconds >> checker.is_balancer;) {
        checker.interval = std::chrono::seconds{seconds};
        checkers.push_back(checker);
    }
    return checkers;
}

std::string load_balancers_text(const View& view) {
    std::set<std::string> addresses;
    for (const auto& node : view.nodes)
        for (const auto& checker : health_checkers_of(node.node, view))
            if (checker.is_balancer) addresses.insert(checker.address);
    return fmt::format("{}", fmt::join(addresses, ", "));
}

}  // namespace pgcm
