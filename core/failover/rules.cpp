#include "failover/rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace pgcm::failover {

std::string rules_of(const Policy& policy) {
    std::vector<std::string> voters;
    for (const auto& voter : policy.voter_names()) voters.push_back(application_name(voter));
    std::ranges::sort(voters);
    std::uint32_t mark = 2166136261;  // FNV-1a: names of any length, and none may end the comment
    for (const auto& voter : voters)
        for (const char c : voter + "\n") mark = (mark ^ static_cast<unsigned char>(c)) * 16777619;
    auto text = fmt::format("failover.quorum={} voters={}/{:08x}", name_of(policy.quorum), voters.size(), mark);
    if (policy.members != Edition{}) text += " members=" + to_string(policy.members);
    if (policy.quorum == Quorum::majority)
        text += fmt::format(" lease.ttl={}ms lease.fence_margin={}ms", policy.lease_ttl.count(),
                            policy.fence_margin.count());
    text += fmt::format(" sync.mode={}", name_of(policy.sync_mode));
    if (policy.sync_mode == SyncMode::off) return text;
    text += fmt::format(" sync.count={} sync.strict={}", policy.sync_count, policy.sync_strict);
    return policy.sync_adaptive ? text + " cluster.durability=adaptive" : text;
}

namespace {

// The value of " key=value" among the rules; empty: it is not there.
std::string_view told(std::string_view rules, std::string_view key) {
    const auto at = rules.find(key);
    if (at == std::string_view::npos) return {};
    const auto value = rules.substr(at + key.size());
    return value.substr(0, value.find(' '));
}

}  // namespace

std::optional<milliseconds> ttl_in(std::string_view rules) {
    const auto text = told(rules, " lease.ttl=");
    std::int64_t ttl = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), ttl);
    if (error != std::errc{} || ttl <= 0 || milliseconds{ttl} > 1h) return std::nullopt;  // no file may have more
    return milliseconds{ttl};
}

Edition members_in(std::string_view rules) {
    return parse_edition(told(rules, " members=")).value_or(Edition{});
}

std::string voters_in(std::string_view rules) {
    return std::string{told(rules, " voters=")} + " " + std::string{told(rules, " members=")};
}

}  // namespace pgcm::failover
