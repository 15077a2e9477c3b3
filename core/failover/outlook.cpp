#include "failover/outlook.hpp"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <ranges>

#include "failover/agent_reports.hpp"
#include "failover/contact.hpp"
#include "failover/elect.hpp"
#include "failover/hosts.hpp"
#include "failover/membership/members.hpp"
#include "failover/promises.hpp"
#include "failover/service.hpp"
#include "failover/soundness.hpp"
#include "failover/stuck_server.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"
#include "model/request_expiry.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

// Fitted to tests/bench/network.
constexpr milliseconds promotion_time = 350ms;
constexpr int round_trips_per_failover = 20;
constexpr int round_trips_to_continue_alone = 4;
// It may lose its leader too: an election, and the timeout of a write that was sent before.
constexpr milliseconds etcd_recovery_time = 4s;

bool uses_promises(const View& view, const Policy& policy) {
    return std::ranges::any_of(view.nodes, [&](const Observation& node) {
        return word_of(node.node, view, policy).value_or(Word{}).promises;
    });
}

// An idle stream looks stalled if the primary wrote between the two probes.
bool has_confirmed_since_its_probe(const Observation& standby, const Observation& primary) {
    return std::ranges::any_of(primary.replicas.value_or(std::vector<Replica>{}), [&](const Replica& replica) {
        return replica.application_name == application_name(standby.node) && replica.flushed > position(standby);
    });
}

bool receives_wal(const Observation& standby, const Observation& primary, const View& view, const Policy& policy) {
    if (is_stream_stalled(standby, primary, view) && !has_confirmed_since_its_probe(standby, primary)) return false;
    return streams(standby, primary, policy) && !reports_fault(standby.node, view, policy);
}

// Whatever else its agent warns of may keep it from a promise, a promotion or a new upstream.
bool is_dependable(const Observation& node, const View& view) {
    using enum AlertCode;
    constexpr std::array harmless{libraries_differ,   configuration_rejected, replication_refused, certificate_expires,
                                  upgrade_unfinished, restore_unfinished,     pooler_failed,       virtual_ip_failed,
                                  disk_full,          binary_replaced,        wal_unarchived,      wal_diverged,
                                  archive_gap,        backup_failed,          hba_restored,        old_data_kept,
                                  not_routed};
    const auto is_harmless = [&](const Alert& alert) { return std::ranges::contains(harmless, alert.code); };
    return node.sqlstate.empty() && std::ranges::all_of(host_alerts_of(node, view), is_harmless);
}

// It may stop another server at any moment.
bool runs_operation(const Observation& primary, const View& view) {
    const auto& planned = primary.planned;
    return (planned && planned->not_before.value_or(WallTime{}) <= view.taken_at) ||
           (primary.switchover && stands(*primary.switchover, view)) ||
           (primary.rebuild && stands(*primary.rebuild, view));
}

bool can_replicate(const Observation& node, const View& view) {
    return !std::ranges::contains(host_alerts_of(node, view), AlertCode::replication_refused, &Alert::code);
}

// A standby that does not stream under its node's name may be any of the listed ones.
bool may_be_listed(const Observation& standby, const Observation& primary, const SyncSet& set) {
    const auto name = boost::to_lower_copy(application_name(standby.node), std::locale::classic());
    return set.all || std::ranges::contains(set.names, name) || !is_named(standby, primary);
}

// It could not do its part in a failover.
bool is_impaired(const Observation& voter, const Observation& primary, const View& view, const Policy& policy) {
    if (voter.reach != Reach::accepting) return true;
    if (!std::ranges::contains(policy.nodes, voter.node, &NodePolicy::name)) return false;

    const auto misses = [&](const Observation* other) {
        return other->reach == Reach::accepting && !is_logged_in(voter, *other, view);
    };
    const bool follows = &voter == &primary || receives_wal(voter, primary, view, policy);
    return !follows || std::ranges::any_of(view.voters(), misses) || !can_replicate(voter, view) ||
           !is_dependable(voter, view);
}

class LossAnalysis {
  public:
    LossAnalysis(const Hosts& lost, const Observation& primary, const View& view, const Policy& policy)
        : lost_(lost), primary_(primary), view_(view), policy_(policy) {}

    LossOutlook run() {
        if (survives(primary_))
            keep_primary();
        else
            replace_primary();
        if (runs_operation(primary_, view_)) outlook_.outage.reset();
        if (outlook_.reasons.empty()) return outlook_;

        outlook_.primary.reset();
        outlook_.outage.reset();
        return outlook_;
    }

  private:
    bool survives(const Observation& server) const { return outlives(server, lost_, view_); }

    // Its agent can change its settings, and it serves.
    bool can_act(const Observation& node) const {
        return is_logged_in(node, node, view_) && is_dependable(node, view_) &&
               !reports_fault(node.node, view_, policy_);
    }

    bool is_streaming_standby(const Observation& node) const {
        return survives(node) && accepts_as(Role::standby, node) && receives_wal(node, primary_, view_, policy_);
    }

    // Records an obstacle if fewer than `needed` of the servers qualify.
    template <class Qualifies>
    void require(Rule rule, const Observation& node, const std::vector<const Observation*>& servers,
                 std::int64_t needed, Qualifies qualifies) {
        const auto found = std::ranges::count_if(
            servers, [&](const Observation* server) { return survives(*server) && qualifies(*server); });
        const auto* key = rule == Rule::standbys_missing ? "in_hand" : "within_reach";
        if (found < needed) outlook_.reasons.push_back({rule, node.node, {{key, found}, {"needed", needed}}});
    }

    std::vector<const Observation*> nodes() const {
        const auto address = [](const Observation& node) { return &node; };
        return view_.nodes | std::views::transform(address) | std::ranges::to<std::vector>();
    }

    // --- a standby or a witness is lost

    void keep_primary() {
        outlook_.primary = primary_.node;
        outlook_.outage = 0ms;
        if (reports_fault(primary_.node, view_, policy_))
            outlook_.reasons.push_back({Rule::not_serving, primary_.node, {}});
        if (policy_.quorum == Quorum::majority)
            require(Rule::lease_out_of_reach, primary_, view_.voters(), majority_of(policy_.voters()),
                    [&](const Observation& voter) {
                        return voter.vote && voter.vote->holder == primary_.node && !voter.vote->ripens &&
                               !is_vote_stuck(voter, policy_);
                    });

        const auto names = read_sync_names(primary_.synchronous_standby_names.value_or(""));
        if (!names) return;
        const auto confirms = [&](const Observation& node) {
            // Without sync.strict, the agent changes the names only after sync.degrade_after.
            return is_streaming_standby(node) && may_be_waited_for(node.node, primary_.node, policy_) &&
                   (policy_.sync_strict || may_be_listed(node, primary_, *names));
        };
        const bool has_enough_standbys = std::ranges::count_if(view_.nodes, confirms) >= names->count;
        const auto is_left = [&](const Observation* server) { return survives(*server); };
        const bool commits_wait = policy_.sync_strict && !has_enough_standbys;
        if (!commits_wait && std::ranges::all_of(view_.servers(), is_left)) return;

        if (can_continue_alone()) {
            outlook_.outage = policy_.suspect_after + round_trips_to_continue_alone * longest_round_trip();
            add_delays(other_node(primary_.node, view_));
        } else if (policy_.sync_strict || policy_.sync_mode == SyncMode::off) {
            require(Rule::commits_would_wait, primary_, nodes(), names->count, confirms);
            // With FIRST, commits wait for the lost standby until wal_sender_timeout.
            if (is_first_standby()) outlook_.outage.reset();
        } else if (is_first_standby() || !has_enough_standbys) {
            outlook_.outage = policy_.sync_degrade_after + policy_.scan_period + policy_.probe_timeout;
        }
    }

    bool can_continue_alone() const {
        const auto record = record_trusted_by(primary_.node, view_, {}, policy_);
        return policy_.may_continue_alone() && record && record->state != SyncState::unverified && can_act(primary_) &&
               can_record(primary_);
    }

    bool can_record(const Observation& node) const {
        const auto word = word_of(node.node, view_, policy_).value_or(Word{});
        const auto& keeper = *view_.find_voter(keeper_of(word, policy_));
        // Agents of an earlier release do not report that they fail.
        return !word.record_fails && survives(keeper) && keeper.reach == Reach::accepting &&
               keeper.role != Role::standby;
    }

    void add_delays(const Observation& lost) {
        outlook_.delays = delays_without(lost, view_, policy_);
        for (const auto& delay : outlook_.delays) *outlook_.outage += delay.added;
        const auto is_lost = [&](const EtcdMember& member) { return lost_.contains(member.host); };
        if (std::ranges::any_of(view_.placement.etcd, is_lost)) *outlook_.outage += etcd_recovery_time;
    }

    bool is_first_standby() const {
        return std::ranges::any_of(primary_.replicas.value_or(std::vector<Replica>{}), [&](const Replica& replica) {
            const auto is_its_lost_server = [&](const Observation* server) {
                return !survives(*server) && replica.application_name == application_name(server->node);
            };
            return replica.sync_state == "sync" && std::ranges::any_of(view_.servers(), is_its_lost_server);
        });
    }

    // --- the primary is lost

    void replace_primary() {
        const auto after = view_after_loss();
        const auto state = state_of_an_agent();
        const auto& election = outlook_.election.emplace(elect(after, state, without_unrouted_nodes()));
        outlook_.primary = election.winner;
        if (policy_.mode == FailoverMode::manual)
            return outlook_.reasons.push_back({Rule::manual_mode, election.winner, {}});
        if (!election.winner) return explain(election);

        for (const auto& candidate : election.candidates)
            if (candidate.eligible) check_candidate(*view_.find(candidate.node), after, state);

        // The election waits for an agent that is gone, and a timer adds its period. A standby that fails this probe
        // may still be a candidate to the agents.
        const auto is_prompt = [&](const Observation& node) {
            const bool is_alive = node.reach == Reach::rejecting || is_connected(node, view_);
            if (node.reach != Reach::accepting && is_alive && is_named(node, primary_)) return false;
            return !accepts_as(Role::standby, node) || (has_agent(node, view_, policy_) && !node.timer_run);
        };
        if (!std::ranges::all_of(view_.nodes, is_prompt)) return;
        outlook_.outage = expected_failover(policy_, state.by_promises, longest_round_trip()) +
                          wait_for_standbys(*view_.find(*election.winner));
        if (state.by_promises) add_delays(primary_);
    }

    // state_of_an_agent() is that of a later time, when they no longer yield.
    Policy without_unrouted_nodes() const {
        auto policy = policy_;
        for (const auto& node : view_.nodes)
            if (missing_route(node.node, view_) && yields_to_sound_standby(node, view_, {}, policy_))
                std::ranges::find(policy.nodes, node.node, &NodePolicy::name)->nofailover = true;
        return policy;
    }

    // A standby may still have the synchronous_standby_names of its time as the primary, or of its source.
    milliseconds wait_for_standbys(const Observation& winner) const {
        const auto names = read_sync_names(winner.synchronous_standby_names.value_or(""));
        const auto followers = std::ranges::count_if(view_.nodes, [&](const Observation& node) {
            return is_streaming_standby(node) && may_be_waited_for(node.node, winner.node, policy_) &&
                   policy_.find(node.node)->maintenance.empty();
        });
        // Without any, the new primary gives up at once.
        return names && followers > 0 && followers < names->count ? policy_.sync_degrade_after : 0ms;
    }

    // The pause, or else what excludes each standby.
    void explain(const Election& election) {
        auto& reasons = outlook_.reasons;
        std::ranges::copy_if(election.reasons, std::back_inserter(reasons),
                             [](const Reason& reason) { return reason.rule != Rule::no_primary; });
        for (const auto& candidate : election.candidates)
            if (candidate.node != primary_.node && !candidate.eligible)
                std::ranges::copy(candidate.reasons, std::back_inserter(reasons));
        if (reasons.empty()) reasons.push_back({Rule::no_primary, std::nullopt, {}});
    }

    void check_candidate(const Observation& candidate, const View& after, const State& state) {
        if (!has_agent(candidate, view_, policy_))
            return outlook_.reasons.push_back({Rule::agent_missing, candidate.node, {}});

        if (policy_.quorum == Quorum::majority)
            require(Rule::lease_out_of_reach, candidate, view_.voters(), majority_of(policy_.voters()),
                    [&](const Observation& voter) {
                        return is_logged_in(candidate, voter, view_) && !(voter.vote && voter.vote->stranger) &&
                               !is_vote_stuck(voter, policy_);
                    });
        if (policy_.sync_adaptive && !can_record(candidate) && outlook_.reasons.empty())
            outlook_.reasons.push_back({Rule::sync_record_missing, candidate.node, {}});
        if (const auto reason = missing_route(candidate.node, view_)) outlook_.reasons.push_back(*reason);
        if (!can_act(candidate))
            outlook_.reasons.push_back(
                {Rule::not_serving, candidate.node, {{"as", "a successor"}, {"message", "see its alerts"}}});

        const auto takes_part = [&](const Observation& node) {
            return is_streaming_standby(node) && has_agent(node, view_, policy_) && can_act(node) &&
                   is_logged_in(node, candidate, view_);
        };
        if (counts_nodes(policy_) && !policy_.sync_adaptive)
            require(Rule::standbys_missing, candidate, nodes(),
                    state.by_promises ? promises_needed(after, state, policy_) : nodes_needed(after, state, policy_),
                    takes_part);

        require(Rule::commits_would_wait, candidate, nodes(), standbys_needed_by(candidate),
                [&](const Observation& node) {
                    return takes_part(node) && can_replicate(node, view_) &&
                           may_be_waited_for(node.node, candidate.node, policy_);
                });
    }

    // For a commit after its promotion.
    std::int64_t standbys_needed_by(const Observation& candidate) const {
        if (policy_.may_continue_alone()) return 0;
        if (counts_nodes(policy_)) return std::min(policy_.synchronous_standbys(), confirming_standbys(policy_));
        const auto names = read_sync_names(candidate.synchronous_standby_names.value_or(""));
        return policy_.sync_mode == SyncMode::off && names ? names->count : 0;
    }

    View view_after_loss() const {
        auto after = view_;
        after.local.reset();
        for (auto& node : after.nodes) {
            if (!survives(node)) {
                Observation silent;
                silent.node = node.node;
                silent.reach = Reach::silent;
                node = std::move(silent);
            }
            node.asked_at = after.at;
            node.wal_receiver.reset();
        }
        return after;
    }

    // That has watched the cluster until now, and has waited long enough for the agents that are missing.
    State state_of_an_agent() const {
        State state;
        state.last_primary = primary_.node;
        state.last_timeline = primary_.timeline;
        state.last_lsn = primary_.written;
        state.last_sync_names = primary_.synchronous_standby_names.value_or("");
        state.no_primary_since = view_.at - policy_.failover_after - 2 * policy_.primary_start_timeout;
        state.by_promises = uses_promises(view_, policy_);
        for (const auto& node : view_.nodes)
            if (!has_agent(node, view_, policy_)) state.agentless_since[node.node.str()] = *state.no_primary_since;
        return state;
    }

    milliseconds longest_round_trip() const {
        milliseconds longest{0};
        for (const auto* voter : view_.voters()) longest = std::max(longest, voter->round_trip);
        return longest;
    }

    const Hosts& lost_;
    const Observation& primary_;
    const View& view_;
    const Policy& policy_;
    LossOutlook outlook_;
};

LossOutlook analyse(const Hosts& lost, const View& view, const Policy& policy) {
    // The agents follow rules that are not known here.
    if (const auto* newer = policy.members == Edition{} ? nullptr : newest_list(view, policy))
        return {.lost = {}, .reasons = {{Rule::members_changed, view.local, {{"members", to_string(newer->members)}}}}};

    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() == 1) return LossAnalysis{lost, *serving.front(), view, policy}.run();
    return {.lost = {}, .reasons = {{serving.empty() ? Rule::no_primary : Rule::many_primaries, std::nullopt, {}}}};
}

// Whichever `count` of the others are lost too.
bool writes_resume_without(const Hosts& lost, int count, Hosts others, const View& view, const Policy& policy) {
    if (count == 0) return analyse(lost, view, policy).primary.has_value();
    while (!others.empty()) {
        auto more = lost;
        more.insert(others.extract(others.begin()));
        if (!writes_resume_without(more, count - 1, others, view, policy)) return false;
    }
    return true;
}

}  // namespace

bool is_vote_stuck(const Observation& voter, const Policy& policy) {
    return voter.vote && voter.vote->silent > policy.lease_ttl;
}

LossOutlook outlook_without(const NodeName& lost, const View& view, const Policy& policy) {
    auto outlook = analyse({host_of(*view.find_voter(lost), view)}, view, policy);
    outlook.lost = lost;
    return outlook;
}

std::vector<LossOutlook> all_outlooks(const View& view, const Policy& policy) {
    std::vector<LossOutlook> outlooks;
    Hosts examined;
    for (const auto* voter : view.voters())
        if (voter->reach == Reach::accepting && examined.insert(host_of(*voter, view)).second)
            outlooks.push_back(outlook_without(voter->node, view, policy));
    return outlooks;
}

std::map<std::string, LossOutlook> site_outlooks(const View& view, const Policy& policy) {
    std::map<std::string, LossOutlook> outlooks;
    for (const auto& [site, hosts] : hosts_by_site(view, policy)) outlooks[site] = analyse(hosts, view, policy);
    return outlooks;
}

bool is_strict_without_promises(const View& view, const Policy& policy) {
    return policy.quorum == Quorum::majority && counts_nodes(policy) && !uses_promises(view, policy);
}

int confirming_standbys(const Policy& policy) {
    auto fewest = std::ssize(policy.nodes);
    for (const auto& primary : policy.nodes)
        fewest = std::min(fewest, std::ranges::count_if(policy.nodes, [&](const NodePolicy& standby) {
                              return may_be_waited_for(standby.name, primary.name, policy);
                          }));
    return static_cast<int>(fewest);
}

int configured_tolerance(const Policy& policy) {
    int most = static_cast<int>(std::ranges::count(policy.nodes, false, &NodePolicy::nofailover)) - 1;
    if (policy.quorum == Quorum::majority)
        most = std::min(most, static_cast<int>(policy.voters()) - majority_of(policy.voters()));

    // An election needs all nodes but `count`, and the new primary needs `count` standbys for its commits.
    const int count = policy.synchronous_standbys();
    if (counts_nodes(policy) && !policy.may_continue_alone())
        most = std::min({most, count, confirming_standbys(policy) - count});
    return std::max(most, 0);
}

// Each single loss was examined. For more, every voter that is impaired counts as lost already.
int present_tolerance(const std::vector<LossOutlook>& outlooks, const View& view, const Policy& policy) {
    const auto writes_resume = [](const LossOutlook& outlook) { return outlook.primary.has_value(); };
    if (outlooks.empty() || !std::ranges::all_of(outlooks, writes_resume)) return 0;
    if (is_strict_without_promises(view, policy)) return 1;

    const auto& primary = *primaries(view, cluster_system(view)).front();
    const auto impaired = std::ranges::count_if(
        view.voters(), [&](const Observation* voter) { return is_impaired(*voter, primary, view, policy); });
    const int by_votes = std::max(configured_tolerance(policy) - static_cast<int>(impaired), 1);
    if (view.placement == Placement{}) return by_votes;

    int hosts = 1;
    while (hosts < by_votes && writes_resume_without({}, hosts + 1, all_hosts(view), view, policy)) ++hosts;
    return hosts;
}

milliseconds expected_failover(const Policy& policy, bool by_promises, milliseconds round_trip) {
    const auto lease = policy.quorum == Quorum::majority ? policy.lease_ttl : 0ms;
    const auto detection = by_promises
                               ? policy.suspect_after
                               : std::max(policy.failover_after, lease) + policy.scan_period + policy.probe_timeout;
    return detection + promotion_time + round_trips_per_failover * round_trip;
}

}  // namespace pgcm::failover
