#include "output/metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

#include "model/backup_window.hpp"
#include "output/fleet.hpp"
#include "output/human.hpp"
#include "output/summary.hpp"

namespace pgcm::output {
namespace {

using Labels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

double seconds(nanoseconds span) {
    return std::chrono::duration<double>(span).count();
}

std::string escaped(std::string_view text) {
    std::string out;
    for (const char c : text) {
        if (c == '\\' || c == '"') out += '\\';
        if (c == '\n')
            out += "\\n";
        else
            out += c;
    }
    return out;
}

class Writer {
  public:
    Writer() = default;
    explicit Writer(const View& view)
        : always_(fmt::format("scope=\"{}\",name=\"{}\"", escaped(view.cluster),
                              view.local ? escaped(view.local->str()) : "")) {}
    // For the samples from here on.
    void set_cluster(const FleetRow& row) {
        always_ = fmt::format(R"(cluster="{}",scope="{}")", escaped(row.name), escaped(row.cluster));
    }
    std::string take() const {
        std::string text;
        for (const auto& family : families_) text += family.text;
        return text;
    }

    // The samples that follow belong to this name. The format wants them in one group, also those of several clusters.
    void begin(std::string_view name, std::string_view kind, std::string_view help) {
        current_ = static_cast<std::size_t>(std::ranges::find(families_, name, &Family::name) - families_.begin());
        if (current_ == families_.size())
            families_.push_back({name, fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, kind)});
    }
    template <class T>
    void sample(T value, Labels labels = {}, std::string_view suffix = "") {
        auto& family = families_[current_];
        const auto out = std::back_inserter(family.text);
        fmt::format_to(out, "{}{}{{{}", family.name, suffix, always_);
        for (const auto& [key, text] : labels) fmt::format_to(out, ",{}=\"{}\"", key, escaped(text));
        fmt::format_to(out, "}} {}\n", value);
    }
    template <class T>
    void gauge(std::string_view name, std::string_view help, T value) {
        begin(name, "gauge", help);
        sample(value);
    }
    template <class T>
    void known(std::string_view name, std::string_view help, const std::optional<T>& value) {
        if (value) gauge(name, help, *value);
    }

  private:
    struct Family {
        std::string_view name;  // a literal
        std::string text;
    };
    std::string always_;
    std::vector<Family> families_;
    std::size_t current_ = 0;
};

std::optional<std::uint64_t> number_of(const std::optional<Lsn>& lsn) {
    return lsn ? std::optional(lsn->value) : std::nullopt;
}

// As Patroni has them, with 0 for those of the other role.
void put_positions(Writer& out, const Observation& node) {
    const bool standby = node.role == Role::standby;
    const auto position = [](bool applies, const std::optional<Lsn>& lsn) { return number_of(applies ? lsn : Lsn{}); };
    out.known("patroni_postgres_server_version", "Version of the local server, as server_version_num.",
              node.server_version);
    if (node.timeline) out.gauge("patroni_postgres_timeline", "Timeline of the local server.", node.timeline->value);
    out.known("patroni_xlog_location", "Position that the local primary has written to, in bytes; 0 on a standby.",
              position(!standby, node.written));
    out.known("patroni_xlog_received_location", "Position that the local standby has received, in bytes; else 0.",
              position(standby, node.received));
    out.known("patroni_xlog_replayed_location", "Position that the local standby has replayed, in bytes; else 0.",
              position(standby, node.replayed));

    const bool has_replayed = standby && node.server_time && node.replay_age;
    out.gauge("patroni_xlog_replayed_timestamp", "Commit time of the last replayed transaction; else 0.",
              has_replayed ? seconds((*node.server_time - *node.replay_age).time_since_epoch()) : 0.0);
    out.gauge("patroni_xlog_paused", "1 while replay is paused on the local standby.",
              int{standby && node.replay_paused.value_or(false)});
}

// Patroni's numbers for running, starting, stopping and stopped.
std::optional<int> server_state_number(const Observation& node) {
    if (node.reach == Reach::refused) return 12;
    if (node.reach != Reach::accepting && node.reach != Reach::rejecting) return std::nullopt;
    if (node.sqlstate == "57P01") return 11;
    return node.sqlstate == "57P03" ? 6 : 5;
}

// The voters take the place of Patroni's store.
std::optional<double> majority_last_seen(const View& view) {
    const auto voters = view.voters();
    std::vector<BootTime> contacts;
    for (const auto* voter : voters)
        if (voter->last_contact) contacts.push_back(*voter->last_contact);
    const auto minority = voters.size() / 2;
    if (contacts.size() <= minority) return std::nullopt;

    std::ranges::sort(contacts, std::greater{});
    return seconds(view.taken_at.time_since_epoch() - (view.at - contacts[minority]));
}

// Patroni's, of the local node.
void put_node(Writer& out, const View& view, const Figures& figures) {
    const auto* node = view.local && figures.fresh ? view.find(*view.local) : nullptr;
    const bool runs = node != nullptr && node->reach == Reach::accepting;
    const bool standby = runs && node->role == Role::standby;
    const auto seen = standby ? summary_of(view, *node) : NodeSummary{};
    out.gauge("patroni_postgres_running", "1 while the local server accepts connections.", int{runs});
    out.gauge("patroni_primary", "1 while the local server is the primary, with the lease where there is one.",
              int{figures.leads});
    out.gauge("patroni_replica", "1 while the local server is a standby.", int{standby});
    out.gauge("patroni_sync_standby", "1 while commits may wait for the local standby, by FIRST or a name.",
              int{seen.sync == "sync"});
    out.gauge("patroni_quorum_standby", "1 while commits may wait for the local standby, by ANY.",
              int{seen.sync == "quorum"});
    out.gauge("patroni_postgres_streaming", "1 while the local standby streams.", int{seen.streaming});
    const auto primary = primaries_of(view);
    out.gauge("patroni_cluster_unlocked", "1 while no primary is in view.", int{!figures.fresh || primary.empty()});
    out.gauge("patroni_is_paused", "1 while the cluster is paused.", int{figures.paused});
    out.gauge("patroni_standby_leader", "Always 0: pgcm runs no standby clusters.", 0);
    for (const auto* name :
         {"patroni_failsafe_mode_enabled", "patroni_failsafe_mode_is_active", "patroni_failsafe_member"})
        out.gauge(name, "Always 0: the nodes are voters, so there is no such mode.", 0);
    out.gauge("patroni_version", "The version of Patroni's API that pgcm follows, 4.0.0.", 40000);
    out.gauge("patroni_dcs_last_seen", "When a majority of the voters last answered; 0: never.",
              majority_last_seen(view).value_or(0));
    out.known("patroni_failover_priority", "node.priority of the local node; 0 if it is never promoted.",
              figures.priority);
    if (node != nullptr)
        out.known("patroni_postgres_state", "5 running, 6 starting, 11 stopping, 12 stopped.",
                  server_state_number(*node));
    if (!runs) return;

    out.gauge("patroni_postgres_in_archive_recovery", "1 while the local standby does not stream, and can restore WAL.",
              int{standby && !seen.streaming && node->restores});
    out.gauge("patroni_pending_restart", "1 while a changed setting waits for a restart.", int{node->restart_pending});
    if (node->started_at)
        out.gauge("patroni_postmaster_start_time", "When the local server was started.",
                  seconds(node->started_at->time_since_epoch()));
    put_positions(out, *node);
}

void put_cluster(Writer& out, const View& view, const Alerts& all_alerts, Verdict verdict) {
    const bool is_known = !is_shut_out(view, verdict);
    const auto alerts = known_alerts(all_alerts, view, verdict);
    out.gauge("pgcm_login_failed", "1 while the primary is unknown, because servers reject the login.", int{!is_known});
    out.begin("pgcm_verdict", "gauge", "1 for the cluster's state, 0 for the others.");
    for (const auto& [value, name] : enum_names<Verdict>)
        out.sample(int{is_known && value == verdict}, {{"verdict", name}});
    if (is_known)
        out.gauge("pgcm_primaries_in_view", "Accepting primaries of the cluster; 1 in a healthy one.",
                  primaries_of(view).size());
    out.begin("pgcm_alerts", "gauge", "Standing alerts.");
    for (const auto& [value, name] : enum_names<Severity>)
        out.sample(std::ranges::count(alerts, value, &Alert::severity), {{"severity", name}});
    if (alerts.empty()) return;
    out.begin("pgcm_alert", "gauge", "1 for each active alert.");
    // Two alerts of one code may stand for one node (two slots), and a sample may come once.
    std::vector<std::pair<AlertCode, std::string>> told;
    for (const auto& alert : alerts) {
        std::pair<AlertCode, std::string> key{alert.code, alert.node ? alert.node->str() : ""};
        if (std::ranges::contains(told, key)) continue;
        out.sample(1, {{"code", name_of(alert.code)}, {"severity", name_of(alert.severity)}, {"node", key.second}});
        told.push_back(std::move(key));
    }
}

void put_nodes(Writer& out, const View& view) {
    const auto all = [&](const auto& put) {
        for (const auto* node : view.servers()) put(*node);
    };
    out.begin("pgcm_node_accepting", "gauge", "1 for a node that accepts connections.");
    all([&](const Observation& node) { out.sample(int{node.reach == Reach::accepting}, {{"node", node.node.str()}}); });
    out.begin("pgcm_probe_seconds", "gauge", "Duration of the last probe of a node.");
    all([&](const Observation& node) { out.sample(seconds(node.took), {{"node", node.node.str()}}); });
    out.begin("pgcm_lag_bytes", "gauge", "WAL that a standby is behind its primary.");
    all([&](const Observation& node) {
        if (const auto lag = summary_of(view, node).lag_bytes) out.sample(*lag, {{"node", node.node.str()}});
    });
    out.begin("pgcm_slot_retained_bytes", "gauge", "WAL that a replication slot keeps.");
    all([&](const Observation& node) {
        if (!node.inventory || !node.inventory->slots) return;
        for (const auto& slot : *node.inventory->slots)
            if (slot.retained_bytes) out.sample(*slot.retained_bytes, {{"node", node.node.str()}, {"slot", slot.name}});
    });
}

void put_lease(Writer& out, const View& view, const Figures& figures) {
    if (figures.lease_left)
        out.gauge("pgcm_lease_left_seconds", "How long the local agent's lease still lasts.",
                  seconds(*figures.lease_left));
    if (!view.lease) return;
    const auto votes = count_votes(view, view.voters().size());
    out.gauge("pgcm_votes_needed", "Votes that make a lease.", votes.needed);
    out.begin("pgcm_votes", "gauge", "Votes that each node holds.");
    for (const auto& node : view.nodes) {
        const auto held = votes.held.find(node.node);
        out.sample(held == votes.held.end() ? 0 : held->second, {{"node", node.node.str()}});
    }
}

void put_backup(Writer& out, const View& view) {
    const auto window = backup_window_of(view);
    if (!window) return;

    const auto timestamp = [](const std::optional<WallTime>& at) {
        return std::chrono::floor<std::chrono::seconds>(at.value_or(WallTime{}).time_since_epoch()).count();
    };
    out.gauge("pgcm_backup_last_timestamp_seconds", "When the last backup ended; 0 without one.",
              timestamp(window->last_backup));
    out.gauge("pgcm_backup_window_start_timestamp_seconds", "Earliest time that can be restored; 0 if there is none.",
              timestamp(window->from));
    out.gauge("pgcm_backup_window_end_timestamp_seconds", "Latest time that can be restored; 0 if there is none.",
              timestamp(window->until));
}

void put_guarantee(Writer& out, const Guarantee& guarantee) {
    out.gauge("pgcm_tolerated_failures", "Voters that may fail now without stopping writes.",
              guarantee.tolerated_failures);
    out.gauge("pgcm_lossless", "1 while a failover would lose no acknowledged commit.", int{guarantee.lossless});
    if (guarantee.outage)
        out.gauge("pgcm_expected_failover_seconds", "How long writes would stop without the primary.",
                  seconds(*guarantee.outage));
    for (const auto& [cause, added, until] : guarantee.delays) {
        out.begin("pgcm_failover_delay_seconds", "gauge",
                  "How much longer than configured a silent primary is waited for.");
        out.sample(seconds(added), {{"cause", name_of(cause)}});
        if (!until) continue;
        out.begin("pgcm_failover_delay_end_timestamp_seconds", "gauge", "When that ends, unless its cause recurs.");
        out.sample(until->time_since_epoch() / 1s, {{"cause", name_of(cause)}});
    }
    const auto for_passive_sites = [&](std::string_view name, std::string_view help, const auto& value_of) {
        if (!guarantee.passive_sites.empty()) out.begin(name, "gauge", help);
        for (const auto& lag : guarantee.passive_sites)
            if (const auto value = value_of(lag)) out.sample(*value, {{"site", lag.site}});
    };
    for_passive_sites("pgcm_site_lag_bytes", "WAL that a takeover by a passive site would lose.",
                      [](const failover::SiteLag& lag) { return lag.bytes; });
    for_passive_sites("pgcm_site_lag_seconds", "Upper limit of the age of that WAL.", [](const failover::SiteLag& lag) {
        return lag.time ? std::optional{seconds(*lag.time)} : std::nullopt;
    });
    for (const auto& [site, loss] : guarantee.sites) {
        out.begin("pgcm_site_may_fail", "gauge", "1 for a site without which writes would resume.");
        out.sample(int{loss.primary.has_value()}, {{"site", site}});
    }
}

void put_agent(Writer& out, const Figures& figures) {
    out.gauge("pgcm_fresh", "1 while the agent's loop runs; otherwise no role is reported.", int{figures.fresh});
    if (figures.age) out.gauge("pgcm_turn_age_seconds", "Age of the loop's last iteration.", seconds(*figures.age));
    out.begin("pgcm_turn_seconds", "histogram", "Duration of the loop's iterations.");
    for (std::size_t i = 0; i < Histogram::bounds.size(); ++i)
        out.sample(figures.turns.at_most[i], {{"le", fmt::format("{}", seconds(Histogram::bounds[i]))}}, "_bucket");
    out.sample(figures.turns.count, {{"le", "+Inf"}}, "_bucket");
    out.sample(seconds(figures.turns.sum), {}, "_sum");
    out.sample(figures.turns.count, {}, "_count");
    out.begin("pgcm_failovers_total", "counter", "Unplanned changes of the primary that this agent saw.");
    out.sample(figures.failovers);
    out.begin("pgcm_switchovers_total", "counter", "Planned changes of the primary that this agent saw.");
    out.sample(figures.switchovers);
    if (figures.last_outage)
        out.gauge("pgcm_last_failover_seconds", "How long the cluster had no primary at the last failover.",
                  seconds(*figures.last_outage));
    out.gauge("pgcm_operation_running", "1 while an operation runs on the local node.",
              int{figures.operation.has_value()});
    out.known("pgcm_operation_done_bytes", "Bytes that the running copy has done.", figures.done_bytes);
    out.known("pgcm_operation_total_bytes", "Bytes that the running copy has to do.", figures.total_bytes);
    out.begin("pgcm_http_requests_total", "counter", "Requests that were answered.");
    out.sample(figures.requests);
    out.gauge("pgcm_http_connections", "Open connections.", figures.connections);
    out.gauge("pgcm_http_streams", "Open event streams.", figures.streams);
}

}  // namespace

std::string metrics(const View& view, const Alerts& alerts, Verdict verdict, const Figures& figures,
                    const std::optional<Guarantee>& guarantee) {
    Writer out(view);
    put_node(out, view, figures);
    if (figures.fresh) {
        put_cluster(out, view, alerts, verdict);
        put_nodes(out, view);
        put_lease(out, view, figures);
        put_backup(out, view);
        if (guarantee) put_guarantee(out, *guarantee);
    }
    put_agent(out, figures);
    return out.take();
}

std::string fleet_metrics(const Fleet& fleet) {
    Writer out;
    for (const auto& row : fleet) {
        out.set_cluster(row);
        out.begin("pgcm_cluster_state", "gauge", "1 for the state of the cluster's row, 0 for the others.");
        for (const auto& [state, name] : enum_names<ClusterState>)
            out.sample(int{state == row.state()}, {{"state", name}});
        out.gauge("pgcm_fresh", "1 while the cluster has a current probe result.", int{row.probed != nullptr});
        if (!row.probed) continue;
        put_cluster(out, row.probed->view, row.probed->alerts, row.probed->verdict);
        put_nodes(out, row.probed->view);
        put_backup(out, row.probed->view);
    }
    return out.take();
}

}  // namespace pgcm::output
