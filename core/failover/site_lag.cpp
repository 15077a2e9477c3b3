#include "failover/site_lag.hpp"

#include <algorithm>
#include <set>

#include "failover/alerts.hpp"
#include "failover/promises.hpp"
#include "failover/sites.hpp"
#include "model/agent_status.hpp"
#include "model/operation_kind.hpp"
#include "model/status_text.hpp"

namespace pgcm::failover {
namespace {

constexpr std::string_view complete_until_key = "site_has", contact_key = "contact", slots_key = "contact_slots";
constexpr milliseconds most_site_lag = 10s;

// The meter needs two probes to see that a position has arrived. A shorter lag would change the message at each one.
milliseconds shortest_reported_lag(const Policy& policy) {
    return 3 * policy.scan_period;
}

// Without an answer only the slots tell. Some may be newer than their node's WAL, so the oldest counts.
std::optional<Lsn> position_of_site(const std::string& site, const Observation& primary, const View& view,
                                    const Policy& policy) {
    std::optional<Lsn> seen, by_slots;
    for (const auto* node : view.servers()) {
        if (policy.find(node->node)->site != site) continue;
        if (accepts_as(Role::standby, *node) && diverged(*node, primary) != true)
            seen = std::max(seen, position(*node));

        const auto slot = std::ranges::find(primary.slots, slot_name(policy.slot, node->node), &Slot::name);
        if (slot != primary.slots.end() && slot->restart_lsn)
            by_slots = std::min(by_slots.value_or(*slot->restart_lsn), *slot->restart_lsn);
    }
    return seen ? seen : by_slots;
}

std::optional<milliseconds> reported_lag(const Observation& primary, const View& view) {
    for (const auto message : status_messages(primary.node, view))
        if (const auto seconds = status_text::read_number<std::int64_t>(status_value(message, complete_until_key)))
            return std::max(
                to_ms(primary.server_time.value_or(view.taken_at) - WallTime{std::chrono::seconds{*seconds}}), 0ms);
    return std::nullopt;
}

SiteLag lag_of(const std::string& site, const Observation& primary, const View& view, const Policy& policy) {
    SiteLag lag{site};
    std::optional<milliseconds> last_commit_age;
    for (const auto* node : view.servers()) {
        if (policy.find(node->node)->site != site || !accepts_as(Role::standby, *node)) continue;
        if (!streams(*node, primary, policy)) continue;
        lag.streams = true;
        if (node->replay_age)
            last_commit_age = std::min(last_commit_age.value_or(*node->replay_age), *node->replay_age);
    }
    if (const auto reached = position_of_site(site, primary, view, policy); reached && primary.written)
        lag.bytes = bytes_between(*reached, *primary.written);

    // Each is an upper limit. The age of the last commit includes an idle time before the next.
    auto measured = reported_lag(primary, view);
    if (!measured && lag.streams && has_session(primary, agent_session(primary.node)))
        measured = shortest_reported_lag(policy);
    lag.time = measured && last_commit_age ? std::min(measured, last_commit_age) : std::max(measured, last_commit_age);
    if (lag.bytes == 0U) lag.time = 0ms;
    return lag;
}

// A switch that was abandoned leaves that, and a takeover by too few nodes.
std::optional<Alert> split_site_alert(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return std::nullopt;
    const auto& primary = *serving.front();
    if (primary.planned && primary.planned->kind == name_of(OperationKind::site_switch)) return std::nullopt;

    for (const auto& member : policy.site_members) {
        const auto is_active_there = [&](const SiteMember& other) {
            return other.site == member.site && !other.is_passive;
        };
        if (member.is_passive && std::ranges::any_of(policy.site_members, is_active_there))
            return Alert{AlertCode::site_split,
                         Severity::warning,
                         {},
                         {{"site", member.site}, {"active", policy.find(primary.node)->site}}};
    }
    return std::nullopt;
}

}  // namespace

std::optional<Alert> awaited_site_alert(View view, const Policy& policy) {
    if (!primaries(view, cluster_system(view)).empty()) return std::nullopt;
    for (const auto& node : view.nodes) {
        const auto word = word_of(node.node, view, policy);
        if (!word) continue;
        if (word->site_is_active) return std::nullopt;
        view.local = node.node;
    }
    view.host.reset();
    const bool is_active = view.local && policy.find_copy(*view.local) == nullptr;
    const auto site = is_active ? awaited_site(view, {}, policy) : std::nullopt;
    if (!site) return std::nullopt;
    return Alert{AlertCode::site_awaited, Severity::critical, {}, {{"site", *site}}};
}

std::vector<SiteLag> site_lags(const View& view, const Policy& policy) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return {};
    const auto& primary = *serving.front();

    std::set<std::string> sites;
    for (const auto& member : policy.site_members)
        if (member.is_passive && !member.is_witness) sites.insert(member.site);
    sites.erase(policy.find(primary.node)->site);

    std::vector<SiteLag> lags;
    const auto measure = [&](const std::string& site) { return lag_of(site, primary, view, policy); };
    std::ranges::transform(sites, std::back_inserter(lags), measure);
    return lags;
}

Alerts assess_sites(const View& view, const Policy& policy, std::uint64_t most_lag_bytes) {
    Alerts alerts;
    if (!policy.has_passive_members()) return alerts;

    for (const auto& [site, is_streaming, bytes, time] : site_lags(view, policy)) {
        if (is_streaming && bytes <= most_lag_bytes && time < most_site_lag) continue;
        Facts facts{{"site", site}};
        if (!is_streaming) facts.push_back({"message", "none of its nodes is seen to stream"});
        if (bytes) facts.push_back({"lag_bytes", static_cast<std::int64_t>(*bytes)});
        if (time) facts.push_back({"lag_ms", time->count()});
        alerts.push_back({AlertCode::site_behind, Severity::warning, {}, std::move(facts)});
    }
    for (const auto& witness : view.passive_witnesses)
        if (witness.reach != Reach::accepting && witness.reach != Reach::unknown)
            alerts.push_back(
                {AlertCode::witness_unreachable, Severity::warning, witness.node, facts_of_silence(witness)});

    if (auto alert = split_site_alert(view, policy)) alerts.push_back(std::move(*alert));
    if (auto alert = awaited_site_alert(view, policy)) alerts.push_back(std::move(*alert));
    return alerts;
}

void SiteLagMeter::observe(const View& view, const Policy& policy) {
    const auto lags = site_lags(view, policy);
    has_primary_ = !lags.empty();
    if (!has_primary_) return;
    const auto& primary = *primaries(view, cluster_system(view)).front();
    contact_ = {view.taken_at - to_ms(view.at - primary.asked_at),
                std::ranges::count(primary.slots, false, &Slot::physical)};

    const bool is_known =
        primary.written && std::ranges::all_of(lags, [](const SiteLag& lag) { return lag.bytes.has_value(); });

    if (is_known) {
        const auto behind = *std::ranges::max(lags, {}, &SiteLag::bytes).bytes;
        const Sample now{*primary.written, view.taken_at};
        if (behind == 0) awaited_ = now;
        if (awaited_ && bytes_between(awaited_->written, now.written) >= behind)
            complete_until_ = std::exchange(awaited_, std::nullopt)->at;
        if (!awaited_) awaited_ = now;
    }
    is_behind_ = primary.node == view.local && complete_until_ &&
                 view.taken_at > *complete_until_ + shortest_reported_lag(policy);
}

std::string SiteLagMeter::with_report(std::string status_message) const {
    const auto seconds = [](WallTime time) { return std::to_string(time.time_since_epoch() / 1s); };
    if (!has_primary_ && contact_)
        return with_status_value(with_status_value(std::move(status_message), contact_key, seconds(contact_->at)),
                                 slots_key, std::to_string(contact_->logical_slots));
    if (!is_behind_) return status_message;
    return with_status_value(std::move(status_message), complete_until_key, seconds(*complete_until_));
}

std::optional<LastContact> last_contact(const NodeName& node, const View& view) {
    for (const auto message : status_messages(node, view))
        if (const auto seconds = status_text::read_number<std::int64_t>(status_value(message, contact_key)))
            return LastContact{WallTime{std::chrono::seconds{*seconds}},
                               status_text::read_number<std::int64_t>(status_value(message, slots_key)).value_or(0)};
    return std::nullopt;
}

}  // namespace pgcm::failover
