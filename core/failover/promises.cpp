#include "failover/promises.hpp"

#include <algorithm>
#include <ranges>

#include "failover/adoption.hpp"
#include "failover/elect.hpp"
#include "failover/repair.hpp"
#include "failover/starting_standby.hpp"
#include "failover/sync_names.hpp"
#include "failover/sync_record.hpp"

namespace pgcm::failover {
namespace {

constexpr int first_with_reload = 130000;  // before, a standby ends its stream only by a restart (FACTS.md 36)

std::vector<NodeName> all_nodes(const Policy& policy) {
    return policy.nodes | std::views::transform(&NodePolicy::name) | std::ranges::to<std::vector>();
}

// Of that term, to the local node, its own included.
template <class Counts>
std::int64_t count_promises(Term term, const View& view, const Policy& policy, Counts counts) {
    const auto& local = *view.local_node();
    return 1 + std::ranges::count_if(view.nodes, [&](const Observation& node) {
               if (node.node == local.node) return false;
               const auto word = word_of(node.node, view, policy);
               if (!word) return is_adopted(node, term, view, policy);
               return word->promise == Promise{term, local.node} && counts(*word);
           });
}

// The term that this node asks for, or is about to publish. 0: it is no candidate.
Term term_asked_by(const NodeName& node, const Word& word) {
    if (word.promise && word.promise->to == node) return word.promise->term;
    // Between two requests it shows its older promise to another node.
    const bool has_asked_since = word.above > word.promise.value_or(Promise{}).term;
    return word.misses && has_asked_since ? word.above : 0;
}

}  // namespace

bool hides_upstream(const Observation& standby) {
    return std::ranges::contains(standby.missing, "primary_conninfo", &Missing::field);
}

std::optional<bool> can_promise(const View& view, const Policy& policy) {
    if (policy.quorum != Quorum::majority || !counts_nodes(policy) || policy.nodes.size() < 2) return false;
    const auto* local = view.local_node();
    if (local == nullptr || local->reach != Reach::accepting) return std::nullopt;
    if (local->hides_agent_status) return false;  // promises travel in it
    return local->server_version.value_or(first_with_reload) >= first_with_reload && !hides_upstream(*local);
}

std::optional<Word> word_of(const NodeName& node, const View& view, const Policy& policy) {
    const auto session = agent_session(node);
    const auto names = all_nodes(policy);
    std::optional<Word> word;
    std::optional<std::string_view> parsed;
    const auto listen = [&](const Observation& server) {
        const auto text = server.rules.find(session);
        if (server.reach != Reach::accepting || text == server.rules.end()) return;
        if (std::exchange(parsed, text->second) == text->second) return;  // most servers show the same text
        auto said = read_word(word_in(text->second), names);
        // Of two the one that promises more is the later one.
        const bool later = word && said.promise && (!word->promise || word->promise->term < said.promise->term);
        if (!word || later) word = std::move(said);
    };
    if (const auto* local = view.local_node()) listen(*local);
    for (const auto& server : view.nodes)
        if (server.node != view.local) listen(server);
    return word;
}

std::optional<Word> status_on_own_server(const Observation& node, const Policy& policy) {
    const auto text = node.rules.find(agent_session(node.node));
    if (node.reach != Reach::accepting || text == node.rules.end()) return std::nullopt;
    return read_word(word_in(text->second), all_nodes(policy));
}

bool elects_by_promises(const State& before, const View& view, const Policy& policy) {
    if (can_promise(view, policy) == false) return false;
    bool all = true, told = false;
    for (const auto& node : policy.nodes) {
        if (node.name == view.local) continue;
        const auto word = word_of(node.name, view, policy);
        if (word && !word->can_promise && !word->unsure) return false;
        all = all && word && word->can_promise;
        told = told || (word && word->promises);
    }
    // Who does not know which promotion its WAL is of could promise nothing; so a primary gets its mark first.
    const auto* local = view.local_node();
    const bool knows = local != nullptr && progress_of(*local, before);
    // An interrupted repair or a long start leaves no server to ask, but the others may need this node's promise.
    const bool has_no_server = awaits_new_source(view, before) || stands_in_for_server(view, before, policy);
    return before.by_promises || ((all || told) && knows) || (told && has_no_server);
}

void record_promise(State& state, const Promise& promise) {
    // Only the last promise is stored. Releasing it would also release an earlier one, which its candidate may use.
    state.promise_is_final = state.promise && state.promise->term > bound_by_wal(state);
    state.promise = promise;
}

bool may_be_promoted_yet(const View& view, const State& state) {
    return state.promotes && !state.promotes->only_planned && view.host &&
           view.host->postmaster_pid == state.promotes->postmaster_pid;
}

bool is_free(const Promise& promise, const View& view, const Policy& policy) {
    const auto word = word_of(promise.to, view, policy);
    return word && word->free >= promise.term;
}

std::optional<Term> term_of(const Observation& primary) {
    if (!primary.mark || primary.mark->timeline != primary.timeline) return std::nullopt;
    return primary.mark->term;
}

Term bound_by_wal(const State& state) {
    return std::max(state.follows ? state.follows->term : 0, state.last_mark ? state.last_mark->term : 0);
}

Term bound_by(const State& state) {
    return std::max(
        {bound_by_wal(state), state.promise ? state.promise->term : 0, state.promotes ? state.promotes->term : 0});
}

std::vector<const Observation*> leading(const View& view, const State& state, const Policy& /*policy*/) {
    auto serving = primaries(view, cluster_system(view, state.system_identifier));
    if (!state.by_promises) return serving;
    auto least = bound_by(state);
    for (const auto* primary : serving) least = std::max(least, term_of(*primary).value_or(0));
    std::erase_if(serving, [&](const Observation* primary) { return term_of(*primary).value_or(least) < least; });
    return serving;
}

std::optional<Progress> progress_of(const Observation& local, const State& state) {
    const auto reached = position(local);
    if (!reached || !local.timeline) return std::nullopt;
    if (const auto term = term_of(local)) return Progress{*term, *reached};
    if (state.follows && state.follows->timeline == local.timeline) return Progress{state.follows->term, *reached};
    if (state.promotes && *local.timeline > state.promotes->from) return Progress{state.promotes->term, *reached};
    return std::nullopt;
}

void note_upstream(State& state, const Observation& local, const Observation& primary, const Policy& policy) {
    if (!accepts_as(Role::standby, local) || !local.timeline || !term_of(primary)) return;
    // On a timeline that it has no WAL of yet, all that comes will be of this primary.
    if (*local.timeline != *primary.timeline || streams(local, primary, policy) || local.mark == primary.mark) {
        state.follows = primary.mark;
        state.promotes.reset();
    }
}

void forget_term_of_reused_timeline(State& state) {
    if (other_mark(state.follows, state.last_mark) && state.follows->term < state.last_mark->term)
        state.follows.reset();
}

// The candidate was promoted with this term, and the local timeline is the one that began then. Over a slow link the
// timeline can arrive before the announcement.
static bool has_timeline_of_promotion(const Observation& local, const Observation& candidate, Term term) {
    // As its own server shows it, so that the announcement is as old as the candidate's timeline.
    const auto session = agent_session(candidate.node);
    const bool is_announced =
        candidate.rules.contains(session) && read_word(word_in(candidate.rules.at(session)), {}).promotes == term;
    if (!candidate.timeline) return false;
    if (candidate.role == Role::standby) return is_announced && local.timeline > candidate.timeline;
    return local.timeline == candidate.timeline && (is_announced || term_of(candidate) == term);
}

bool receives_nothing(const View& view, const State& state, const Policy& policy) {
    return view.local_node()->detached || awaits_new_source(view, state) || was_started_detached(view, state, policy);
}

void note_candidate(State& state, const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    const auto* candidate = state.promise ? policy.find(state.promise->to) : nullptr;
    if (candidate == nullptr || local == nullptr) return;
    const bool receives = receives_from(*local, *candidate);
    if (receives || receives_nothing(view, state, policy)) state.cut_for = state.promise->term;
    const auto word = word_of(candidate->name, view, policy);
    const auto* there = view.find(candidate->name);
    // It may have followed another primary before, and has WAL of a new timeline now.
    if (receives && word && word->reached && local->timeline && there->timeline == local->timeline &&
        !progress_of(*local, state))
        state.follows = PromotionMark{{}, *local->timeline, word->reached->term};
    if (!points_at(*local, *candidate)) return;
    if (!progress_of(*local, state)) {
        if (has_timeline_of_promotion(*local, *there, state.promise->term))
            state.follows = PromotionMark{{}, *local->timeline, state.promise->term};
        return;
    }
    // Once: it may still say so when the WAL of the new timeline is here.
    const bool known = state.promotes && word && state.promotes->term == word->promotes;
    // With WAL of an earlier term than the candidate's, the next local timeline is not that of its promotion.
    const auto own_term = progress_of(*local, state)->term;
    const bool is_ahead = word && word->promotes > own_term && word->reached && word->reached->term == own_term;
    if (is_ahead && !known) state.promotes = Promoted{*local->timeline, word->promotes, 0};
}

std::int64_t promises_needed(const View& view, const State& state, const Policy& policy) {
    if (has_third_promise(state)) return 1;

    const auto nodes = policy.nodes.size();
    const auto needed = nodes_needed(view, state, policy);
    // With a majority of the nodes no two candidates get the same term. Of two nodes each has all that is acknowledged.
    return nodes > 2 ? std::max<std::int64_t>(needed, majority_of(nodes)) : needed;
}

std::int64_t promised_to_us(Term term, const Progress& own, const View& view, const Policy& policy) {
    return count_promises(term, view, policy, [&](const Word& word) { return word.reached && *word.reached <= own; });
}

std::int64_t promised_at_all(Term term, const View& view, const Policy& policy) {
    return count_promises(term, view, policy, [](const Word&) { return true; });
}

bool outbids(const NodeName& rival, const View& view, const State& state, const Policy& policy) {
    const auto term = term_asked_by(rival, word_of(rival, view, policy).value_or(Word{}));
    return std::pair{term, place_of(*view.local, policy)} > std::pair{state.asked, place_of(rival, policy)};
}

std::int64_t lost_to_promises(const Observation& local, const View& view, const Policy& policy) {
    // The others go by its mark, which may be of an earlier term than the lease of a server that was started again.
    const auto own = term_of(local).value_or(view.lease ? view.lease->term : 0);
    return std::ranges::count_if(view.nodes, [&](const Observation& node) {
        // Its WAL is of a primary that most nodes have promised to follow, though nobody may remember.
        if (term_of(node) > own) return true;
        const auto word = node.node == local.node ? std::nullopt : word_of(node.node, view, policy);
        return word && word->promise && word->promise->to != node.node && word->promise->term > own;
    });
}

Term highest_term(const View& view, const State& state, const Policy& policy) {
    auto highest = std::max({bound_by(state), state.asked, policy.members.term});
    if (state.sync_record) highest = std::max(highest, state.sync_record->term);
    for (const auto* voter : view.voters())
        highest = std::max({highest, voter->vote ? voter->vote->term : 0, voter->mark ? voter->mark->term : 0});
    if (!state.by_promises) return highest;
    for (const auto& node : view.nodes)
        highest = std::max(highest, tagged_promise(node, policy).value_or(Promise{}).term);
    for (const auto& node : policy.nodes)
        if (const auto word = word_of(node.name, view, policy))
            highest = std::max({highest, word->above, word->promise ? word->promise->term : 0});
    return highest;
}

}  // namespace pgcm::failover
