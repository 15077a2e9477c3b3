#include "config/members.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/replace.hpp>
#include <nlohmann/json.hpp>

#include "config/cluster_keys.hpp"
#include "config/etcd.hpp"
#include "config/key_hints.hpp"
#include "config/nearest.hpp"
#include "config/subcommands.hpp"
#include "config/values.hpp"
#include "model/json_reader.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view schema = "pgcm.members/1";

bool has_password(const std::optional<Conninfo>& conninfo) {
    return conninfo && (conninfo->get("password") || conninfo->get("sslpassword"));
}

// A boolean or an integer.
bool is_toml_literal(std::string_view value) {
    const auto digits = value.substr(value.starts_with('-') ? 1 : 0);
    return value == "true" || value == "false" ||
           (!digits.empty() && digits.find_first_not_of("0123456789") == std::string_view::npos);
}

// The sections of that text which tell the members, without its comments.
std::string sections_of_members(std::string_view toml) {
    std::string members;
    bool wanted = false;
    for (const auto& line : postgres::split(toml, '\n')) {
        if (line.starts_with('[')) wanted = line == "[[node]]" || line == "[[witness]]";
        if (wanted && !line.empty() && !line.starts_with('#')) members += line + "\n";
    }
    return members;
}

}  // namespace

bool Membership::has(const NodeName& node) const {
    return toml.contains("\nname = " + toml_readable(node.str()) + "\n");
}

std::string setting_text(const Membership& members) {
    return to_string(members.edition) + " " + members.text();
}

std::optional<Membership> read_setting(std::string_view text) {
    const auto blank = text.find(' ');
    const auto edition = parse_edition(text.substr(0, blank));
    if (!edition || blank == std::string_view::npos) return std::nullopt;
    return Membership::from_text(*edition, std::string{text.substr(blank + 1)});
}

Result<Membership> members_of(const Config& config, Edition edition) {
    const auto refuse = [](const NodeName& name) {
        return fail(ErrorCode::usage, "the connection string of " + name.str() + " has a password",
                    "put it into a passfile: the list of members can be read by all users of the database");
    };
    for (const auto& node : config.nodes)
        if (has_password(node.conninfo) || has_password(node.local_conninfo)) return refuse(node.name);
    for (const auto& witness : config.witnesses)
        if (has_password(witness.conninfo)) return refuse(witness.name);
    for (const auto& pooler : config.poolers)
        if (pooler.of_cluster && has_password(pooler.conninfo)) return refuse(pooler.name);

    const auto& etcd = config.lease.etcd;
    auto keys = config.cluster_keys;
    keys.erase(etcd_key);
    if (!etcd.endpoints.empty()) keys[etcd_key] = toml_string(fmt::format("{}", fmt::join(etcd.endpoints, ",")));

    auto members = with_cluster_keys({edition, sections_of_members(show(config))}, keys);
    members.etcd_votes = std::max(etcd.votes, 1);
    std::ranges::copy_if(config.poolers, std::back_inserter(members.poolers), &Pooler::of_cluster);
    return members;
}

Membership without_defaults(Membership members) {
    Config one_node;
    one_node.nodes.resize(1);
    for (const auto& line : postgres::split(sections_of_members(show(one_node)), '\n'))
        if (line.contains(" = ") && !line.starts_with("name"))
            boost::replace_all(members.toml, "\n" + line + "\n", "\n");
    return members;
}

Result<Membership> altered(Membership members, const NodeName& node, const std::vector<std::string>& keys) {
    const auto name_line = "\nname = " + toml_readable(node.str()) + "\n";
    const bool is_witness = members.toml.contains("[[witness]]" + name_line);
    const std::string header = is_witness ? "[[witness]]" : "[[node]]";
    const auto begin = members.toml.find(header + name_line);
    if (begin == std::string::npos)
        return fail(ErrorCode::usage, node.str() + " is not a node of the cluster", "`pgcm status` lists them");
    const auto end = std::min(members.toml.find("\n[[", begin), members.toml.size() - 1) + 1;
    auto section = members.toml.substr(begin, end - begin);
    auto known = std::ranges::find(known_sections(), header, &SectionKeys::header)->keys;
    if (is_witness) std::erase(known, "conninfo");  // another server would be another voter
    for (const auto& text : keys) {
        const auto key = text.substr(0, text.find('='));
        const auto value = text.substr(std::min(key.size() + 1, text.size()));
        const bool is_known = std::ranges::contains(known, key);
        if (is_witness && !is_known)
            return fail(ErrorCode::usage, node.str() + " is a witness, of which only site and passive can be altered",
                        "use `pgcm witness remove` and `pgcm witness add`");
        if (key == text || key == "name" || !is_known) {
            const auto elsewhere = is_known ? std::nullopt : how_to_set(key, value);
            return fail(ErrorCode::usage,
                        "invalid argument " + toml_string(text) + ": expected KEY=VALUE with a key of " + header,
                        elsewhere.value_or("for example priority=200; pgcm.toml(5) lists the keys"));
        }
        const auto prefix = "\n" + key + " = ";
        const auto old = section.find(prefix);
        // The present value shows the type of the key; only strings and this flag can be absent.
        const bool is_string =
            old == std::string::npos ? key != "passive" : section.find_first_of("\"'", old) == old + prefix.size();
        const auto line = key + " = " + (!is_string && is_toml_literal(value) ? value : toml_readable(value)) + "\n";
        if (old == std::string::npos)
            section += line;
        else
            section.replace(old + 1, section.find('\n', old + 1) - old, line);
    }
    members.toml.replace(begin, end - begin, section);
    return members;
}

std::string members_path(const std::string& state_dir) {
    return state_dir + "/members.json";
}

std::string members_document(const Membership& members, const std::string& cluster) {
    return nlohmann::ordered_json{{"schema", schema},
                                  {"cluster", cluster},
                                  {"edition", to_string(members.edition)},
                                  {"toml", members.text()}}
               .dump(2, ' ', true, nlohmann::json::error_handler_t::replace) +
           "\n";
}

std::optional<Membership> kept_members(const std::string& state_dir, const std::string& cluster) try {
    const auto text = pgcm::read_file(members_path(state_dir));
    if (!text || !*text) return std::nullopt;
    const auto document = read_json(**text);
    if (document.at("schema") != schema || document.at("cluster") != cluster) return std::nullopt;
    const auto edition = parse_edition(document.at("edition").get<std::string>());
    return edition ? std::optional(Membership::from_text(*edition, document.at("toml"))) : std::nullopt;
} catch (const nlohmann::json::exception&) {
    return std::nullopt;
}

}  // namespace pgcm::config
