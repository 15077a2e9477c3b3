#include "model/agent_status.hpp"
#include "output/backup_window.hpp"
#include "output/human.hpp"
#include "output/summary.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

constexpr std::uint64_t noticeable_lag = 64ULL << 20;

Paint paint_of(Verdict verdict) {
    return verdict == Verdict::healthy ? Paint::good : verdict == Verdict::degraded ? Paint::warn : Paint::bad;
}

Paint paint_of(Reach reach) {
    constexpr Paint paints[] = {Paint::dim, Paint::plain, Paint::warn};  // unknown, accepting, rejecting
    return reach <= Reach::rejecting ? paints[static_cast<std::size_t>(reach)] : Paint::bad;
}

Cell role_cell(Role role) {
    return {role == Role::unknown ? "" : name_of(role), role == Role::primary ? Paint::good : Paint::plain};
}

std::string head_line(const View& view, Verdict verdict, const Style& style) {
    const auto names = names_of(primaries_of(view));
    std::string out = painted(printable(view.cluster), Paint::bold, style);
    const auto state = verdict_words(view, verdict);
    out += "  " + painted(state, paint_of(verdict), style);
    if (!names.empty()) out += (verdict == Verdict::many_primaries ? "  primaries " : "  primary ") + names;
    return out + "  " + painted(time(view.taken_at), Paint::dim, style) + "\n";
}

std::string nodes_table(const View& view, const Policy& policy, const Style& style) {
    std::vector<std::string> heads{"NODE", "ROLE", "STATE", ">TL", "LSN", ">LAG", ">REPLAY", "SYNC", "FOLLOWS"};
    if (policy.has_passive_members()) heads.emplace_back("SITE");
    Table table{heads};
    for (const auto& row : status_rows(view)) {
        const auto& node = *view.find(row.name);
        const auto& seen = row.summary;
        const bool astray = seen.copies_from || (accepts_as(Role::standby, node) && !seen.streaming);
        const bool lags = seen.lag_bytes.value_or(0) >= noticeable_lag;
        const auto state = node.replay_paused.value_or(false) ? Paint::warn : paint_of(node.reach);
        std::vector<Cell> cells{printable(row.name.str()),
                                role_cell(row.role),
                                Cell(row.state, state),
                                row.timeline,
                                row.lsn,
                                Cell(row.lag, lags ? Paint::warn : Paint::plain),
                                row.replay,
                                row.sync,
                                Cell(row.follows, astray ? Paint::warn : Paint::plain)};
        if (policy.has_passive_members()) cells.emplace_back(site_text(row.name, policy));
        table.add(cells, row.local);
    }
    return table.str(style);
}

std::string inventory_tables(const View& view, const Style& style) {
    Table sizes{{"NODE", ">DATABASES", ">PG_WAL", ">FILES", ">SLOTS"}};
    Table slots{{"NODE", "SLOT", "KIND", "ACTIVE", "WAL", ">RETAINED"}};
    const auto size_text = [](const std::optional<std::uint64_t>& bytes) { return bytes ? size(*bytes) : ""; };
    for (const auto* server : view.servers()) {
        const auto& node = *server;
        if (!node.inventory) continue;
        const auto& [taken_at, database_bytes, wal_bytes, wal_files, of_node, wraparound] = *node.inventory;
        const bool local = view.local == node.node;
        const auto name = printable(node.node.str());
        sizes.add({name, size_text(database_bytes), size_text(wal_bytes), wal_files ? std::to_string(*wal_files) : "",
                   of_node ? std::to_string(of_node->size()) : ""},
                  local);
        for (const auto& slot : of_node.value_or(std::vector<Slot>{}))
            slots.add(
                {name, printable(slot.name), slot.physical ? "physical" : "logical",
                 Cell(slot.active ? "yes" : "no", slot.active ? Paint::plain : Paint::warn),
                 Cell(printable(slot.wal_status.value_or("")), slot.wal_status == "lost" ? Paint::bad : Paint::plain),
                 size_text(slot.retained_bytes)},
                local);
    }
    return (sizes.empty() ? "" : "\n" + sizes.str(style)) + (slots.empty() ? "" : "\n" + slots.str(style));
}

void add_voter(Table& table, const Observation& voter, bool is_witness, const View& view, milliseconds ttl) {
    const bool is_seen = voter.reach == Reach::accepting && voter.vote;
    const auto vote = is_seen ? *voter.vote : Vote{};
    std::string holder = !is_seen ? "" : vote.stranger ? "foreign session" : "free";
    std::string term, silent, lasts;
    if (vote.holder) {
        holder = printable(vote.holder->str()) + (vote.ripens ? ", not counted yet" : "");
        if (vote.term > 0) term = std::to_string(vote.term);
        if (vote.ttl > 0ms) ttl = vote.ttl;
        if (vote.silent) silent = duration(*vote.silent);
        if (vote.silent) lasts = *vote.silent < ttl ? duration(ttl - *vote.silent) : "over";
    }
    table.add(
        {printable(voter.node.str()), is_witness ? "witness" : "node",
         Cell(name_of(voter.reach), paint_of(voter.reach)), Cell(holder, vote.stranger ? Paint::bad : Paint::plain),
         term, silent, Cell(lasts, lasts == "over" ? Paint::warn : Paint::plain)},
        view.local == voter.node);
}

// Who holds each lock, how long its session has been silent, and how long it is a vote at most unless that speaks
// again. Empty where no votes are cast.
std::string votes_table(const View& view, const Policy& policy, const Style& style) {
    if (policy.quorum != Quorum::majority) return "";
    Table table{{"VOTER", "KIND", "STATE", "VOTE", ">TERM", ">SILENT", ">LASTS"}};
    for (const auto& node : view.nodes) add_voter(table, node, false, view, policy.lease_ttl);
    for (const auto& witness : view.witnesses) add_voter(table, witness, true, view, policy.lease_ttl);
    for (const auto& copy : view.copies)
        if (!copy.no_vote) add_voter(table, copy, false, view, policy.lease_ttl);
    for (const auto& witness : view.passive_witnesses)
        table.add({printable(witness.node.str()), "witness", Cell(name_of(witness.reach), paint_of(witness.reach)),
                   "passive", "", "", ""});
    const auto votes = count_votes(view, policy.voters());
    return "\n" + table.str(style) + "\n" +
           labelled("lease", votes.holder ? Paint::good : Paint::warn, words(votes), {style.color, 0});
}

std::string backup_line(const View& view, const Style& style) {
    const auto window = backup_window_of(view);
    if (!window) return "";
    return "\n" + labelled("backup", window->from ? Paint::good : Paint::warn, words(*window, view.taken_at), style);
}

// Only while they differ.
std::string versions_line(const View& view, const Style& style) {
    std::map<std::string_view, std::vector<const Observation*>> nodes_by_version;
    for (const auto* node : view.servers())
        if (const auto release = agent_version(node->node, view); !release.empty())
            nodes_by_version[release].push_back(node);
    if (nodes_by_version.size() < 2) return "";

    std::string text;
    for (const auto& [release, nodes] : nodes_by_version)
        text += (text.empty() ? "" : "; ") + printable(release) + " on " + names_of(nodes);
    return "\n" + labelled("agents", Paint::warn, text, style);
}

// What an operator has set or begun, and may have forgotten.
std::string reminder_lines(const View& view, const Policy& policy, const Style& style) {
    std::vector<const Observation*> excluded, pending;
    for (const auto* node : view.servers()) {
        const auto* own = policy.find(node->node);
        if (own != nullptr && own->nofailover && own->maintenance.empty()) excluded.push_back(node);
        if (node->restart_pending) pending.push_back(node);
    }

    std::string out;
    if (!excluded.empty()) out += labelled("tag", Paint::warn, "nofailover on " + names_of(excluded), style);
    if (!pending.empty())
        out += labelled("restart", Paint::warn,
                        "pending on " + names_of(pending) + ": pgcm restart --rolling --pending", style);
    if (const auto cause = unfinished_rotation(view))
        out += labelled("rotation", Paint::warn, "unfinished: " + printable(*cause), style);
    return out.empty() ? out : "\n" + out;
}

std::string alert_lines(const Alerts& alerts, const Style& style) {
    std::string out;
    for (const auto& alert : alerts)
        out += labelled(name_of(alert.severity), output::paint_of(alert.severity), words(alert), style);
    return out.empty() ? out : "\n" + out;
}

}  // namespace

std::string status_table(const View& view, const Alerts& alerts, Verdict verdict, const Policy& policy,
                         const Style& style) {
    const auto operation =
        view.operation ? "\n" + labelled("operation", Paint::warn, words(*view.operation, view.taken_at), style) : "";
    return head_line(view, verdict, style) + "\n" + nodes_table(view, policy, style) +
           votes_table(view, policy, style) + operation + backup_line(view, style) + versions_line(view, style) +
           reminder_lines(view, policy, style) + inventory_tables(view, style) +
           alert_lines(known_alerts(alerts, view, verdict), style);
}

std::string settings_table(const std::vector<NodeName>& nodes, const std::vector<SettingRow>& rows,
                           const Style& style) {
    if (rows.empty()) return "The settings are the same on all reachable nodes, and none waits for a restart.\n";
    std::vector<std::string> heads{"SETTING"};
    for (const auto& node : nodes) heads.push_back(printable(node.str()));
    Table table{heads};
    bool waits = false;
    for (const auto& row : rows) {
        std::vector<Cell> cells{row.name};
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            waits = waits || row.waits[i];
            cells.emplace_back(printable(row.values[i]) + (row.waits[i] ? " *" : ""),
                               row.waits[i] ? Paint::warn : Paint::plain);
        }
        table.add(cells, false);
    }
    return table.str(style) + (waits ? "\n* another value waits for a restart: pgcm restart NODE\n" : "");
}

std::string probe_table(const View& view, const Policy& policy, const Style& style) {
    Table table{{"NODE", "HOST", ">PORT", "REACH", "SQLSTATE", ">TOOK", "ROLE", "VERSION", ">SKEW", "MESSAGE"}};
    const auto add = [&](const Observation& node, const Cell& role) {
        table.add({printable(node.node.str()), printable(node.host), std::to_string(node.port),
                   Cell(name_of(node.reach), paint_of(node.reach)), printable(node.sqlstate), duration(node.took), role,
                   node.server_version ? version(*node.server_version) : "",
                   node.clock_skew ? duration(*node.clock_skew) : "", printable(node.message)},
                  view.local == node.node);
    };
    for (const auto* node : view.servers()) add(*node, role_cell(node->role));
    for (const auto& witness : view.witnesses) add(witness, "witness");
    for (const auto& witness : view.passive_witnesses) add(witness, "witness");
    Table grants{{"NODE", "NOT READABLE", "NEEDS"}};
    for (const auto* node : view.servers())
        for (const auto& [field, grant] : node->missing)
            grants.add({printable(node->node.str()), printable(field), printable(grant)}, view.local == node->node);
    const auto head =
        painted(printable(view.cluster), Paint::bold, style) + "  " + painted(time(view.taken_at), Paint::dim, style);
    return head + "\n\n" + table.str(style) + votes_table(view, policy, style) +
           (grants.empty() ? "" : "\n" + grants.str(style));
}

}  // namespace pgcm::output
