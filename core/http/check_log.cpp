#include "http/check_log.hpp"

#include <algorithm>

namespace pgcm::http {
namespace {

constexpr std::size_t most_checking_hosts = 256;
// So many checks, each at least `shortest_check_gap` after the last, tell a program from a person.
constexpr std::size_t checks_of_steady_host = 5;
constexpr milliseconds shortest_check_gap = 400ms;
// Whoever checks more rarely only monitors.
constexpr milliseconds longest_check_gap = 35s;

bool asks_for_primary(std::string_view target) {
    const auto path = target.substr(0, target.find('?'));
    return path == "/" || path == "/primary" || path == "/master" || path == "/leader" || path == "/read-write";
}

}  // namespace

void CheckLog::record(const std::string& address, std::string_view target, BootTime now) {
    if (address.empty() || !asks_for_primary(target)) return;

    const std::lock_guard lock{mutex_};
    std::erase_if(by_address_, [&](const auto& entry) { return now > entry.second.times.back() + longest_check_gap; });
    if (by_address_.size() >= most_checking_hosts && !by_address_.contains(address)) return;

    auto& times = by_address_[address].times;
    if (times.empty() || now >= times.back() + shortest_check_gap) times.push_back(now);
    if (times.size() > checks_of_steady_host) times.pop_front();
}

void CheckLog::mark_as_balancer(const std::string& address) {
    const std::lock_guard lock{mutex_};
    if (const auto found = by_address_.find(address); found != by_address_.end()) found->second.is_balancer = true;
}

HealthCheckers CheckLog::steady(BootTime now) const {
    const std::lock_guard lock{mutex_};
    HealthCheckers checkers;
    for (const auto& [address, checks] : by_address_) {
        const auto& times = checks.times;
        if (times.size() < checks_of_steady_host) continue;

        auto interval = 1s;
        for (std::size_t i = 1; i < times.size(); ++i)
            interval = std::max(interval, std::chrono::round<std::chrono::seconds>(times[i] - times[i - 1]));
        if (now <= times.back() + 2 * interval) checkers.push_back({address, interval, checks.is_balancer});
    }
    std::stable_partition(checkers.begin(), checkers.end(), [](const auto& checker) { return checker.is_balancer; });
    return checkers;
}

std::vector<std::string> CheckLog::seen_since(BootTime since) const {
    const std::lock_guard lock{mutex_};
    std::vector<std::string> addresses;
    for (const auto& [address, checks] : by_address_)
        if (checks.times.back() >= since) addresses.push_back(address);
    return addresses;
}

}  // namespace pgcm::http
