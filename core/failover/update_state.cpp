#include "failover/update_state.hpp"

#include "failover/conflict.hpp"
#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/forgotten_promise.hpp"
#include "failover/promises.hpp"
#include "failover/service.hpp"
#include "failover/sickness.hpp"
#include "failover/sites.hpp"
#include "failover/standby_repair.hpp"
#include "failover/starting_standby.hpp"
#include "failover/stuck_server.hpp"
#include "failover/switchover_cascade.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"
#include "model/decision.hpp"
#include "model/relay.hpp"
#include "model/request_expiry.hpp"

namespace pgcm::failover {
namespace {

// Keeps the moment it began, or forgets it.
void since(std::optional<BootTime>& moment, bool holds, BootTime now) {
    if (!holds)
        moment.reset();
    else if (!moment)
        moment = now;
}

// The same for each node, by name.
template <class Holds>
void since(std::map<std::string, BootTime>& moments, const std::vector<const Observation*>& nodes, Holds holds,
           BootTime now) {
    const auto before = std::exchange(moments, {});
    for (const auto* node : nodes) {
        if (!holds(*node)) continue;
        const auto known = before.find(node->node.str());
        moments[node->node.str()] = known == before.end() ? now : known->second;
    }
}

// Of two primaries, the one on the older timeline may be kept. The newer timeline is gone once its primary streams
// from that one, or is no member any more.
bool has_replaced_last_primary(const Observation& primary, const View& view, const State& state, const Policy& policy) {
    const auto* last = view.find(state.last_primary.value_or(primary.node));
    return last == nullptr || streams(*last, primary, policy);
}

void learn_from_primary(State& state, const Observation& primary, const View& view, const Policy& policy) {
    // By promises the term tells which promotion was the last one: leading() has seen to that.
    const bool older = state.last_timeline && primary.timeline && *primary.timeline < *state.last_timeline;
    if (older && !state.by_promises && !has_replaced_last_primary(primary, view, state, policy)) return;
    // Nobody knows how long the first primary that this agent sees has led; a later one took over from the one before.
    const bool takes_over = state.last_primary != primary.node || state.last_timeline != primary.timeline;
    if (!state.led_since)
        state.led_since = BootTime{};
    else if (takes_over)
        state.led_since = state.no_primary_since.value_or(view.at);
    state.last_primary = primary.node;
    state.memory_lost = !possible_candidates(primary, view, state, policy).empty();
    state.last_sync_names = primary.synchronous_standby_names.value_or("");
    if (primary.mark) state.last_mark = primary.mark;
    if (primary.system_identifier) state.system_identifier = primary.system_identifier;
    if (primary.timeline && state.last_timeline != primary.timeline) {
        state.last_timeline = primary.timeline;
        state.last_lsn = primary.written;
    } else if (primary.written) {
        state.last_lsn = std::max(state.last_lsn.value_or(Lsn{}), *primary.written);
    }
}

// Whether the local server may be accepting writes; only proof ends that.
void look_at_lease(State& state, const View& view, const Observation& local) {
    const auto& host = view.host;
    const bool news = host && (!state.local_down_since || host->looked_at >= *state.local_down_since);
    // A rejoin recovers a directory to a clean shutdown without letting anybody in.
    const bool rebuilt = host && (host->rewinding || state.operation == name_of(ActionKind::rejoin));
    // Where the directory cannot be read, votes that are in force say what the server is that runs there, or memory.
    const bool led = host && host->directory_role == DataDirectoryRole::unknown && view.lease &&
                     (view.lease->withheld_until > view.at || state.last_primary == view.local);
    const bool leads = host && (host->directory_role == DataDirectoryRole::primary || led);
    if (accepts_as(Role::primary, local)) {
        if (!state.serving_since) state.serving_since = view.at;
    } else if (local.reach == Reach::accepting || (news && host->process == Process::stopped)) {
        state.serving_since.reset();
    } else if (news && host->process == Process::running && leads && !rebuilt && !state.serving_since) {
        state.serving_since = view.at;
    }
    if (!state.serving_since) state.fencing_since.reset();
    const bool leased = view.lease && view.lease->valid_until;
    since(state.unleased_since, state.serving_since && view.lease && !leased, view.at);
    const bool led_on = leased || (view.lease && view.lease->withheld_until > view.at);
    if (!state.serving_since)
        state.found_since.reset();
    else if (view.lease && !led_on && !state.found_since)
        state.found_since = view.at;
}

// As the primary, or as a candidate in the present election.
bool is_outbid(const Observation& local, const View& view, const State& state, const Policy& policy) {
    if (accepts_as(Role::primary, local)) return lost_to_promises(local, view, policy) > 0;

    const auto is_rival = [&](const Observation& node) { return outbids(node.node, view, state, policy); };
    const bool is_candidate = state.no_primary_since && state.asked_at >= state.no_primary_since;
    return is_candidate && std::ranges::any_of(view.nodes, is_rival);
}

void look_at_local(State& state, const View& view, const Policy& policy,
                   const std::vector<const Observation*>& serving) {
    const auto* local = view.local_node();
    if (local == nullptr) return;
    const bool accepts = local->reach == Reach::accepting;
    // It was proven stopped: somebody else has started it, and what was given away does not cover it.
    const bool came_back =
        state.local_down_since || !state.hands_over_since || local->asked_at > *state.hands_over_since;
    if (came_back && accepts_as(Role::primary, *local)) state.hands_over_to.reset();
    if (!state.hands_over_to) state.hands_over_since.reset();
    // From the question on: what is seen of the host after that is news.
    since(state.local_down_since, !accepts, local->asked_at);
    if (accepts) {
        state.local_started_at.reset();
        state.local_ran_at.reset();
        state.starts_in_vain = 0;
    } else {
        if (local->sqlstate != cannot_connect_now) state.parted_from.reset();
        if (view.host && view.host->process == Process::running) state.local_ran_at = view.host->looked_at;
    }
    look_at_lease(state, view, *local);

    if (state.serving_since == view.at) state.outbid_since.reset();  // its time as a candidate does not count
    since(state.outbid_since, state.by_promises && is_outbid(*local, view, state, policy), view.at);
    const auto synchronous = std::ranges::count_if(view.nodes, [&](const Observation& node) {
        return may_be_waited_for(node.node, local->node, policy) && can_be_synchronous(node, *local, policy) &&
               (policy.sync_strict || policy.find(node.node)->maintenance.empty());
    });
    // One answer that does not come at all is no recovery.
    const bool answers = accepts_as(Role::primary, *local);
    const bool stalls = state.sick_since && local->reach == Reach::stalled;
    const auto sick = sickness(view, state);
    const bool is_sick = sick != Sickness::none && sick != Sickness::gave_way && sick != Sickness::not_serving;
    since(state.sick_since, stalls || (answers && is_sick), view.at);
    const bool short_of = synchronous < policy.synchronous_standbys() ||
                          (policy.sync_mode == SyncMode::automatic && counts_on_silent(*local, view, policy));
    since(state.unsynced_since, accepts_as(Role::primary, *local) && short_of, view.at);
    if (accepts_as(Role::primary, *local) && (!state.unsynced_since || may_commit_alone(state, term_of(*local))))
        state.found_since.reset();
    const auto follows = [&](const Observation& primary) {
        if (std::ranges::contains(cascading_standbys(primary, view, state, policy), local->node))
            return streams(*local, *view.find(primary.switchover->to), policy);
        const auto* copy = policy.find_copy(local->node);
        return streams(*local, copy != nullptr ? source_of(*copy, view, primary, policy) : primary, policy);
    };
    since(state.not_following_since,
          accepts_as(Role::standby, *local) && serving.size() == 1 && !follows(*serving.front()), view.at);
    since(state.stream_stalled_since, serving.size() == 1 && is_stream_stalled(*local, *serving.front(), view),
          view.at);
}

// A node keeps the synchronous_standby_names of its time as the primary, or those of its source. After its promotion,
// commits would wait for the lost primary until sync.degrade_after is over.
void give_up_lost_standbys(State& state, const State& before, const View& view, const Policy& policy) {
    const bool has_taken_over = before.last_primary && before.last_primary != view.local && !before.unsynced_since;
    if (!has_taken_over || !state.unsynced_since) return;

    const auto will_confirm = [&](const Observation& node) {
        return accepts_as(Role::standby, node) && may_be_waited_for(node.node, *view.local, policy) &&
               policy.find(node.node)->maintenance.empty();
    };
    if (std::ranges::none_of(view.nodes, will_confirm)) state.unsynced_since = view.at - policy.sync_degrade_after;
}

// A removed node that cannot log in never learns the new membership. With a lease it gets no votes; without one,
// nothing else would keep it from taking over when its former primary stops.
void track_lockout(State& state, const View& view, const Policy& policy) {
    constexpr std::string_view invalid_authorization = "28000";
    const auto is_admitted = [&](const Observation& node) {
        if (node.node != view.local) return node.reach == Reach::accepting;
        return node.role == Role::primary || (node.wal_receiver && node.wal_receiver->status == "streaming");
    };
    if (policy.quorum != Quorum::any || policy.members == Edition{} || std::ranges::any_of(view.nodes, is_admitted))
        state.locked_out = false;
    else if (std::ranges::contains(view.nodes, invalid_authorization, &Observation::sqlstate))
        state.locked_out = true;
}

// PROTOCOL.md, "Failover by promises", rule 3. While its agent was down, the node may have acknowledged commits to a
// primary that the agent has never seen.
void bind_to_local_wal(State& state, const View& view) {
    const auto* local = view.local_node();
    if (!state.by_promises || local == nullptr || local->role != Role::standby) return;
    if (term_of(*local) > bound_by_wal(state)) state.follows = local->mark;
}

// PROTOCOL.md, "A reused timeline number". A standby expects the timeline of the primary that it sees. That holds only
// while no other node can be its source, or while note_upstream() renews it.
bool expects_timeline_in_vain(const State& state, const View& view, const Policy& policy,
                              const std::vector<const Observation*>& serving) {
    const auto* local = view.local_node();
    if (local == nullptr || !state.follows || state.follows != state.last_mark) return false;

    const bool is_replaced =
        std::ranges::any_of(serving, [&](const Observation* primary) { return primary->node != state.last_primary; });
    if (!position(*local)) return is_replaced;

    const auto* upstream = upstream_of(*local, policy);
    const bool points_elsewhere = upstream != nullptr && upstream->name != state.last_primary;
    if (local->timeline < state.follows->timeline) return is_replaced || points_elsewhere;

    // A timeline of that number has arrived. If the agent itself turned to a candidate, it had arrived before.
    const bool has_promised_since = state.promise && state.promise->term > state.follows->term;
    return points_elsewhere && !term_of(*local) && !has_promised_since;
}

// PROTOCOL.md, "A reused timeline number". A former primary is started as a standby without an upstream. With one, its
// timeline may be that of another promotion. The term still binds the node.
void disown_received_timeline(State& state, const View& view) {
    const auto* local = view.local_node();
    const bool is_own = state.promotes && state.promotes->postmaster_pid != 0;
    if (!is_own || local == nullptr || state.operation == name_of(ActionKind::promote)) return;

    const bool may_have_received = accepts_as(Role::standby, *local) && local->upstream && !term_of(*local);
    if (may_have_received) state.promotes->from = std::max(state.promotes->from, local->timeline.value_or(Timeline{}));
}

// PROTOCOL.md, "A reused timeline number". Somebody else may have pointed the standby at the primary, which may be lost
// by now.
void note_repoint(State& state, const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    const auto* upstream = local != nullptr ? upstream_of(*local, policy) : nullptr;
    if (upstream != nullptr && upstream->name == state.last_primary) forget_term_of_reused_timeline(state);
}

// PROTOCOL.md, "Failover by promises". A promotion that was announced for a released term will not come.
void note_release(State& state, const View& view, const Policy& policy) {
    if (!state.promise || !is_free(*state.promise, view, policy)) return;

    const bool was_announced = state.promotes && state.promotes->postmaster_pid == 0;
    if (was_announced && state.promotes->term == word_of(state.promise->to, view, policy)->free) state.promotes.reset();
    if (!state.promise_is_final) state.promise.reset();
}

// PROTOCOL.md, "Two nodes and a third vote", rule 6. A server that was started again and streams the old timeline was
// not promoted. Without the record, the old primary never learns of that term.
void forget_failed_promotion(State& state, const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    if (!policy.sync_adaptive || state.record_status != RecordStatus::lost || local == nullptr) return;
    const bool is_own = state.promotes && state.promotes->postmaster_pid != 0;
    if (!is_own || !view.host || view.host->postmaster_pid == state.promotes->postmaster_pid) return;

    const bool is_streaming = local->wal_receiver && local->wal_receiver->status == "streaming";
    if (is_streaming && local->timeline == state.promotes->from) state.promotes.reset();
}

// Where the configuration excludes promises, those from before bind nobody. If they were kept until promises are
// enabled again, they would depose a primary that was promoted in between with a lower term.
void drop_obsolete_promises(State& state, const View& view, const Observation& primary, const Policy& policy) {
    const bool may_promise = policy.quorum == Quorum::majority && counts_nodes(policy);
    const auto* local = view.local_node();
    if (may_promise || local == nullptr || (local != &primary && !streams(*local, primary, policy))) return;

    state.promise.reset();
    state.promise_is_final = false;
    state.promotes.reset();
    if (state.follows && term_of(primary)) state.follows = primary.mark;
}

// The delay after a failed action grows to minutes. Once the cause is gone, commits must not wait that long for a
// standby or for the right synchronous_standby_names, and neither must the next failover or an operator.
void hasten_retries(State& state, const View& view, const Policy& policy, const Observation& primary) {
    const auto hasten = [&](ActionKind kind) {
        constexpr auto longest_delay = 4s;
        for (auto& [action, retry_at] : state.not_before)
            if (action == name_of(kind)) retry_at = std::min(retry_at, view.at + longest_delay);
    };
    for (const auto kind : {ActionKind::set_sync_names, ActionKind::verify_sync}) hasten(kind);
    if (primary.rebuild && primary.rebuild->node == view.local && stands(*primary.rebuild, view))
        hasten(ActionKind::rejoin);

    const auto streaming = std::ranges::count_if(view.nodes, [&](const Observation& node) {
        return may_be_waited_for(node.node, primary.node, policy) && streams(node, primary, policy);
    });
    if (policy.sync_strict && streaming < policy.synchronous_standbys())
        for (const auto kind : {ActionKind::follow, ActionKind::mark}) hasten(kind);
}

}  // namespace

State update_state(const State& before, const View& view, const Policy& policy) {
    State state = before;
    track_contact(state, view, policy);
    bind_to_local_wal(state, view);
    forget_failed_promotion(state, view, policy);
    disown_received_timeline(state, view);
    const auto serving = leading(view, state, policy);
    track_self_promotion(state, view, policy, serving);
    if (serving.size() != 1 || serving.front()->node != state.last_primary) state.backed_since.clear();
    if (expects_timeline_in_vain(state, view, policy, serving)) state.follows.reset();
    if (serving.size() == 1) learn_from_primary(state, *serving.front(), view, policy);
    if (const auto* local = view.local_node(); local != nullptr && serving.size() == 1)
        note_upstream(state, *local, *serving.front(), policy);
    note_replayed_mark(state, view, serving);
    note_repoint(state, view, policy);
    if (serving.size() == 1) drop_obsolete_promises(state, view, *serving.front(), policy);
    track_sync_record(state, view, policy, serving.size() == 1 ? serving.front() : nullptr);
    note_release(state, view, policy);
    note_candidate(state, view, policy);
    state.by_promises = elects_by_promises(state, view, policy);
    if (!serving.empty()) state.vetoed.reset();
    // The primary counts on a vote once it has held it for long enough.
    const auto backs = [&](const Observation& voter) {
        return serving.size() == 1 && voter.reach == Reach::accepting && voter.vote &&
               voter.vote->holder == serving.front()->node;
    };
    since(state.backed_since, view.voters(), backs, view.at);
    const auto has_no_agent = [&](const Observation& node) {
        return node.reach == Reach::accepting && node.sessions && !has_session(node, agent_session(node.node)) &&
               view.find(node.node) != nullptr;  // a witness needs none
    };
    since(state.agentless_since, view.voters(), has_no_agent, view.at);

    track_lockout(state, view, policy);
    track_sites(state, view, policy);
    state.pause = pause_of(view, state.pause);
    since(state.no_primary_since, serving.empty(), view.at);
    since(state.conflict_since, serving.size() > 1, view.at);
    const auto* last = state.last_primary ? view.find(*state.last_primary) : nullptr;
    since(state.rejecting_since, last != nullptr && last->reach == Reach::rejecting, view.at);
    look_at_local(state, view, policy, serving);
    track_service(state, view, policy);
    track_standby(state, view);
    if (serving.size() == 1) hasten_retries(state, view, policy, *serving.front());
    if (!policy.sync_strict) give_up_lost_standbys(state, before, view, policy);
    return state;
}

State durable_part(const State& state) {
    State kept;
    kept.last_primary = state.last_primary;
    kept.system_identifier = state.system_identifier;
    kept.last_timeline = state.last_timeline;
    kept.last_lsn = state.last_lsn;
    kept.last_mark = state.last_mark;
    kept.last_sync_names = state.last_sync_names;
    kept.pause = state.pause;
    kept.tried = state.tried;
    kept.gave_way = state.gave_way;
    kept.remedies = state.remedies;
    kept.locked_out = state.locked_out;
    kept.by_promises = state.by_promises;
    kept.promise = state.promise;
    kept.promise_is_final = state.promise_is_final;
    kept.asked = state.asked;
    kept.follows = state.follows;
    kept.replayed_mark = state.replayed_mark;
    kept.promotes = state.promotes;
    if (kept.promotes) kept.promotes->only_planned = false;
    if (kept.tried) kept.tried->ended_at.reset();
    kept.sync_record = state.sync_record;
    kept.record_keeper = state.record_keeper;
    kept.memory_lost = state.memory_lost;
    kept.predates_recovery = state.predates_recovery;
    return kept;
}

bool worth_storing(const State& stored, const State& now) {
    constexpr std::uint64_t segment = 16ULL << 20;
    auto before = durable_part(stored);
    const auto after = durable_part(now);
    const auto grown = bytes_between(before.last_lsn.value_or(Lsn{}), after.last_lsn.value_or(Lsn{}));
    before.last_lsn = after.last_lsn;
    // The next agent in this boot inherits the timers. One that has ended since would make it skip its waiting time.
    const auto has_ended = [&](auto timer) { return stored.*timer && !(now.*timer); };
    if (has_ended(&State::local_down_since) || has_ended(&State::no_primary_since)) return true;
    return grown >= segment || before != after || stored.tried != now.tried;
}

bool keeps_promises(const State& stored, const State& now) {
    const auto record_id = [](const State& state) { return state.sync_record.value_or(SyncRecord{}).id; };
    return stored.promise == now.promise && stored.asked == now.asked && stored.follows == now.follows &&
           record_id(stored) == record_id(now);
}

}  // namespace pgcm::failover
