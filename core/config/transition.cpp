#include "config/transition.hpp"

#include <nlohmann/json.hpp>

#include "config/etcd.hpp"
#include "model/json_reader.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view transition_prefix = "\n# transition: ", proposal_prefix = "\n# proposed witness: ";
constexpr std::string_view poolers_prefix = "\n# poolers: ";
constexpr std::string_view etcd_proposal_prefix = "\n# proposed etcd: ", etcd_votes_prefix = "\n# etcd votes: ";

// The rest of the line with that prefix.
std::optional<std::string> annotation(const Members& members, std::string_view prefix) {
    const auto at = members.toml.find(prefix);
    if (at == std::string::npos) return std::nullopt;
    const auto rest = members.toml.substr(at + prefix.size());
    return rest.substr(0, rest.find('\n'));
}

// A null value removes the line.
Members with_annotation(Members members, std::string_view prefix, const nlohmann::json& value) {
    auto& toml = members.toml;
    if (const auto old = annotation(members, prefix)) toml.erase(toml.find(prefix), prefix.size() + old->size());
    if (value.is_null()) return members;

    if (toml.ends_with('\n')) toml.pop_back();
    toml += std::string{prefix} + value.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace) + "\n";
    return members;
}

nlohmann::json sync_rules_json(const SyncRules& sync) {
    return {{"mode", name_of(sync.mode)},
            {"count", sync.count},
            {"strict", sync.strict},
            {"never_degrades", sync.never_degrades},
            {"adaptive", sync.adaptive}};
}

SyncRules read_sync_rules(const nlohmann::json& sync) {
    return {from_name<SyncMode>(sync.at("mode").get<std::string>()).value(), sync.at("count"), sync.at("strict"),
            sync.at("never_degrades"), sync.value("adaptive", false)};
}

NodeName read_member_name(const nlohmann::json& name) {
    return NodeName::make(name.get<std::string>()).value();
}

}  // namespace

std::optional<Transition> transition_of(const Members& members) try {
    const auto text = annotation(members, transition_prefix);
    if (!text) return std::nullopt;

    const auto value = read_json(*text);
    Transition transition{read_member_name(value.at("primary")), read_sync_rules(value.at("on_primary")),
                          read_sync_rules(value.at("on_standbys")),
                          milliseconds{value.at("standby_ttl_ms").get<std::int64_t>()}};
    for (const auto& name : value.at("asynchronous")) transition.asynchronous.push_back(read_member_name(name));
    return transition;
} catch (const std::exception&) {
    return std::nullopt;
}

Members with_transition(Members members, const Transition& transition) {
    auto asynchronous = nlohmann::json::array();
    for (const auto& name : transition.asynchronous) asynchronous.push_back(name.str());
    return with_annotation(std::move(members), transition_prefix,
                           {{"primary", transition.primary.str()},
                            {"on_primary", sync_rules_json(transition.on_primary)},
                            {"on_standbys", sync_rules_json(transition.on_standbys)},
                            {"standby_ttl_ms", transition.standby_ttl.count()},
                            {"asynchronous", asynchronous}});
}

Members without_transition(Members members) {
    return with_annotation(std::move(members), transition_prefix, nullptr);
}

void apply_transition(const Members& members, Policy& policy) {
    if (const auto transition = transition_of(members)) transition->apply_to(policy);
    // Validation has seen the keys, but not the annotation.
    if (policy.nodes.size() != 2 || policy.witnesses.empty()) policy.sync_adaptive = false;
}

std::optional<Witness> proposed_witness(const Members& members) try {
    const auto text = annotation(members, proposal_prefix);
    if (!text) return std::nullopt;

    const auto value = read_json(*text);
    return Witness{read_member_name(value.at("name")),
                   Conninfo::parse(value.at("conninfo").get<std::string>()).value()};
} catch (const std::exception&) {
    return std::nullopt;
}

Members with_proposed_witness(Members members, const std::optional<Witness>& witness) {
    nlohmann::json value;
    if (witness) value = {{"name", witness->name.str()}, {"conninfo", witness->conninfo.str()}};
    return with_annotation(std::move(members), proposal_prefix, value);
}

std::vector<std::string> proposed_etcd(const Members& members) try {
    std::vector<std::string> urls = read_json(annotation(members, etcd_proposal_prefix).value_or("[]"));
    const auto is_valid = [](const std::string& url) { return parse_etcd_endpoint(url).has_value(); };
    return std::ranges::all_of(urls, is_valid) ? urls : std::vector<std::string>{};
} catch (const std::exception&) {
    return {};
}

Members with_proposed_etcd(Members members, const std::vector<std::string>& endpoints) {
    return with_annotation(std::move(members), etcd_proposal_prefix,
                           endpoints.empty() ? nlohmann::json{} : nlohmann::json(endpoints));
}

int etcd_votes_of(const Members& members) try {
    constexpr int most = 512;  // the limits of nodes and witnesses together
    return std::clamp(std::stoi(annotation(members, etcd_votes_prefix).value_or("1")), 1, most);
} catch (const std::exception&) {
    return 1;
}

Members with_etcd_votes(Members members, int votes) {
    return with_annotation(std::move(members), etcd_votes_prefix, votes > 1 ? nlohmann::json(votes) : nlohmann::json{});
}

std::vector<Pooler> poolers_of(const Members& members) try {
    std::vector<Pooler> poolers;
    for (const auto& value : read_json(annotation(members, poolers_prefix).value_or("[]")))
        poolers.push_back({read_member_name(value.at("name")),
                           Conninfo::parse(value.at("conninfo").get<std::string>()).value(), true});
    return poolers;
} catch (const std::exception&) {
    return {};
}

Members with_poolers(Members members, const std::vector<Pooler>& poolers) {
    nlohmann::json values;
    for (const auto& pooler : poolers)
        if (pooler.of_cluster) values.push_back({{"name", pooler.name.str()}, {"conninfo", pooler.conninfo.str()}});
    return with_annotation(std::move(members), poolers_prefix, values);
}

}  // namespace pgcm::config
