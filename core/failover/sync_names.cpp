#include "failover/sync_names.hpp"

#include <iomanip>
#include <sstream>

#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/sync_record.hpp"
#include "model/sync_set.hpp"

namespace pgcm::failover {
namespace {

std::string list_of(const std::vector<std::string>& names) {
    std::ostringstream out;
    for (const auto& name : names) out << (&name == &names.front() ? "" : ", ") << std::quoted(name, '"', '"');
    return out.str();
}

// The names of the standbys for which this holds, in the configuration's order.
template <class Holds>
std::vector<std::string> names_of(const NodeName& primary, const Policy& policy, Holds holds) {
    std::vector<std::string> names;
    for (const auto& node : policy.nodes)
        if (may_be_waited_for(node.name, primary, policy) && holds(node.name))
            names.push_back(application_name(node.name));
    return names;
}

bool anyone(const NodeName& /*standby*/) {
    return true;
}

std::string wanted_names(const std::vector<std::string>& names, const Policy& policy) {
    if (names.empty()) return "";
    // '*' is anybody who streams, a subscriber of logical replication, too.
    const bool any = !policy.sync_strict && std::ranges::all_of(policy.nodes, &NodePolicy::synchronous) &&
                     policy.copies.empty() && !policy.sync_elsewhere;
    if (policy.sync_mode == SyncMode::automatic) return any ? "*" : "FIRST 1 (" + list_of(names) + ")";
    const auto count = std::min<std::size_t>(static_cast<std::size_t>(policy.sync_count), names.size());
    const std::string kind = policy.sync_mode == SyncMode::quorum ? "ANY " : "FIRST ";
    return kind + std::to_string(count) + " (" + list_of(names) + ")";
}

// A node that still counts on more standbys than a commit waits for could be promoted without that commit. What a node
// counts on stands in its own synchronous_standby_names, which its agent keeps ready for a promotion.
std::optional<NodeName> counts_on_more(const Observation& primary, const View& view, const Policy& policy,
                                       const std::string& current, const std::string& wanted) {
    const auto before = read_sync_names(current);
    const auto after = read_sync_names(wanted);
    if (!policy.sync_strict || !before || (after && after->count >= before->count)) return std::nullopt;
    for (const auto& node : policy.nodes) {
        const auto* seen = view.find(node.name);
        if (node.name == primary.node) continue;
        const auto own = seen != nullptr ? read_sync_names(seen->synchronous_standby_names.value_or("")) : std::nullopt;
        if (!own || !after || own->count > after->count) return node.name;
    }
    return std::nullopt;
}

// Of so many data nodes, each acknowledged commit is on `standbys` + 1.
struct Promise {
    std::int64_t nodes = 0;
    std::int64_t standbys = 0;
    std::int64_t needed() const { return std::max<std::int64_t>(nodes - standbys, 1); }
};

// Whoever set the names last may have waited for fewer standbys than this node's file says, or than the last primary
// did when this node saw it: the smallest number that anybody in view knows of holds. A primary waits for fewer only
// once all nodes know of it (sync_names), so that none counts on more than there were.
std::int64_t fewest_standbys(const View& view, const State& state, const Policy& policy) {
    std::int64_t fewest = policy.synchronous_standbys();
    const auto learn = [&](std::string_view names) {
        if (const auto set = read_sync_names(names)) fewest = std::min<std::int64_t>(fewest, set->count);
    };
    // Without names its commits waited for nobody.
    if (state.last_primary && state.last_sync_names.empty()) fewest = 0;
    learn(state.last_sync_names);
    for (const auto& node : view.nodes) learn(node.synchronous_standby_names.value_or(""));
    return fewest;
}

std::optional<Promise> promise(const View& view, const State& state, const Policy& policy) {
    const auto all = static_cast<std::int64_t>(policy.nodes.size());
    if (counts_nodes(policy)) return Promise{all, policy.sync_adaptive ? 0 : fewest_standbys(view, state, policy)};
    const auto set = read_sync_names(state.last_sync_names);
    if (!set) return std::nullopt;
    return Promise{set->all ? all : static_cast<std::int64_t>(set->names.size()) + 1, set->count};
}

// Where the node's WAL ends is certain, and it adds nothing to it but what another node sends.
bool is_in_hand(const Observation& node, const View& view, const State& state) {
    return accepts_as(Role::standby, node) && position(node) && node.timeline &&
           !other_system(node, cluster_system(view, state.system_identifier));
}

// The promotion that began this timeline, as the node's catalog tells. Empty: it has not replayed that far, or no mark.
std::optional<std::string> promotion_of(const Observation& node, Timeline timeline) {
    if (node.mark && node.mark->timeline == timeline) return node.mark->id;
    return std::nullopt;
}

// Whether `other` may have an acknowledged commit that `node` lacks. Two promotions may begin timelines of one number;
// neither that number nor a term tells which is the later one, for voters forget.
bool may_have_more(const Observation& other, const Observation& node) {
    if (*other.timeline != *node.timeline) return *other.timeline > *node.timeline;
    const auto theirs = promotion_of(other, *node.timeline);
    const auto ours = promotion_of(node, *node.timeline);
    const bool tells_all = other.replayed == position(other);
    if (theirs ? theirs != ours : ours && !tells_all) return true;
    return position(other) > position(node);
}

// How many data nodes surely have no acknowledged commit that this one lacks, itself among them.
std::int64_t outdone_by_it(const Observation& node, const View& view, const State& state, const Policy& policy) {
    return std::ranges::count_if(policy.nodes, [&](const NodePolicy& configured) {
        const auto* other = view.find(configured.name);
        return other != nullptr && is_in_hand(*other, view, state) && !may_have_more(*other, node);
    });
}

// Commits wait for a node in maintenance only as a last resort. Elections still count it as a synchronous standby, so
// it can enter and leave the names at any time.
Policy without_maintenance(Policy policy, const Observation& primary, const View& view) {
    const auto others = names_of(primary.node, policy, [&](const NodeName& name) {
        const auto* seen = view.find(name);
        return policy.find(name)->maintenance.empty() && seen != nullptr &&
               can_be_synchronous(*seen, primary, policy) && !is_catching_up(name, primary);
    });
    const bool others_suffice = std::ssize(others) >= policy.synchronous_standbys();
    for (auto& node : policy.nodes)
        if (!node.maintenance.empty() && (others_suffice || !policy.sync_strict)) node.synchronous = false;
    return policy;
}

}  // namespace

bool may_be_waited_for(const NodeName& standby, const NodeName& primary, const Policy& policy) {
    const auto *node = policy.find(standby), *leader = policy.find(primary);
    if (node == nullptr || standby == primary || !node->synchronous) return false;
    return !policy.sync_elsewhere || leader == nullptr || node->site != leader->site;
}

bool is_catching_up(const NodeName& standby, const Observation& primary) {
    return std::ranges::any_of(primary.replicas.value_or(std::vector<Replica>{}), [&](const Replica& replica) {
        return replica.application_name == application_name(standby) && replica.state == "catchup";
    });
}

std::optional<std::string> sync_names_when_primary(const NodeName& standby, const State& state, Policy policy) {
    if (!policy.sync_strict || policy.sync_mode == SyncMode::off) return std::nullopt;
    if (will_lead_alone(state) && policy.may_continue_alone()) return "";
    const auto last = read_sync_names(state.last_sync_names).value_or(SyncSet{policy.sync_count, false, {}});
    policy.sync_count = std::min(policy.sync_count, last.count);
    return wanted_names(names_of(standby, policy, anyone), policy);
}

bool has_lost_membership(const Observation& local, const Policy& policy) {
    return policy.members == Edition{} && local.members != Edition{};
}

SyncNames sync_names(const Observation& primary, const View& view, const State& state, const Policy& configured) {
    const auto policy = without_maintenance(configured, primary, view);
    const auto current = primary.synchronous_standby_names.value_or("");
    const auto keep = [&](Rule rule) { return SyncNames{{}, {rule, primary.node, {{"names", current}}}, {}}; };
    if (policy.sync_mode == SyncMode::off) return keep(Rule::sync_right);
    const auto streaming = names_of(primary.node, policy, [&](const NodeName& name) {
        const auto* seen = view.find(name);
        return seen != nullptr && can_be_synchronous(*seen, primary, policy);
    });
    // '*' may mean a standby that does not answer, so those that do are named, as far as they have names of their own.
    const bool silent =
        policy.sync_mode == SyncMode::automatic && !policy.sync_strict && counts_on_silent(primary, view, policy);
    const auto wanted = [&]() -> std::string {
        if (policy.sync_strict) return wanted_names(names_of(primary.node, policy, anyone), policy);
        const bool strange = policy.sync_mode == SyncMode::automatic && feeds_strangers(primary, view, policy);
        if (!silent && !strange) return wanted_names(streaming, policy);
        const auto named = names_of(primary.node, policy, [&](const NodeName& name) {
            const auto* seen = view.find(name);
            return seen != nullptr && streams(*seen, primary, policy) && is_named(*seen, primary);
        });
        return named.empty() ? "" : "FIRST 1 (" + list_of(named) + ")";
    }();
    const auto least = policy.synchronous_standbys();
    if (wanted == current) {
        const bool holds = policy.sync_strict && !current.empty() && std::ssize(streaming) < least;
        return keep(holds ? Rule::sync_strict_holds : Rule::sync_right);
    }
    if (const auto node = counts_on_more(primary, view, policy, current, wanted))
        return {{}, {Rule::sync_count_not_known, node, {{"names", current}, {"to", wanted}}}, {}};
    // Fewer than wanted: commits wait until this is over or the standbys are given up.
    const bool degrades = !policy.sync_strict && !current.empty() && (silent || std::ssize(streaming) < least);
    const auto give_up_at = state.unsynced_since.value_or(view.at) + policy.sync_degrade_after;
    if (degrades && view.at < give_up_at)
        return {{},
                {Rule::sync_degrade_wait,
                 primary.node,
                 {{"names", current}, {"left_ms", to_ms(give_up_at - view.at).count()}}},
                give_up_at};
    return {wanted, {Rule::sync_changes, primary.node, {{"from", current}, {"to", wanted}}}, {}};
}

bool counts_nodes(const Policy& policy) {
    return policy.sync_strict && policy.sync_mode != SyncMode::off;
}

std::int64_t nodes_needed(const View& view, const State& state, const Policy& policy) {
    return promise(view, state, policy)->needed();
}

std::optional<Reason> judge_commits(const Observation& node, const View& view, const State& state,
                                    const Policy& policy) {
    const auto asks = promise(view, state, policy);
    if (!asks) return std::nullopt;
    const auto in_hand = outdone_by_it(node, view, state, policy);
    Facts facts{{"in_hand", in_hand}, {"needed", asks->needed()}};
    if (!state.last_sync_names.empty()) facts.push_back({"names", state.last_sync_names});
    // Or the last primary's agent told it, as the target of a switchover, that it has all.
    const auto* asked = asked_of_the_lost(view, state);
    const bool was_told = asked != nullptr && asked->to == node.node && handed_over(view, *asked);
    const auto rule = in_hand >= asks->needed() || was_told ? Rule::standbys_enough
                      : counts_nodes(policy)                ? Rule::standbys_missing
                                                            : Rule::commits_may_be_lost;
    return Reason{rule, node.node, std::move(facts)};
}

std::optional<Reason> still_attached(const View& view, const State& state, const Policy& policy) {
    if (!counts_nodes(policy)) return std::nullopt;
    if (const auto* asked = asked_of_the_lost(view, state); asked != nullptr && handed_over(view, *asked))
        return std::nullopt;
    const auto* local = view.local ? policy.find(*view.local) : nullptr;
    const auto parted = std::ranges::count_if(view.nodes, [&](const Observation& node) {
        if (node.node == view.local) return true;  // its promotion ends its stream
        const bool adopted = local != nullptr && receives_from(node, *local);
        return (node.detached || adopted) && is_in_hand(node, view, state);
    });
    const auto needed = promise(view, state, policy)->needed();
    if (parted >= needed) return std::nullopt;
    return Reason{Rule::standbys_attached, std::nullopt, {{"parted", parted}, {"needed", needed}}};
}

const Observation* attached_unwatched(const View& view, const Policy& policy) {
    const auto* local = view.local_node();
    const auto* own = view.local ? policy.find(*view.local) : nullptr;
    if (local == nullptr || own == nullptr) return nullptr;
    const auto found = std::ranges::find_if(view.nodes, [&](const Observation& node) {
        const bool watched = !node.sessions || has_session(node, agent_session(node.node));
        if (node.node == local->node || !accepts_as(Role::standby, node) || watched || node.detached) return false;
        return !receives_from(node, *own) && node.timeline == local->timeline && node.mark == local->mark &&
               position(node) && position(node) <= position(*local);
    });
    return found == view.nodes.end() ? nullptr : &*found;
}

// As after a forced promotion: it has not left this primary, and no later term binds it.
static bool has_yet_to_follow(const Observation& standby, const Observation& primary, const Policy& policy) {
    const auto status = status_on_own_server(standby, policy).value_or(Word{});
    const auto bound = std::max(status.above, status.promise ? status.promise->term : 0);
    return status.promises && standby.timeline < primary.timeline && bound <= term_of(primary);
}

bool may_have_successor(const Observation& primary, const View& view, const Policy& policy) {
    if (!counts_nodes(policy)) return false;
    std::int64_t parted = 0, left = 0;
    for (const auto& node : view.nodes) {
        if (!accepts_as(Role::standby, node) || policy.find(node.node) == nullptr) continue;
        if (has_yet_to_follow(node, primary, policy)) continue;
        if (node.detached)
            ++parted;
        else if (streams(node, primary, policy))
            ++left;
    }
    return parted > 0 && left < policy.synchronous_standbys();
}

}  // namespace pgcm::failover
