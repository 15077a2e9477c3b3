// Failover's part with the lease: what the voters are asked, and what their answers change.
#include <algorithm>

#include "failover/contact.hpp"
#include "failover/failover.hpp"
#include "failover/lease_validity.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/repair.hpp"
#include "failover/rules.hpp"
#include "failover/sync_record.hpp"
#include "model/status_text.hpp"

namespace pgcm::failover {

const char* Failover::learn(const VoterReplied& reply, BootTime now, Output& out) {
    const auto voter = reply.request.voter;
    if (reply.answer)
        lease_->answered(voter, reply.request.ask, *reply.answer, reply.sent, now);
    else
        lease_->broken(voter, reply.trouble, now);
    if (!policy_.trust_refused) return nullptr;
    for (const auto& holder : lease_->worth_proving()) {
        if (std::ranges::contains(checking_, holder)) continue;
        checking_.push_back(holder);
        out.check_death.push_back(holder);
    }
    return nullptr;
}

const char* Failover::learn(const DeathChecked& checked, BootTime now, Output& /*out*/) {
    std::erase(checking_, checked.node);
    if (checked.dead) lease_->proven_dead(checked.node, checked.asked, now);
    return nullptr;
}

const char* Failover::learn(const LeaseFileWritten& written, BootTime /*now*/, Output& /*out*/) {
    if (std::exchange(file_awaited_until_, std::nullopt)) lease_->recorded(written.stored);
    return nullptr;
}

// What changed about the lease, as far as a decision may turn on it.
const char* Failover::lease_news(BootTime now, Output& out) {
    if (!lease_) return nullptr;
    const auto seen = lease_->seen(now);
    const LeaseKey key{seen.locked_since.has_value(), has_lease(now), seen.slept, seen.higher_term};
    const auto before = std::exchange(lease_key_, key);
    // A majority of locks is ours now: what all nodes have is looked at again first.
    if (key.locked && !before.locked) look(now, out);
    return key != before ? "lease" : nullptr;
}

// When the request was made that the agent of this voter has answered in place of its server; empty: it has not.
std::optional<BootTime> Failover::proxy_answer(std::size_t voter, const View& view) const {
    if (voter >= policy_.nodes.size() || !lease_->requested_term(view.at)) return std::nullopt;
    const auto asked = proxy_requests_.answered_by(policy_.nodes[voter].name, view, policy_);

    // The answer stays published, and would renew a vote that has ended while this host's clock stood.
    return asked && lease_->was_suspended_since(*asked) ? std::nullopt : asked;
}

void Failover::count_proxy_votes(const View& view) {
    for (std::size_t voter = 0; voter < may_have_session_.size(); ++voter) {
        const auto asked = proxy_answer(voter, view);
        const auto question = asked ? lease_->ask(voter, view.at) : std::nullopt;
        if (question) lease_->answered_by_proxy(voter, *question, *asked, view.at);
    }
}

// A promotion can take less time than one probe over a long link, so its announcement lasts a little longer.
static bool was_just_promoted(const View& view, const State& state, const Policy& policy) {
    const bool is_own_promotion = state.promotes && state.promotes->term == state.asked && state.asked_at;
    return is_own_promotion && state.serving_since && view.at < *state.serving_since + policy.probe_timeout;
}

// `pgcm recover` may lose its session here after it has promoted another node. So only a primary of the active site
// shows that no takeover has come of it. One that succeeds ends this agent, with the new membership.
static bool may_be_in_takeover(bool was_so, const View& view) {
    const auto leads = [](const Observation& node) { return accepts_as(Role::primary, node); };
    return has_session(*view.local_node(), std::string{recovery_session}) ||
           (was_so && std::ranges::none_of(view.nodes, leads));
}

// These depend on this agent's clock and memory, so they are not part of a decision, which the journal must reproduce.
Word Failover::with_timed_items(Word word, const View& view) {
    word.remedies = state_.remedies;
    if (view.local && policy_.is_passive(*view.local)) word.promoting = may_be_in_takeover(said_.promoting, view);
    if (!lease_) return word;

    if (policy_.sync_adaptive) {
        word.keeper = status_text::plain(keeper_of(state_, policy_));
        word.record_fails = state_.record_fails;
    }
    word.stalls_end = end_of_stalls(state_, view);

    // A quick first failure may have been a part of the cure, as a restart for a hung restore_command is.
    const auto promotion = failures_.find(std::string{name_of(ActionKind::promote)});
    const bool promotions_fail =
        promotion != failures_.end() && (promotion->second.in_a_row > 1 || promotion->second.timed_out);
    // Only this agent knows of either, so the others would wait for its candidacy.
    if (state_.no_primary_since && (promotions_fail || is_to_be_replaced(*view.local, view)))
        word.sick = Sickness::not_serving;
    if (word.promises && was_just_promoted(view, state_, policy_)) word.promotes = state_.asked;
    word.proxy_vote = proxy_voter_.vote();
    const auto term = lease_->requested_term(view.at);
    const auto votes_by_proxy = [&](const Observation& node) {
        return node.node != view.local && offers_proxy_vote(node, view, policy_);
    };
    if (!term) return word;

    // The last request stands until it expires: a standby may stop its server because of a probe that showed it.
    const auto& last = said_.proxy_request;
    if (std::ranges::any_of(view.nodes, votes_by_proxy))
        word.proxy_request = proxy_requests_.make(*term, view.at, policy_);
    else if (last && view.at < BootTime{last->at} + policy_.lease_ttl)
        word.proxy_request = last;
    return word;
}

void Failover::use_lease(const View& view, Output& out) {
    if (!lease_) return;
    keep_lease_file(view.at, out);
    for (std::size_t voter = 0; voter < may_have_session_.size(); ++voter) ask_voter(voter, view, out);
}

void Failover::ask_voter(std::size_t voter, const View& view, Output& out) {
    const auto now = view.at;
    auto due = lease_->due(voter);
    if (due && proxy_answer(voter, view)) due = std::max<BootTime>(*due, now + 1ms);  // the next step counts it
    for (; due && *due <= now; due = lease_->due(voter)) {
        const auto ask = lease_->ask(voter, now);
        if (!ask) continue;
        may_have_session_[voter] = ask->kind != QuestionKind::close;
        out.ask.push_back({voter, *ask});
    }
    if (due) {
        out.wake_at = std::min(out.wake_at.value_or(*due), *due);
    } else if (may_have_session_[voter] && !lease_->is_asking(voter) && !lease_->has_session(voter)) {
        // An answer that comes too late may leave that session a lock.
        may_have_session_[voter] = false;
        out.ask.push_back({voter, {QuestionKind::close, 0, {}}});
    }
}

// At each change of the votes; a hand-over waits until it is written that they are ours no more.
void Failover::keep_lease_file(BootTime now, Output& out) {
    const bool awaited = lease_->waits_for_record() && !file_awaited_until_;
    auto record = lease_->record();
    if (awaited) file_awaited_until_ = now + policy_.probe_timeout;
    if (file_awaited_until_) out.wake_at = std::min(out.wake_at.value_or(*file_awaited_until_), *file_awaited_until_);
    if (!awaited && record == written_) return;
    written_ = record;
    out.lease_file = LeaseFile{std::move(record), awaited};
}

// The last agent's votes are only ours while the very server runs that it led: nobody can have proven that one dead.
void Failover::judge_inheritance(const View& view) {
    if (inheritance_judged_ || !view.host || view.host->looked_at == BootTime{}) return;
    inheritance_judged_ = true;
    const auto pid = view.host->process == Process::running ? view.host->postmaster_pid : std::nullopt;
    if (pid && *pid == inherited_postmaster_) return;
    lease_->disinherit();
    inherited_unleased_.reset();
}

// A primary without a lease does not get new time with each agent that is started beside it.
void Failover::remember_unleased(const View& view) {
    if (view.lease->valid_until) inherited_unleased_.reset();
    if (state_.unleased_since && inherited_unleased_)
        state_.unleased_since = std::min(*state_.unleased_since, *inherited_unleased_);
    if (view.host) lease_->set_local(view.host->postmaster_pid.value_or(0), state_.unleased_since);
}

// What the looks of this turn say about the votes.
void Failover::tell_lease(const View& view) {
    const auto voters = policy_.voter_names();
    for (std::size_t i = 0; i < voters.size(); ++i)
        if (const auto* voter = view.find_voter(voters[i]); voter != nullptr && voter->vote)
            lease_->noticed(i, *voter->vote, voter->asked_at, view.at);
    for (const auto& node : policy_.nodes) {
        const auto session = agent_session(node.name);
        for (const auto& server : view.nodes) {
            const auto rules = server.rules.find(session);
            if (node.name == *policy_.local || rules == server.rules.end()) continue;
            if (const auto ttl = ttl_in(rules->second)) lease_->heard_ttl(node.name, *ttl);
        }
    }
    lease_->judge_suspension(view.at);
    const auto* local = view.local_node();
    if (local == nullptr || local->reach == Reach::accepting || !view.host) return;
    if (view.host->process == Process::stopped && view.host->looked_at >= local->asked_at)
        lease_->own_server_stopped(view.host->looked_at);
}

bool Failover::may_promote(BootTime now) {
    // Somebody who was thought to be gone may be primary after all.
    const bool promotes = state_.operation == name_of(ActionKind::promote);
    const bool overtaken = newest_seen_ > promotes_since_ || !state_.no_primary_since;
    // Without votes nothing but time keeps the others from electing another one.
    const bool too_late = !lease_ && now >= began_at_ + promotion_patience(policy_);
    const bool may = has_lease(now) && !(promotes && (overtaken || too_late));
    asked_for_ = asked_for_ || may;
    return may;
}

bool Failover::has_lease(BootTime now) const {
    return !lease_ || is_valid(lease_->seen(now), policy_, now);
}

}  // namespace pgcm::failover
