// The stored form of a membership: its TOML, and one comment line of JSON for each other field, which earlier
// releases skip.
#include <nlohmann/json.hpp>

#include "config/etcd.hpp"
#include "config/members.hpp"
#include "model/json_reader.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view transition_prefix = "\n# transition: ", proposal_prefix = "\n# proposed witness: ";
constexpr std::string_view poolers_prefix = "\n# poolers: ";
constexpr std::string_view etcd_proposal_prefix = "\n# proposed etcd: ", etcd_votes_prefix = "\n# etcd votes: ";

// Removes the line with that prefix, and parses its rest.
template <class Field, class Read>
void extract_field(std::string& text, std::string_view prefix, Field& field, Read read) try {
    const auto at = text.find(prefix);
    if (at == std::string::npos) return;

    const auto line = text.substr(at, text.find('\n', at + 1) - at);
    text.erase(at, line.size());
    field = read(read_json(line.substr(prefix.size())));
} catch (const std::exception&) {
    return;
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

nlohmann::json transition_json(const Transition& transition) {
    const auto list = [](const std::vector<NodeName>& names) {
        auto texts = nlohmann::json::array();
        for (const auto& name : names) texts.push_back(name.str());
        return texts;
    };
    nlohmann::json json{{"primary", transition.primary.str()},
                        {"on_primary", sync_rules_json(transition.on_primary)},
                        {"on_standbys", sync_rules_json(transition.on_standbys)},
                        {"standby_ttl_ms", transition.standby_ttl.count()},
                        {"asynchronous", list(transition.asynchronous)}};
    if (!transition.unpromotable.empty()) json["unpromotable"] = list(transition.unpromotable);
    return json;
}

Transition read_transition(const nlohmann::json& value) {
    Transition transition{read_member_name(value.at("primary")), read_sync_rules(value.at("on_primary")),
                          read_sync_rules(value.at("on_standbys")),
                          milliseconds{value.at("standby_ttl_ms").get<std::int64_t>()}};
    for (const auto& name : value.at("asynchronous")) transition.asynchronous.push_back(read_member_name(name));
    for (const auto& name : value.value("unpromotable", nlohmann::json::array()))
        transition.unpromotable.push_back(read_member_name(name));
    return transition;
}

// Of a witness or a pooler.
template <class Server>
nlohmann::json server_json(const Server& server) {
    nlohmann::json json{{"name", server.name.str()}, {"conninfo", server.conninfo.str()}};
    if (!server.site.empty()) json["site"] = server.site;
    return json;
}

template <class Server>
Server read_server(const nlohmann::json& value) {
    return {.name = read_member_name(value.at("name")),
            .conninfo = Conninfo::parse(value.at("conninfo").get<std::string>()).value(),
            .site = value.value("site", "")};
}

std::vector<Pooler> read_poolers(const nlohmann::json& values) {
    std::vector<Pooler> poolers;
    for (const auto& value : values) poolers.emplace_back(read_server<Pooler>(value)).of_cluster = true;
    return poolers;
}

std::vector<std::string> read_etcd_urls(const nlohmann::json& values) {
    const std::vector<std::string> urls = values;
    const auto is_valid = [](const std::string& url) { return parse_etcd_endpoint(url).has_value(); };
    return std::ranges::all_of(urls, is_valid) ? urls : std::vector<std::string>{};
}

int read_etcd_votes(const nlohmann::json& value) {
    constexpr int most = 512;  // the limits of nodes and witnesses together
    return value.is_number_integer() ? std::clamp(value.get<int>(), 1, most) : 1;
}

}  // namespace

std::string Membership::text() const {
    auto text = toml;
    const auto append = [&](std::string_view prefix, const nlohmann::json& value) {
        if (text.ends_with('\n')) text.pop_back();
        text += std::string{prefix} + json_text(value) + "\n";
    };
    nlohmann::json pooler_list;
    for (const auto& pooler : poolers) pooler_list.push_back(server_json(pooler));

    if (etcd_votes > 1) append(etcd_votes_prefix, etcd_votes);
    if (!poolers.empty()) append(poolers_prefix, pooler_list);
    if (transition) append(transition_prefix, transition_json(*transition));
    if (proposed_witness) append(proposal_prefix, server_json(*proposed_witness));
    if (!proposed_etcd.empty()) append(etcd_proposal_prefix, proposed_etcd);
    return text;
}

Membership Membership::from_text(Edition edition, std::string text) {
    Membership members{edition, std::move(text)};
    extract_field(members.toml, etcd_votes_prefix, members.etcd_votes, read_etcd_votes);
    extract_field(members.toml, poolers_prefix, members.poolers, read_poolers);
    extract_field(members.toml, transition_prefix, members.transition, read_transition);
    extract_field(members.toml, proposal_prefix, members.proposed_witness, read_server<Witness>);
    extract_field(members.toml, etcd_proposal_prefix, members.proposed_etcd, read_etcd_urls);
    return members;
}

}  // namespace pgcm::config
