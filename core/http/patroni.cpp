#include "http/patroni.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <charconv>
#include <cmath>

#include "model/version.hpp"
#include "output/json_fields.hpp"

namespace pgcm::http {
namespace {

using boost::algorithm::iequals;
using output::Json;

// Tools such as check_patroni choose by it how to read the documents.
constexpr std::string_view patroni_api_version = "4.0.0";

// --- parameters

std::string decoded(std::string_view text) {
    std::string out;
    out.reserve(text.size());
    for (std::size_t i = 0; i < text.size(); ++i) {
        unsigned char byte = 0;
        const char* const digits = text.data() + i + 1;
        if (text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
            out += static_cast<char>(byte);
            i += 2;
        } else {
            out += text[i] == '+' ? ' ' : text[i];
        }
    }
    return out;
}

// The power of 1024 that a unit stands for.
std::optional<int> power_of(std::string_view unit) {
    if (unit.empty()) return 0;
    int power = 0;
    for (const std::string letter : {"", "k", "M", "G", "T"}) {
        if (iequals(unit, letter + "B") || (power > 0 && iequals(unit, letter + "iB"))) return power;
        ++power;
    }
    return std::nullopt;
}

// The value of the first parameter whose name is wanted.
template <class Wanted>
std::optional<std::string> first(std::string_view target, const Wanted& wanted) {
    const auto mark = target.find('?');
    if (mark == std::string_view::npos) return std::nullopt;
    target.remove_prefix(mark + 1);
    while (!target.empty()) {
        const std::string_view pair{target.begin(), std::ranges::find(target, '&')};
        const auto equals = std::min(pair.find('='), pair.size());
        if (wanted(decoded(pair.substr(0, equals)))) return decoded(pair.substr(std::min(equals + 1, pair.size())));
        target.remove_prefix(std::min(pair.size() + 1, target.size()));
    }
    return std::nullopt;
}

// --- health checks

// A check that looks at the role: 200 for the primary that may be written to, for standbys of a kind, or for both.
struct RoleCheck {
    std::string_view path;
    bool primary;
    std::string_view standby;  // "any"; by how commits may wait for it "sync", "quorum", "async"; empty: none
};
constexpr auto role_checks = std::to_array<RoleCheck>({
    {"/primary", true, ""},
    {"/read-write", true, ""},
    {"/master", true, ""},
    {"/leader", true, ""},
    {"/replica", false, "any"},
    {"/standby", false, "any"},
    {"/read-only", true, "any"},
    {"/synchronous", false, "sync"},
    {"/sync", false, "sync"},
    {"/read-only-sync", true, "sync"},
    {"/read-only-synchronous", true, "sync"},
    {"/quorum", false, "quorum"},
    {"/read-only-quorum", true, "quorum"},
    {"/asynchronous", false, "async"},
    {"/async", false, "async"},
    {"/standby-leader", false, ""},  // pgcm has no clusters that follow another cluster
});

Tags tags_of(const TurnSnapshot& seen, const NodeName& node) {
    return seen.tags.contains(node) ? seen.tags.at(node) : Tags{};
}

int status_of(bool well) {
    return well ? 200 : 503;
}

// Within ?lag= of the primary, or by default within `most` bytes; without a limit, anywhere.
int near_enough(std::string_view target, std::optional<std::uint64_t> most, const LocalStatus& node, bool received) {
    if (const auto lag = parameter(target, "lag")) {
        most = parse_bytes(*lag);
        if (!most) return 400;
    }
    if (!most) return 200;
    const auto behind = node.lag(received);
    return status_of(behind && *behind <= *most);
}

int standby(std::string_view kind, std::string_view target, const LocalStatus& node) {
    if (const int status = near_enough(target, {}, node, false); status != 200) return status;
    const auto wanted = parameter(target, "replication_state");
    if (wanted && (*wanted != "streaming" || !node.streams())) return 503;
    const auto sync = node.sync_state();
    const bool waited_for = sync == "sync" || sync == "quorum";
    return status_of(node.is_standby() && node.takes_readers() &&
                     (kind == "any" || (kind == "async" ? !waited_for : sync == kind)));
}

int readiness(std::string_view target, const LocalStatus& node) {
    const auto mode = parameter(target, "mode").value_or("apply");
    if (mode != "apply" && mode != "write") return 400;
    if (node.leads()) return 200;
    const auto most = node.fresh() ? node.snapshot()->seen().max_lag_bytes : std::nullopt;
    const int status = near_enough(target, most, node, mode == "write");
    return status != 200 ? status : status_of(node.is_standby());
}

// Patroni compares each ?tag_KEY=VALUE with the tags of the node.
bool has_wanted_tags(std::string_view target, const LocalStatus& local_status) {
    constexpr std::string_view prefix = "tag_";
    const auto& seen = local_status.snapshot()->seen();
    const auto tags = seen.view.local ? tags_of(seen, *seen.view.local) : Tags{};
    const auto differs = [&](const std::string& name) {
        if (!name.starts_with(prefix)) return false;
        const auto key = name.substr(prefix.size());
        return !tags.contains(key) || parameter(target, name) != tags.at(key);
    };
    return !first(target, differs);
}

// --- documents

std::string_view state_of(const Observation& node) {
    switch (node.reach) {
        case Reach::accepting: return "running";
        case Reach::rejecting:
            if (node.sqlstate == "57P01") return "stopping";
            return node.sqlstate == "57P03" ? "starting" : "running";  // the latter: full, or the like
        case Reach::refused: return "stopped";
        default: return "unknown";
    }
}

// Positions as Patroni has them: bytes from the beginning of the log.
Json xlog_of(const Observation& node) {
    Json xlog = Json::object();
    const auto put = [&](const char* key, const std::optional<Lsn>& lsn) {
        if (lsn) xlog[key] = lsn->value;
    };
    if (node.role == Role::primary) {
        put("location", node.written);
        return xlog;
    }
    put("received_location", node.received);
    put("replayed_location", node.replayed);
    if (node.replay_paused) xlog["paused"] = *node.replay_paused;
    return xlog;
}

Json replication_of(const Observation& primary) {
    Json rows = Json::array();
    for (const auto& replica : primary.replicas.value_or(std::vector<Replica>{})) {
        Json& row = rows.emplace_back(Json{{"application_name", replica.application_name}});
        if (replica.client_addr) row["client_addr"] = *replica.client_addr;
        if (replica.state) row["state"] = *replica.state;
        if (replica.sync_state) row["sync_state"] = *replica.sync_state;
    }
    return rows;
}

// What this agent sees that may be told: nothing of an old turn.
const TurnSnapshot* told(const LocalStatus& local_status) {
    return local_status.fresh() ? &local_status.snapshot()->seen() : nullptr;
}

// The local node was probed through its socket, which is of no use to others.
Address public_address(const TurnSnapshot& seen, const Observation& node) {
    const auto* configured = seen.policy ? seen.policy->find(node.node) : nullptr;
    const bool is_known = seen.view.local == node.node && configured != nullptr && !configured->addresses.empty();
    return is_known ? configured->addresses.front() : Address{node.host, node.port};
}

Json member(const LocalStatus& local_status, const TurnSnapshot& seen, const output::StatusRow& row) {
    const auto& node = *seen.view.find(row.name);
    std::string_view role = row.sync == "sync" ? "sync_standby" : row.sync == "quorum" ? "quorum_standby" : "replica";
    if (row.role == Role::primary) role = !row.local || local_status.leads() ? "leader" : "replica";
    Json out{{"name", row.name.str()}, {"role", role}};
    out["state"] = row.role == Role::standby && row.summary.streaming ? "streaming" : state_of(node);
    const auto address = public_address(seen, node);
    out["host"] = address.host;
    out["port"] = address.port;
    if (node.timeline) out["timeline"] = node.timeline->value;
    if (role != "leader") out["lag"] = row.summary.lag_bytes ? Json(*row.summary.lag_bytes) : Json("unknown");
    if (node.restart_pending) out["pending_restart"] = true;
    if (const auto tags = tags_of(seen, row.name); !tags.empty()) out["tags"] = tags;
    return out;
}

std::string print(const Json& document) {
    return output::print(document, output::Layout::line) + '\n';
}

}  // namespace

std::optional<std::string> parameter(std::string_view target, std::string_view name) {
    return first(target, [name](const std::string& found) { return found == name; });
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) {
    double number = 0;
    const auto [end, problem] =
        std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
    if (problem != std::errc() || !(number >= 0)) return std::nullopt;
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    while (text.starts_with(' ')) text.remove_prefix(1);
    const auto power = power_of(text);
    if (!power) return std::nullopt;
    const double bytes = std::floor(std::ldexp(number, 10 * *power));
    if (!(bytes < std::ldexp(1.0, 64))) return std::nullopt;
    return static_cast<std::uint64_t>(bytes);
}

int health_status(std::string_view path, std::string_view target, const LocalStatus& local_status) {
    int status = 0;
    const auto* const check = std::ranges::find(role_checks, path, &RoleCheck::path);
    if (check != role_checks.end()) {
        status = status_of(check->primary && local_status.leads());
        if (check->standby.empty()) return status;
        if (status != 200) status = standby(check->standby, target, local_status);
    } else if (path == "/health") {
        status = status_of(local_status.local() != nullptr);
    } else if (path == "/liveness") {
        status = status_of(local_status.fresh());
    } else if (path == "/readiness") {
        status = readiness(target, local_status);
    }
    return status == 200 ? status_of(has_wanted_tags(target, local_status)) : status;
}

std::string patroni_json(const LocalStatus& local_status) {
    Json out{{"state", "unknown"}, {"role", "uninitialized"}};
    const auto* seen = told(local_status);
    const auto* looked = seen != nullptr && seen->view.local ? seen->view.find(*seen->view.local) : nullptr;
    if (looked != nullptr) out["state"] = state_of(*looked);
    if (const auto* node = local_status.local()) {
        out["role"] = node->role == Role::primary ? "primary" : "replica";
        if (node->started_at) out["postmaster_start_time"] = format_time(*node->started_at);
        if (node->restart_pending) out["pending_restart"] = true;
        if (const auto tags = tags_of(*seen, node->node); !tags.empty()) out["tags"] = tags;
        if (node->server_version) out["server_version"] = *node->server_version;
        out["xlog"] = xlog_of(*node);
        if (node->timeline) out["timeline"] = node->timeline->value;
        if (local_status.is_standby() && local_status.streams()) out["replication_state"] = "streaming";
        if (node->role == Role::primary) out["replication"] = replication_of(*node);
        if (node->system_identifier) out["database_system_identifier"] = std::to_string(*node->system_identifier);
    }
    if (local_status.paused()) out["pause"] = true;
    Json about{{"version", patroni_api_version}, {"pgcm_version", release_version()}};
    if (local_status.snapshot() != nullptr) {
        const auto& view = local_status.snapshot()->seen().view;
        about["scope"] = view.cluster;
        if (view.local) about["name"] = view.local->str();
    }
    out["patroni"] = std::move(about);
    return print(out);
}

std::string cluster_json(const LocalStatus& local_status) {
    Json members = Json::array();
    if (const auto* seen = told(local_status))
        for (const auto& row : local_status.snapshot()->rows()) members.push_back(member(local_status, *seen, row));
    Json out{{"members", std::move(members)}};
    if (local_status.paused()) out["pause"] = true;
    if (local_status.snapshot() != nullptr) out["scope"] = local_status.snapshot()->seen().view.cluster;
    return print(out);
}

std::string config_json(const LocalStatus& local_status) {
    Json out = Json::object();
    const auto* seen = told(local_status);
    if (seen == nullptr || !seen->policy) return print(out);

    const auto& policy = *seen->policy;
    const auto seconds = [](milliseconds span) { return std::chrono::ceil<std::chrono::seconds>(span).count(); };
    out["ttl"] = seconds(policy.lease_ttl);
    out["loop_wait"] = seconds(policy.scan_period);
    out["retry_timeout"] = seconds(policy.probe_timeout);
    if (policy.max_lag_bytes) out["maximum_lag_on_failover"] = *policy.max_lag_bytes;
    const bool is_synchronous =
        policy.sync_mode != SyncMode::off && std::ranges::count(policy.nodes, true, &NodePolicy::synchronous) > 1;
    out["synchronous_mode"] = is_synchronous;
    out["synchronous_mode_strict"] = policy.sync_strict && !policy.sync_adaptive;
    if (is_synchronous) out["synchronous_node_count"] = policy.synchronous_standbys();
    out["postgresql"] = {{"use_slots", !policy.slot.empty()}};
    if (local_status.paused()) out["pause"] = true;
    return print(out);
}

std::string history_json(const LocalStatus& local_status) {
    Json lines = Json::array();
    if (const auto* seen = told(local_status)) {
        const auto serving = output::primaries_of(seen->view);
        if (serving.size() == 1 && serving.front()->history)
            for (const auto& past : *serving.front()->history)
                lines.push_back({past.timeline.value, past.end.value, "no recovery target specified"});
    }
    return print(lines);
}

}  // namespace pgcm::http
