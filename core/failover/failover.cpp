#include "failover/failover.hpp"

#include "failover/decide.hpp"
#include "failover/invariants.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"
#include "failover/rules.hpp"
#include "failover/service.hpp"
#include "failover/sites.hpp"
#include "failover/standby_repair.hpp"
#include "failover/starting_standby.hpp"
#include "failover/update_state.hpp"

namespace pgcm::failover {
namespace {

constexpr int harmless_repeats = 4;

bool is_fence(const Action& action) {
    return action.kind == ActionKind::fence;
}

std::string remark_of(const Policy& policy, const Word& word) {
    const auto text = text_of(word);
    return rules_of(policy) + (text.empty() ? "" : " | " + text);
}

// Not before all nodes were looked at. But a primary's lease would run out while its new agent, as after each change of
// the membership, waits for the logins across a slow or dead link to another site.
bool can_judge(const View& view, const Policy& policy, bool needs_lease) {
    const bool is_urgent = needs_lease && policy.has_passive_members() && accepts_as(Role::primary, *view.local_node());
    return std::ranges::all_of(view.servers(), [&](const Observation* node) {
        return node->reach != Reach::unknown ||
               (is_urgent && policy.find(node->node)->site != policy.find(*view.local)->site);
    });
}

// Doubles with every failure in a row.
milliseconds back_off(const Policy& policy, int earlier_failures) {
    const auto first = std::max<milliseconds>(policy.scan_period, 1s);
    return std::min<milliseconds>(first * (1LL << std::min(earlier_failures, 16)), 5min);
}

// Now, or after its back-off.
bool wants(const Decision& decision, ActionKind kind) {
    const auto waits = [&](const Reason& reason) {
        return reason.rule == Rule::retry_later && !reason.facts.empty() &&
               reason.facts.front() == Fact{"action", std::string{name_of(kind)}};
    };
    return std::ranges::contains(decision.actions, kind, &Action::kind) || std::ranges::any_of(decision.reasons, waits);
}

// What `pgcm restart` or `pgcm rebuild` asks for.
bool is_requested(const Action& action) {
    return action.kind == ActionKind::restart || action.value == asked_anew;
}

// PROTOCOL.md, "A reused timeline number". After a promise the next timeline is the candidate's, not that of a primary
// that was seen or a promotion that was announced. A timeline that has arrived keeps its term.
void end_expectations(State& state, const Observation& local) {
    if (state.follows && state.follows == state.last_mark && local.timeline < state.follows->timeline)
        state.follows.reset();
    if (!state.promotes) return;

    if (const auto reached = progress_of(local, state); reached && !term_of(local))
        state.follows = PromotionMark{{}, *local.timeline, reached->term};
    if (state.promotes->postmaster_pid == 0) state.promotes.reset();
}

}  // namespace

Failover::Failover(Policy policy, State remembered, LeaseRecord inherited, bool acts)
    : policy_(std::move(policy)),
      acts_(acts),
      state_(std::move(remembered)),
      stored_(state_),
      inherited_postmaster_(inherited.postmaster_pid),
      inherited_unleased_(inherited.unleased_since) {
    state_.operation.reset();  // it ended with the last agent, and nothing would report its end to this one
    state_.rejoin_source.reset();
    state_.record_status = RecordStatus::unknown;  // a write of the last agent may still be on its way
    state_.standby_verified = false;
    state_.in_contact_at.reset();  // the time without an agent is no stall
    state_.failing_since.reset();
    // The candidate may have been promoted with another term since.
    if (state_.promotes && state_.promotes->postmaster_pid == 0) state_.promotes.reset();
    said_.can_promise = state_.by_promises;
    said_.unsure = !can_promise({}, policy_) && !said_.can_promise;
    remark_ = remark_of(policy_, said_);
    // What an earlier agent was granted may be over: since then nobody has led here.
    if (!inherited_unleased_) inherited_unleased_ = QuorumLease::end_of(inherited, policy_.voters());
    if (policy_.quorum != Quorum::majority || !policy_.local || policy_.find_copy(*policy_.local) != nullptr) return;
    lease_.emplace(policy_, std::move(inherited));
    may_have_session_.assign(policy_.voters(), false);
}

Output Failover::step(const Input& input) {
    const auto now = input.view.at;
    Output out;
    const char* cause = std::visit([&](const auto& learned) { return learn(learned, now, out); }, input.learned);
    count_proxy_votes(input.view);
    if (const char* news = lease_news(now, out); cause == nullptr) cause = news;
    const bool turns = cause != nullptr && can_judge(input.view, policy_, acts_ && lease_);
    const bool is_first_turn = turns && !has_turned_;
    if (turns) turn(input, cause, out);
    out.wake_at = look_again_at_;
    // Together with the probes, so that an idle primary's agent wakes once in a scan_period, not again for each voter.
    if (lease_ && state_.serving_since && std::holds_alternative<ScanPeriodOver>(input.learned)) lease_->renew_all(now);
    use_lease(input.view, out);
    correct_record(input.random, out);
    if (std::holds_alternative<ScanPeriodOver>(input.learned) || is_first_turn) read_record(now, out);
    return out;
}

// --- what was learned

const char* Failover::learn(const WokenUp& /*woken*/, BootTime now, Output& out) {
    if (file_awaited_until_ && now >= *file_awaited_until_) learn(LeaseFileWritten{false}, now, out);
    if (!look_again_at_ || now < *look_again_at_) return nullptr;
    look_again_at_.reset();
    look(now, out);
    return "timer";
}

const char* Failover::learn(const NodeSeen& seen, BootTime now, Output& /*out*/) {
    const bool awaited = looked_from_ && now - *looked_from_ <= policy_.probe_timeout;
    if (!awaited) looked_from_.reset();
    if (seen.changed) return "changed";
    return awaited || !has_turned_ ? "answered" : nullptr;
}

const char* Failover::learn(const StateWritten& written, BootTime /*now*/, Output& /*out*/) {
    const bool awaited = state_.by_promises && !keeps_what_binds();
    if (written.stored && storing_) stored_ = std::move(*storing_);
    storing_.reset();
    return written.stored && awaited ? "written" : nullptr;
}

const char* Failover::learn(const ActionEnded& ended, BootTime now, Output& out) {
    // A server that was not asked for its promotion is not bound by it.
    const bool refused = ended.error && ended.error->code == ErrorCode::refused;
    const bool untried = !ended.begun || (ended.error && !asked_for_) || refused;
    if (ended.action.kind == ActionKind::promote && untried && state_.promotes)
        state_.promotes->only_planned = only_planned_;
    if (ended.action.kind == ActionKind::switchover && !ended.begun) state_.tried.reset();
    if (ended.begun) end(ended.action, ended.error, now);
    if (is_fence(ended.action)) return look(now, out), nullptr;
    if (ended.begun && !ended.error && !waiting_.empty()) {
        auto next = std::move(waiting_.front());
        waiting_.erase(waiting_.begin());
        begin(std::move(next), now, out);
        return nullptr;
    }
    waiting_.clear();
    busy_ = false;
    state_.operation.reset();
    state_.rejoin_source.reset();
    state_.hands_over_to.reset();
    state_.hands_over_since.reset();
    acted_at_ = now;
    look(now, out);
    return nullptr;
}

const char* Failover::learn(const HookReplied& reply, BootTime now, Output& /*out*/) {
    if (reply.veto)
        state_.not_before[std::string(name_of(ActionKind::promote))] =
            now + std::max<milliseconds>(5 * policy_.scan_period, 1s);
    state_.vetoed = reply.veto;
    return nullptr;
}

const char* Failover::learn(const HandsOver& hands_over, BootTime now, Output& /*out*/) {
    state_.hands_over_to = hands_over.to;
    state_.hands_over_since = now;
    // The server is proven stopped. It may run again as a standby before an inspection shows that, and must not be
    // fenced then. Inspections that began earlier are outdated.
    state_.serving_since.reset();
    if (state_.local_down_since) state_.local_down_since = now;
    return "hand over";
}

// What was seen before the moment tells nothing of what came of it.
void Failover::look(BootTime now, Output& out) {
    out.look_now = true;
    looked_from_ = now;
}

// --- the turn

void Failover::turn(const Input& input, std::string cause, Output& out) {
    const auto now = input.view.at;
    const bool had_primary = !state_.no_primary_since;
    auto& turn = out.turn.emplace(Turn{input.view, {}, {}, std::move(cause), {}});
    turn.decision = decide_on(turn.view, input.random);
    turn.state = state_;  // beginning an action changes it
    turn.guard = guard_;
    has_turned_ = true;
    track_own_promotion(turn.view);
    if (has_come_through(turn.view)) settle_what_helped(turn.decision);
    if (!busy_ && !is_outcome_unseen(turn.view)) settle_repeats(turn.decision);
    // A probe from before a repoint may show a stream from the candidate, while the node acknowledges to a primary.
    if (!is_outcome_unseen(turn.view)) promise(turn.decision, now);
    if (state_.promise != turn.state.promise) end_expectations(state_, *turn.view.local_node());
    if (turn.decision.records && !is_outcome_unseen(turn.view)) write_record(*turn.decision.records, input.random, out);
    say(with_timed_items(turn.decision.says, turn.view), now, out);
    auto actions = to_begin(turn.view, turn.decision);
    if (!actions.empty() && is_ready_for(actions.front(), turn.view)) {
        waiting_.assign(actions.begin() + 1, actions.end());
        std::erase_if(waiting_, [&](const Action& next) { return !is_ready_for(next, turn.view); });
        if (actions.front().kind == ActionKind::give_way) state_.gave_way = turn.view.taken_at;
        record_remedy(state_, turn.view, turn.decision);
        highest_seen_ = highest_term(turn.view, state_, policy_);
        begin(std::move(actions.front()), now, out);
    }
    look_again_at_ = turn.decision.look_again_at;
    // A proxy vote takes several probes to renew, and must not expire in between.
    if (said_.repairing || said_.starting || said_.proxy_request)
        look_again_at_ = std::min(look_again_at_.value_or(BootTime::max()), now + policy_.scan_period / 4);
    if (look_again_at_) look_again_at_ = std::max<BootTime>(*look_again_at_, now + 1ms);
    // What the others had received before the primary was lost tells nothing.
    if (had_primary && state_.no_primary_since) look(now, out);
    if (!storing_ && worth_storing(stored_, state_)) out.state = storing_ = state_;
}

Decision Failover::decide_on(View& view, double random) {
    if (lease_) {
        judge_inheritance(view);
        tell_lease(view);
        view.lease = lease_->seen(view.at);
    }
    const bool was_in_vain = state_.starts_in_vain > 0;
    const auto last_primary = state_.last_primary;
    state_ = update_state(state_, view, policy_);
    if (lease_) show_proxy_votes(view, policy_, proxy_voter_.update(view, state_, policy_));
    // Failures with the last primary say nothing about the next one.
    if (last_primary != state_.last_primary)
        for (const auto kind : {ActionKind::follow, ActionKind::rejoin}) settled(kind);
    state_.promises_kept = keeps_promises(stored_, state_);
    // The candidate's time begins when it can see the promise.
    if (stored_.promise != state_.promise) state_.promised_at = view.at;
    if (lease_) remember_unleased(view);
    newest_seen_.reset();
    for (const auto& node : view.nodes)
        if (node.reach == Reach::accepting && !other_system(node, state_.system_identifier))
            newest_seen_ = std::max(newest_seen_, node.timeline);
    if (was_in_vain && state_.starts_in_vain == 0)
        for (const auto kind : {ActionKind::start, ActionKind::start_as_standby}) settled(kind);
    auto decision = decide(view, state_, policy_);
    assert_invariants(view, state_, policy_, decision);
    const bool fences = !decision.actions.empty() && is_fence(decision.actions.front());
    if (!fences) fences_in_a_row_ = 0;
    // What was seen of the local server from before the last action is no reason to let the lease go, or the guard.
    const bool outcome_unseen = is_outcome_unseen(view) && !fences;
    if (lease_ && inheritance_judged_ && !outcome_unseen) lease_->wish(decision.wish, view.at, random);
    if (decision.fence_at || !outcome_unseen) set_guard(decision, fences);
    return decision;
}

void Failover::set_guard(const Decision& decision, bool fences) {
    const auto before = std::exchange(guard_, std::nullopt);
    if (decision.fence_at)
        guard_ = {*decision.fence_at + policy_.fence_margin / 2, *decision.fence_at + policy_.fence_margin * 3 / 4};
    // To begin a fence is no reason to let the server live longer; nor is what is seen before its end.
    const bool stands = fences || fencing_;
    if (stands && before && (!guard_ || before->kill_at < guard_->kill_at)) guard_ = before;
}

// --- promises

void Failover::promise(const Decision& decision, BootTime now) {
    const auto& promised = decision.promises;
    if (!promised) return;
    if (promised->to == policy_.local) {
        state_.asked = promised->term;
        state_.asked_at = now;
    } else {
        record_promise(state_, *promised);
        state_.promised_at = now;
    }
}

// The others are looked at, so that their servers show it: but not because of a position alone, which grows.
void Failover::say(const Word& word, BootTime now, Output& out) {
    if (word == said_) return;
    const auto before = std::exchange(said_, word);
    remark_ = remark_of(policy_, word);
    const auto news = [](const Word& status) {
        return std::tuple{status.misses,
                          status.promoting,
                          status.promise,
                          status.reached.has_value(),
                          status.repairing,
                          status.starting,
                          status.proxy_request.has_value(),
                          status.proxy_vote,
                          status.record,
                          status.above / recovery_term_step};
    };
    if (news(word) != news(before)) look(now, out);
}

// What an action will make of the WAL is on disk before it begins: else the next agent would take it for that of an
// earlier primary.
bool Failover::is_ready_for(const Action& action, const View& view) {
    if (!state_.by_promises) return true;
    const auto* local = view.local_node();
    const auto reached = local != nullptr ? progress_of(*local, state_) : std::nullopt;
    if (action.kind == ActionKind::promote && reached && view.host) {
        if (!state_.follows || state_.follows->timeline != local->timeline)
            state_.follows = PromotionMark{{}, *local->timeline, reached->term};
        const auto pid = view.host->postmaster_pid.value_or(0);
        // An earlier promotion of the same server may still come about.
        const auto& last = state_.promotes;
        const bool asked = last && !last->only_planned && last->postmaster_pid == pid;
        state_.promotes = Promoted{*local->timeline, lease_->seen(view.at).term, pid, !asked};
    }
    const bool relies =
        action.kind == ActionKind::promote || action.kind == ActionKind::follow || action.kind == ActionKind::rejoin;
    if (!relies) return true;

    if (action.node == state_.last_primary) forget_term_of_reused_timeline(state_);
    return keeps_what_binds();
}

bool Failover::keeps_what_binds() const {
    const bool has_outdated_mark = stored_.replayed_mark && !state_.replayed_mark;
    return keeps_promises(stored_, state_) && stored_.promotes == state_.promotes && !has_outdated_mark;
}

// --- actions

// A probe of the local node from before the end of the last action does not show its outcome.
bool Failover::is_outcome_unseen(const View& view) const {
    const auto* local = view.local_node();
    // A rejoin or a follow may have given the server an upstream, and it may have acknowledged commits since.
    const bool goes_by_files = awaits_new_source(view, state_) || needs_wal_end(view, state_, policy_);
    const bool shows_old_files = goes_by_files && view.host && view.host->looked_at < acted_at_;
    return (local != nullptr && local->asked_at < acted_at_) || shows_old_files;
}

// A server that may still run is fenced again at once, and so is one that a later action may start. Otherwise the
// guard suffices in between.
bool Failover::is_fence_due(const View& view) const {
    if (!fenced_at_ || *fenced_at_ <= began_at_) return true;
    if (!view.host || view.host->looked_at < *fenced_at_) return false;

    // A server that rejects logins is not probed again at once, so its last answer may outlast it.
    const auto reach = view.local_node()->reach;
    const bool is_answer_outdated = reach == Reach::rejecting && view.host->process == Process::stopped;
    const bool may_run = view.host->process == Process::running || (reach != Reach::refused && !is_answer_outdated);
    return may_run || view.at >= *fenced_at_ + back_off(policy_, std::max(fences_in_a_row_ - 1, 0));
}

// The actions that may begin now: none while others run or before their outcome was seen. Fencing waits for nothing.
std::vector<Action> Failover::to_begin(const View& view, const Decision& decision) const {
    if (!acts_ || fencing_) return {};
    if (std::ranges::any_of(decision.actions, is_fence))
        return is_fence_due(view) ? decision.actions : std::vector<Action>{};
    if (busy_) return {};
    if (is_outcome_unseen(view)) return {};
    // Where the server is down, the same holds for the data directory.
    const auto* local = view.local_node();
    const bool down = local != nullptr && local->reach != Reach::accepting;
    if (acted_at_ && down && view.host && view.host->looked_at < *acted_at_) return {};
    // Such an action removes its request from the primary. An older probe still shows it, and it would run twice.
    if (std::ranges::any_of(decision.actions, is_requested))
        for (const auto* primary : primaries(view, cluster_system(view, state_.system_identifier)))
            if (primary->asked_at < acted_at_) return {};
    return decision.actions;
}

void Failover::begin(Action action, BootTime now, Output& out) {
    if (is_fence(action)) {
        fencing_ = true;
        if (!state_.fencing_since) state_.fencing_since = now;
    } else {
        busy_ = true;
        state_.operation = std::string(name_of(action.kind));
        state_.rejoin_source = action.kind == ActionKind::rejoin ? action.node : std::nullopt;
        promotes_since_ = newest_seen_;
        began_at_ = now;
        state_.standby_verified = false;
        record_.verifying = state_.sync_record;
        note_action_for_record(action.kind);
        if (action.kind == ActionKind::promote) {
            only_planned_ = state_.promotes && std::exchange(state_.promotes->only_planned, false);
            asked_for_ = false;
            look(now, out);  // by which the others hear of it
        }
        if (action.value == standby_fails) state_.standby_restarted_at = now;
        if (action.kind == ActionKind::switchover) state_.tried = TriedSwitchover{action.value, {}, {}};
        const bool restarts = action.kind == ActionKind::detach && action.value == before_login;
        if (action.kind == ActionKind::start || action.kind == ActionKind::start_as_standby || restarts)
            state_.local_started_at = now;
    }
    out.begin = std::move(action);
}

void Failover::end(const Action& action, const std::optional<Error>& error, BootTime now) {
    if (is_fence(action)) {
        fencing_ = false;
        fenced_at_ = acted_at_ = now;
        ++fences_in_a_row_;
        return;
    }
    const std::string name{name_of(action.kind)};
    state_.operation.reset();
    if (action.kind == ActionKind::switchover) {
        // Whoever asked for it is told; it is not tried again by itself.
        if (state_.tried) state_.tried->ended_at = now;
        // After a timeout nobody knows whether the target is being promoted.
        if (state_.tried && error && error->code != ErrorCode::timeout) state_.tried->why = error->what;
        return;
    }
    const bool starts = action.kind == ActionKind::start || action.kind == ActionKind::start_as_standby;
    if (error && error->code == ErrorCode::no_recovery) ++state_.starts_in_vain;
    if (!error && starts && state_.starts_in_vain++ > 0) {
        hold_back(name, "the server exited again before it accepted connections", now);
    } else if (!error) {
        count_repeat(action, now);
        if (action.kind == ActionKind::follow && action.value != before_login) ++state_.follows_in_vain;
        // Whether it helped is seen after follow_check_after.
        const bool attempt = action.kind == ActionKind::follow || action.kind == ActionKind::rejoin;
        if (attempt && state_.not_following_since) state_.not_following_since = now;
        if (attempt) state_.parted_from.reset();
        state_.standby_verified = action.kind == ActionKind::verify_sync && record_.verifying == state_.sync_record;
        if (action.kind == ActionKind::set_sync_names) settled(ActionKind::verify_sync);  // of an earlier return
    } else if (error->code == ErrorCode::parted && action.kind == ActionKind::follow &&
               state_.parted_from != action.node) {
        state_.parted_from = action.node;
    } else if (error->code == ErrorCode::parted && action.value == unless_it_has_commits) {
        state_.has_lost_commits = true;
    } else if (error->code != ErrorCode::interrupted) {
        hold_back(name, error->what, now);
        failures_[name].timed_out = error->code == ErrorCode::timeout;
    }
}

// An action that succeeds and is wanted again has not reached its goal. A few repeats may be due to old probes.
void Failover::count_repeat(const Action& action, BootTime now) {
    repeats_ = std::exchange(last_done_, action) == action ? repeats_ + 1 : 0;
    if (repeats_ < harmless_repeats) return settled(action.kind);
    hold_back(std::string{name_of(action.kind)}, "it succeeded, but had no effect", now);
}

void Failover::settle_repeats(const Decision& decision) {
    if (!last_done_ || wants(decision, last_done_->kind)) return;
    if (repeats_ >= harmless_repeats) settled(last_done_->kind);
    last_done_.reset();
}

void Failover::hold_back(const std::string& action, std::string why, BootTime now) {
    auto& failure = failures_[action];
    failure.what = std::move(why);
    failure.pause = back_off(policy_, failure.in_a_row++);
    state_.not_before[action] = now + failure.pause;
}

void Failover::settled(ActionKind kind) {
    const std::string name{name_of(kind)};
    failures_.erase(name);
    state_.not_before.erase(name);
}

bool Failover::has_come_through(const View& view) const {
    const auto serving = primaries(view, cluster_system(view, state_.system_identifier));
    const auto* local = view.local_node();
    if (local == nullptr || serving.size() != 1) return false;
    return serving.front() == local ||
           (accepts_as(Role::standby, *local) && streams(*local, *serving.front(), policy_));
}

// What failed on the way there is over, but for what is still decided on.
void Failover::settle_what_helped(const Decision& decision) {
    if (busy_) return;  // what is under way is not among what is wanted
    for (const auto kind :
         {ActionKind::start, ActionKind::start_as_standby, ActionKind::follow, ActionKind::rejoin, ActionKind::promote})
        if (!wants(decision, kind)) settled(kind);
    state_.parted_from.reset();
}

}  // namespace pgcm::failover
