#include "model/view.hpp"

namespace pgcm {
namespace {

const std::string promoting_prefix = "pgcm-promoting/";

// As the server cuts an application_name.
std::string cut(const std::string& name) {
    return name.substr(0, 63);
}

bool is_sending(const Replica& replica) {
    return !replica.state || *replica.state == "streaming" || *replica.state == "catchup";
}

bool answers(const Observation& node) {
    return node.reach == Reach::accepting || node.reach == Reach::rejecting;
}

// By its own account. After a power loss, the primary lists its old walsender until the connection times out.
bool has_no_walreceiver(const Observation& standby) {
    constexpr std::string_view cannot_connect_now = "57P03";
    if (standby.reach == Reach::rejecting) return standby.sqlstate == cannot_connect_now;
    if (!standby.primary_conninfo) return false;

    // One that is refused its slot says "streaming" for a moment at each attempt, but gets no message.
    // PostgreSQL 19 says "connecting" then.
    const auto& receiver = standby.wal_receiver;
    if (!receiver) return true;
    return (receiver->status == "streaming" || receiver->status == "connecting") && !receiver->message_age;
}

// How many standbys the primary feeds whose names are no node's.
std::ptrdiff_t misnamed(const Observation& primary, const Policy& policy) {
    const auto replicas = primary.replicas.value_or(std::vector<Replica>{});
    return std::ranges::count_if(replicas, [&](const Replica& replica) {
        const auto& name = replica.application_name;
        const bool copies = name == "pg_basebackup" || name == "pg_receivewal" || name.starts_with("pgcm-");
        return !copies && is_sending(replica) && !is_of_a_node(replica, policy) && !is_own_session(replica, policy);
    });
}

}  // namespace

std::optional<Lsn> position(const Observation& node) {
    if (node.role == Role::primary) return node.written;
    if (node.replays_own_wal) return std::nullopt;
    if (!node.received) return node.replayed;
    if (!node.replayed) return node.received;
    return std::max(*node.received, *node.replayed);
}

std::vector<const Observation*> View::voters() const {
    std::vector<const Observation*> all;
    for (const auto* group : {&nodes, &witnesses})
        for (const auto& voter : *group) all.push_back(&voter);
    for (const auto& copy : copies)
        if (!copy.no_vote) all.push_back(&copy);
    return all;
}

std::vector<const Observation*> View::servers() const {
    std::vector<const Observation*> all;
    for (const auto* group : {&nodes, &copies})
        for (const auto& server : *group) all.push_back(&server);
    return all;
}

bool accepts_as(Role role, const Observation& node) {
    return node.reach == Reach::accepting && node.role == role;
}

std::optional<std::uint64_t> cluster_system(const View& view, const std::optional<std::uint64_t>& known) {
    if (known) return known;
    if (view.host && view.host->system_identifier) return view.host->system_identifier;
    const auto* local = view.local_node();
    if (local != nullptr && local->system_identifier) return local->system_identifier;
    for (const auto& node : view.nodes)
        if (node.system_identifier) return node.system_identifier;
    return std::nullopt;
}

std::vector<const Observation*> primaries(const View& view, const std::optional<std::uint64_t>& identifier) {
    std::vector<const Observation*> found;
    for (const auto& node : view.nodes)
        if (accepts_as(Role::primary, node) && !other_system(node, identifier)) found.push_back(&node);
    return found;
}

bool other_system(const Observation& node, const std::optional<std::uint64_t>& identifier) {
    return identifier && node.system_identifier && *node.system_identifier != *identifier;
}

bool points_at(const Observation& standby, const NodePolicy& node) {
    if (!standby.upstream) return false;
    return std::ranges::contains(node.addresses, *standby.upstream);
}

bool receives_from(const Observation& standby, const NodePolicy& node) {
    const auto& receiver = standby.wal_receiver;
    if (!receiver || receiver->status != "streaming" || !receiver->sender_host || !receiver->sender_port) return false;
    const Address sender{*receiver->sender_host, *receiver->sender_port};
    return std::ranges::contains(node.addresses, sender);
}

const NodePolicy* upstream_of(const Observation& standby, const Policy& policy) {
    for (const auto* group : {&policy.nodes, &policy.copies})
        for (const auto& node : *group)
            if (points_at(standby, node)) return &node;
    return nullptr;
}

bool slot_is_lost(const Observation& standby, const Observation& primary, const Policy& policy) {
    const auto name = slot_name(policy.slot, standby.node);
    if (name.empty() || !primary.inventory) return false;
    const auto slots = primary.inventory->slots.value_or(std::vector<Slot>{});
    return std::ranges::any_of(slots, [&](const Slot& slot) { return slot.name == name && slot.wal_status == "lost"; });
}

bool slot_is_missing(const Observation& standby, const Observation& primary, const Policy& policy) {
    const auto name = slot_name(policy.slot, standby.node);
    if (name.empty() || standby.primary_slot_name != name || !primary.inventory || !primary.inventory->slots)
        return false;
    const auto& slots = *primary.inventory->slots;
    return std::ranges::none_of(slots, [&](const Slot& slot) { return slot.name == name; });
}

bool streams(const Observation& standby, const Observation& primary, const Policy& policy) {
    // A frozen or vanished standby stays in the primary's list until wal_sender_timeout.
    if (!answers(standby) || has_no_walreceiver(standby)) return false;
    const auto name = application_name(standby.node);
    // Without its slot or its WAL it connects again and again, and for a moment each time either end looks well.
    const bool lost = primary.replicas && slot_is_lost(standby, primary, policy);
    for (const auto& replica : primary.replicas.value_or(std::vector<Replica>{}))
        if (replica.application_name == name && is_sending(replica) && !(lost && replica.state == "catchup"))
            return true;
    if (lost || (primary.replicas && slot_is_missing(standby, primary, policy))) return false;
    const auto* node = policy.find(primary.node);
    if (node == nullptr || !standby.wal_receiver || standby.wal_receiver->status != "streaming") return false;
    if (points_at(standby, *node)) return true;
    const auto& timeline = standby.wal_receiver->timeline;
    return standby.upstream && upstream_of(standby, policy) == nullptr && timeline && timeline == primary.timeline &&
           misnamed(primary, policy) > 0;
}

bool is_of_a_node(const Replica& replica, const Policy& policy) {
    const auto is_it = [&](const NodePolicy& node) { return application_name(node.name) == replica.application_name; };
    return std::ranges::any_of(policy.nodes, is_it) || std::ranges::any_of(policy.copies, is_it);
}

bool is_own_session(const Replica& replica, const Policy& policy) {
    const auto& name = replica.application_name;
    const auto first_word = std::string_view{name}.substr(0, name.find_first_of("/- "));
    // A subscription or a standby may have such a name too, but reports what it has flushed.
    return first_word == "pgcm" && !replica.flushed && !is_of_a_node(replica, policy);
}

bool is_named(const Observation& standby, const Observation& primary) {
    const auto name = application_name(standby.node);
    const auto replicas = primary.replicas.value_or(std::vector<Replica>{});
    return std::ranges::any_of(
        replicas, [&](const Replica& replica) { return replica.application_name == name && is_sending(replica); });
}

bool can_be_synchronous(const Observation& standby, const Observation& primary, const Policy& policy) {
    const bool lists = policy.sync_mode == SyncMode::quorum || policy.sync_mode == SyncMode::priority;
    const bool hidden = !primary.replicas || std::ranges::contains(primary.missing, "replicas", &Missing::field);
    return streams(standby, primary, policy) && (!lists || hidden || is_named(standby, primary));
}

bool counts_on_silent(const Observation& primary, const View& view, const Policy& policy) {
    bool silent = false, named = false;
    std::ptrdiff_t known = 0;  // of the misnamed ones, those that answer
    for (const auto& node : policy.nodes) {
        const auto* seen = view.find(node.name);
        if (node.name == primary.node) continue;
        if (seen != nullptr && answers(*seen)) {
            known += !is_named(*seen, primary) && streams(*seen, primary, policy) ? 1 : 0;
            continue;
        }
        silent = true;
        named = named || (seen != nullptr && is_named(*seen, primary));
    }
    return named || (silent && misnamed(primary, policy) > known);
}

bool feeds_strangers(const Observation& primary, const View& view, const Policy& policy) {
    const auto standbys = view.servers();
    return misnamed(primary, policy) > std::ranges::count_if(standbys, [&](const Observation* node) {
               return node->node != primary.node && !is_named(*node, primary) && streams(*node, primary, policy);
           });
}

bool other_mark(const std::optional<PromotionMark>& a, const std::optional<PromotionMark>& b) {
    return a && b && a->timeline == b->timeline && a->id != b->id;
}

std::optional<bool> diverged(const Observation& standby, const Observation& primary) {
    const auto reached = position(standby);
    if (!standby.timeline || !primary.timeline || !reached) return std::nullopt;
    if (*standby.timeline == *primary.timeline) return other_mark(standby.mark, primary.mark);
    if (*standby.timeline > *primary.timeline) return true;
    if (!primary.history) return std::nullopt;
    for (const auto& [timeline, end] : *primary.history)
        if (timeline == *standby.timeline) return *reached > end;
    return true;
}

std::optional<Pause> pause_of(const View& view, const std::optional<Pause>& known) {
    const auto system = cluster_system(view);
    const auto serving = primaries(view, system);
    if (serving.size() == 1) return serving.front()->pause;
    const auto* local = view.local_node();
    if (local != nullptr && local->reach == Reach::accepting && !other_system(*local, system)) return local->pause;
    for (const auto& node : view.nodes)
        if (node.reach == Reach::accepting && !other_system(node, system) && node.pause) return node.pause;
    return known;
}

bool holds(const Pause& pause, const View& view) {
    if (view.host && view.host->resumed == pause.since) return false;
    return !pause.until || view.taken_at < *pause.until;
}

bool stands(const SwitchoverRequest& request, const View& view) {
    return request.declined.empty() && request.from != request.to && view.taken_at < request.until;
}

std::string agent_session(const NodeName& node) {
    return cut("pgcm-agent/" + application_name(node));
}

std::string clone_session(const NodeName& node) {
    return cut("pgcm-clone/" + application_name(node));
}

std::string rewind_session(const NodeName& node) {
    return cut("pgcm-rewind/" + application_name(node));
}

std::string handover_session(const std::string& id) {
    return cut("pgcm-handover/" + id);
}

std::string promoting_session(const std::string& word) {
    return promoting_prefix + word.substr(word.find('/') + 1);
}

bool is_being_promoted(const Observation& node) {
    if (!accepts_as(Role::standby, node) || !node.sessions) return false;
    return std::ranges::any_of(*node.sessions,
                               [](const std::string& name) { return name.starts_with(promoting_prefix); });
}

bool has_session(const Observation& node, const std::string& name) {
    return node.sessions && std::ranges::contains(*node.sessions, name);
}

}  // namespace pgcm
