#include "output/summary.hpp"

#include <fmt/format.h>

#include "output/units.hpp"

namespace pgcm::output {
namespace {

std::string text_of(const Address& address) {
    return address.host.contains(':') ? fmt::format("[{}]:{}", address.host, address.port)
                                      : fmt::format("{}:{}", address.host, address.port);
}

// Where a standby's WAL comes from: its walreceiver's sender, else primary_conninfo.
std::optional<Address> source_of(const Observation& node) {
    if (node.wal_receiver && node.wal_receiver->sender_host)
        return Address{*node.wal_receiver->sender_host, node.wal_receiver->sender_port.value_or(5432)};
    return node.upstream;
}

const Observation* node_at(const View& view, const Address& address) {
    for (const auto* node : view.servers())
        if (node->host == address.host && node->port == address.port) return node;
    return nullptr;
}

const Replica* replica_of(const Observation& primary, const std::string& application_name) {
    if (!primary.replicas) return nullptr;
    const auto found = std::ranges::find(*primary.replicas, application_name, &Replica::application_name);
    return found == primary.replicas->end() ? nullptr : &*found;
}

// "pg_basebackup" or "pg_rewind", of which one end is a session on the primary; empty: none.
std::string_view copy_from(const Observation& primary, const NodeName& node) {
    if (replica_of(primary, clone_session(node)) != nullptr) return "pg_basebackup";
    return has_session(primary, rewind_session(node)) ? "pg_rewind" : "";
}

std::string state_of(const Observation& node) {
    std::string text{name_of(node.reach)};
    if (!node.sqlstate.empty()) text += " " + printable(node.sqlstate);
    if (node.replay_paused.value_or(false)) text += ", paused";
    return text;
}

std::string follows_text(const Observation& node, const NodeSummary& seen) {
    if (seen.copies_from)
        return printable(seen.copies_from->str()) + (seen.copies_by == "pg_rewind" ? ", rewinding" : ", cloning");
    if (!accepts_as(Role::standby, node)) return "";
    const auto source = source_of(node);
    if (!seen.follows && !source) {
        constexpr std::string_view hidden = "wal_receiver";
        return std::ranges::contains(node.missing, hidden, &Missing::field) ? "" : "nobody";
    }
    auto name = printable(seen.follows ? seen.follows->str() : text_of(*source));
    if (seen.streaming) return name;
    const bool waits = node.wal_receiver && node.wal_receiver->status != "streaming";
    return name + ", " + (waits ? printable(node.wal_receiver->status) : "not streaming");
}

std::string replay_text(const View& view, const Observation& node, const NodeSummary& seen) {
    if (!node.replay_age || !node.replayed || node.role != Role::standby) return "";
    const auto serving = primaries_of(view);
    const auto* primary = seen.follows ? view.find(*seen.follows) : serving.size() == 1 ? serving.front() : nullptr;
    // On an idle primary the last transaction is old and nothing is behind.
    if (primary != nullptr && primary->written && *node.replayed >= *primary->written) return "";
    // The nodes are not probed at the same instant, and even an idle primary writes a few records.
    constexpr std::uint64_t wal_page = 8192;
    const bool replayed_all = node.replayed >= node.received && !node.replays_own_wal;
    const bool is_idle = seen.streaming && *node.replay_age > 10s && seen.lag_bytes < wal_page;
    if (replayed_all && (primary == nullptr || !primary->written || is_idle)) return "";
    return duration(*node.replay_age);
}

}  // namespace

std::vector<const Observation*> primaries_of(const View& view) {
    return primaries(view, cluster_system(view));
}

std::string names_of(const std::vector<const Observation*>& nodes) {
    return joined(nodes, [](const Observation* node) { return printable(node->node.str()); });
}

NodeSummary summary_of(const View& view, const Observation& node) {
    NodeSummary seen;
    const auto serving = primaries_of(view);
    for (const auto* source : serving) {
        if (const auto by = copy_from(*source, node.node); !by.empty()) {
            seen.copies_from = source->node;
            seen.copies_by = by;
        }
    }
    if (!accepts_as(Role::standby, node)) return seen;
    const Observation* primary = serving.size() == 1 ? serving.front() : nullptr;
    const auto source = source_of(node);
    const Observation* upstream = source ? node_at(view, *source) : nullptr;
    seen.streaming = node.wal_receiver && node.wal_receiver->status == "streaming";
    auto sources = serving;
    if (upstream != nullptr && upstream->role == Role::standby) sources.push_back(upstream);
    // The view has the local server at its socket, which no standby connects to.
    if (const auto* local = view.local_node(); upstream == nullptr && local != nullptr && local->role == Role::standby)
        sources.push_back(local);
    for (const auto* candidate : sources) {
        const auto* replica = replica_of(*candidate, application_name(node.node));
        if (replica == nullptr) continue;
        const bool up_to_date = !replica->state || *replica->state == "streaming";
        seen.sync = up_to_date ? replica->sync_state : replica->state;
        seen.streaming = true;
        if (upstream == nullptr) upstream = candidate;
    }
    if (upstream != nullptr) seen.follows = upstream->node;
    if (primary == nullptr && upstream != nullptr && accepts_as(Role::primary, *upstream)) primary = upstream;
    if (primary != nullptr && primary->written && position(node))
        seen.lag_bytes = bytes_between(*position(node), *primary->written);
    return seen;
}

std::vector<StatusRow> status_rows(const View& view) {
    std::vector<StatusRow> rows;
    for (const auto* server : view.servers()) {
        const auto& node = *server;
        const auto seen = summary_of(view, node);
        const auto reached = position(node);
        rows.push_back({.name = node.node,
                        .local = view.local == node.node,
                        .role = node.role,
                        .state = state_of(node),
                        .timeline = node.timeline ? to_string(*node.timeline) : "",
                        .lsn = reached ? to_string(*reached) : "",
                        .lag = seen.lag_bytes ? size(*seen.lag_bytes) : "",
                        .replay = replay_text(view, node, seen),
                        .sync = seen.sync ? printable(*seen.sync) : "",
                        .follows = follows_text(node, seen),
                        .summary = seen});
    }
    return rows;
}

std::string site_text(const NodeName& member, const Policy& policy) {
    const auto* found = policy.find_site_member(member);
    return found == nullptr ? "" : printable(found->site) + (found->is_passive ? ", passive" : "");
}

VoteCount count_votes(const View& view, std::size_t voters) {
    VoteCount votes;
    votes.voters = static_cast<int>(voters);
    votes.needed = majority_of(voters);
    int seen = 0;
    const auto count = [&](const Observation& voter) {
        if (!voter.vote) return;  // a node under repair has one although its server is down
        ++seen;
        const auto& holder = voter.vote->holder;
        if (!holder) return void(++(voter.vote->stranger ? votes.strangers : votes.free));
        if (++votes.held[*holder] >= votes.needed) votes.holder = *holder;
        if (voter.vote->ripens) ++votes.ripening[*holder];
    };
    for (const auto* voter : view.voters()) count(*voter);
    votes.unknown = std::max(votes.voters - seen, 0);
    return votes;
}

std::string words(const VoteCount& votes) {
    if (votes.holder) {
        const auto at = votes.ripening.find(*votes.holder);
        return fmt::format("{} holds {} of {} votes, {}{} needed", printable(votes.holder->str()),
                           votes.held.at(*votes.holder), votes.voters,
                           at == votes.ripening.end() ? "" : fmt::format("{} of them not counted yet, ", at->second),
                           votes.needed);
    }
    std::string parts;
    const auto add = [&](std::string_view who, int count) {
        if (count > 0) parts += fmt::format("{}{} {}", parts.empty() ? "" : ", ", who, count);
    };
    for (const auto& [node, count] : votes.held) add(printable(node.str()), count);
    add("strangers", votes.strangers);
    add("free", votes.free);
    add("unknown", votes.unknown);
    return fmt::format("nobody holds a majority: {}; {} of {} needed", parts, votes.needed, votes.voters);
}

}  // namespace pgcm::output
