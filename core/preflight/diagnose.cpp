#include "preflight/diagnose.hpp"

#include <charconv>

#include "preflight/preflight_context.hpp"

namespace pgcm::preflight {
namespace {

bool has(const std::vector<RejoinMethod>& methods, RejoinMethod method) {
    return std::find(methods.begin(), methods.end(), method) != methods.end();
}

bool is_local(const std::string& host) {
    return host.empty() || host.front() == '/' || host.front() == '@' || host == "localhost" || host == "::1" ||
           host.starts_with("127.");
}

// listen_addresses names nothing that another host could reach.
bool is_for_this_host_only(const std::string& addresses) {
    for (std::size_t at = 0; at < addresses.size();) {
        const auto end = std::min(addresses.find(',', at), addresses.size());
        auto word = addresses.substr(at, end - at);
        std::erase(word, ' ');
        if (!is_local(word)) return false;
        at = end + 1;
    }
    return true;
}

void check_silence(PreflightContext& context) {
    for (const auto* voters : {&context.view.nodes, &context.view.witnesses})
        for (const auto& voter : *voters)
            if (voter.reach != Reach::accepting)
                context.raise(unreachable, critical, voter.node, failover::facts_of_silence(voter));
}

void check_identity(PreflightContext& context, const Observation& node, const std::optional<std::uint64_t>& system) {
    if (other_system(node, system))
        context.raise(
            system_differs, critical, node.node,
            {{"system_identifier", std::to_string(*node.system_identifier)}, {"expected", std::to_string(*system)}});
    const auto* model = context.primary != nullptr ? context.primary : &context.view.nodes.front();
    constexpr int major = 10000;
    if (node.server_version && model->server_version && *node.server_version / major != *model->server_version / major)
        context.raise(version_differs, critical, node.node,
                      {{"version", std::int64_t{*node.server_version / major}},
                       {"expected", std::int64_t{*model->server_version / major}}});
}

void check_version(PreflightContext& context, const Observation& node) {
    constexpr int oldest_known = 12, newest_known = 19;
    if (!node.server_version) return;

    const int major = *node.server_version / 10000;
    if (major < oldest_known || major > newest_known)
        context.raise(version_unknown, warning, node.node, {{"version", std::int64_t{major}}});
}

void check_clock(PreflightContext& context, const Observation& voter) {
    if (!voter.clock_skew || std::chrono::abs(*voter.clock_skew) < context.limits.clock_skew) return;
    context.raise(clock_skew, warning, voter.node, {{"skew_ms", std::int64_t{voter.clock_skew->count()}}});
}

// Advisory locks belong to one database (FACTS.md 26).
void check_databases(PreflightContext& context) {
    const ServerAudit* first = nullptr;
    for (const auto& server : context.checkup.servers) {
        if (server.database.empty()) continue;
        if (first == nullptr) first = &server;
        if (server.database == first->database) continue;
        const bool votes = context.policy.quorum == Quorum::majority;
        context.raise(database_differs, votes ? critical : warning, server.node,
                      {{"database", server.database}, {"expected", first->database}, {"there", first->node.str()}});
    }
}

void check_addresses(PreflightContext& context, const ServerAudit& server) {
    const auto* listens = server.setting("listen_addresses");
    const auto* node = context.policy.find(server.node);
    if (listens == nullptr || node == nullptr || !is_for_this_host_only(*listens)) return;
    for (const auto& address : node->addresses)
        if (!is_local(address.host))
            return context.raise(listens_locally, critical, server.node,
                                 {{"value", *listens}, {"address", address.host}});
}

}  // namespace

bool PreflightContext::rewinds() const {
    return has(server.methods, RejoinMethod::rewind) && server.commands.rewind.empty();
}

bool PreflightContext::clones() const {
    return has(server.methods, RejoinMethod::basebackup) && server.commands.basebackup.empty();
}

Severity PreflightContext::barred(RejoinMethod method) const {
    const auto other = method == RejoinMethod::rewind ? RejoinMethod::basebackup : RejoinMethod::rewind;
    return has(server.methods, other) ? warning : critical;
}

std::optional<std::int64_t> number(const ServerAudit& server, const std::string& setting) {
    const auto* text = server.setting(setting);
    if (text == nullptr) return std::nullopt;
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), value);
    if (error != std::errc{} || end != text->data() + text->size()) return std::nullopt;
    return value;
}

bool is(const ServerAudit& server, const std::string& setting, std::string_view value) {
    const auto* text = server.setting(setting);
    return text != nullptr && *text == value;
}

void check_answers(PreflightContext& context) {
    check_silence(context);
    const auto system = cluster_system(context.view);
    for (const auto& node : context.view.nodes) {
        if (node.reach != Reach::accepting) continue;
        check_identity(context, node, system);
        check_version(context, node);
        check_clock(context, node);
    }
    for (const auto& witness : context.view.witnesses)
        if (witness.reach == Reach::accepting) check_clock(context, witness);
    check_databases(context);
    if (context.checkup.host && !context.checkup.host->trouble.empty())
        context.raise(examination_failed, warning, context.view.local, {{"message", context.checkup.host->trouble}});
    for (const auto& server : context.checkup.servers) {
        if (!server.trouble.empty())
            context.raise(examination_failed, warning, server.node, {{"message", server.trouble}});
        check_addresses(context, server);
    }
}

CheckResults diagnose(const View& view, const Checkup& checkup, const Policy& policy, const ServerSettings& server,
                      const failover::Thresholds& thresholds) {
    PreflightContext context{view, checkup, policy, server, thresholds, nullptr, nullptr, {}};
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() == 1) context.primary = serving.front();
    for (const auto& one : checkup.servers) {
        if (one.witness || !one.grants) continue;
        if (context.reference == nullptr || context.serves(one.node)) context.reference = &one;
    }
    check_answers(context);
    check_replication(context);
    check_slots(context);
    check_rejoin(context);
    check_role(context);
    check_settings(context);
    check_promises(context);
    std::stable_sort(context.found.begin(), context.found.end(),
                     [](const CheckResult& a, const CheckResult& b) { return a.severity > b.severity; });
    return std::move(context.found);
}

}  // namespace pgcm::preflight
