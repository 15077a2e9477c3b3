#include "config/moves.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <cctype>
#include <nlohmann/json.hpp>

#include "config/load.hpp"
#include "config/values.hpp"
#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "os/lock.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view moves_schema = "pgcm.addresses/1";

std::string moves_path(const std::string& state_dir) {
    return state_dir + "/addresses.json";
}

bool is_ip_literal(const std::string& host) {
    boost::system::error_code error;
    boost::asio::ip::make_address(host, error);
    return !error;
}

// The resolver would take "10.0.1" for 10.0.0.1.
bool is_plausible_host_name(const std::string& host) {
    const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_'; };
    return std::ranges::all_of(host, is_allowed) && host.find_first_not_of("0123456789.") != std::string::npos;
}

Result<Move> parse_move(const std::string& argument, const Config& stored) {
    const auto invalid = [&](const std::string& why, std::string hint) {
        return fail(ErrorCode::usage, "invalid argument " + toml_string(argument) + ": " + why, std::move(hint));
    };
    const auto equals = argument.rfind('=');
    const auto hosts = postgres::split(equals == std::string::npos ? "" : argument.substr(equals + 1), ',');
    const auto is_host = [](const std::string& host) { return is_ip_literal(host) || is_plausible_host_name(host); };
    if (hosts.empty() || !std::ranges::all_of(hosts, is_host))
        return invalid("expected NODE=HOST", "for example p1=10.0.1.1");

    const auto name = NodeName::make(argument.substr(0, equals));
    const auto* node = name ? stored.find(*name) : nullptr;
    if (node == nullptr) return invalid("the cluster has no such node", "`pgcm status` lists them");
    if (node->conninfo.addresses().size() != 1 || node->conninfo.addresses().front().host.empty())
        return invalid("its conninfo does not have exactly one host",
                       "change it with `pgcm alter NODE conninfo=VALUE`");

    // Beside hostaddr, host only names the server for TLS and the password file.
    const bool has_hostaddr = node->conninfo.get("hostaddr").has_value();
    if (has_hostaddr && !is_ip_literal(hosts.front()))
        return invalid("its conninfo has hostaddr", "specify an IP address");
    auto to = node->conninfo;
    to.set(has_hostaddr ? "hostaddr" : "host", hosts.front());
    return Move{*name, node->conninfo, std::move(to), hosts, {}};
}

bool has_lapsed(const Move& move, const Config& stored) {
    const auto* node = stored.find(move.node);
    return node == nullptr || node->conninfo != move.from;
}

std::string moves_document(const Moves& moves) {
    auto list = nlohmann::ordered_json::array();
    for (const auto& move : moves)
        list.push_back({{"node", move.node.str()},
                        {"from", move.from.str()},
                        {"to", move.to.str()},
                        {"admitted", move.admitted},
                        {"expires_ms", std::chrono::floor<milliseconds>(move.expires).time_since_epoch().count()},
                        {"verified", move.is_verified}});
    const nlohmann::ordered_json document{{"schema", moves_schema}, {"moves", std::move(list)}};
    return document.dump(2, ' ', true, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace

Result<Moves> parse_moves(const std::vector<std::string>& arguments, const Config& stored, WallTime expires) {
    Moves moves;
    for (const auto& argument : arguments) {
        auto move = parse_move(argument, stored);
        if (!move) return fail(move.error());

        for (const auto& other : moves) {
            if (other.node == move->node) return fail(ErrorCode::usage, other.node.str() + " is named twice");
            if (other.admitted.front() == move->admitted.front() && other.to.addresses() == move->to.addresses())
                return fail(ErrorCode::usage,
                            fmt::format("{} and {} would have the same address", other.node.str(), move->node.str()));
        }
        move->expires = expires;
        moves.push_back(std::move(*move));
    }
    return moves;
}

Moves current_moves(Moves moves, const Config& stored, WallTime now) {
    std::erase_if(moves, [&](const Move& move) {
        return has_lapsed(move, stored) || (!move.is_verified && now >= move.expires);
    });
    return moves;
}

Membership with_verified_moves(Membership members, const Config& stored, const Moves& moves) {
    for (const auto& move : moves)
        if (move.is_verified && !has_lapsed(move, stored))
            members = altered(members, move.node, {"conninfo=" + move.to.str()}).value_or(members);
    return members;
}

Moves read_moves(const std::string& state_dir) try {
    const auto text = pgcm::read_file(moves_path(state_dir));
    if (!text || !*text) return {};
    const auto document = read_json(**text);
    if (document.at("schema") != moves_schema) return {};

    Moves moves;
    for (const auto& entry : document.at("moves")) {
        const auto node = NodeName::make(entry.at("node").get<std::string>());
        const auto from = Conninfo::parse(entry.at("from").get<std::string>());
        const auto to = Conninfo::parse(entry.at("to").get<std::string>());
        if (!node || !from || !to) return {};
        moves.push_back({*node, *from, *to, entry.at("admitted").get<std::vector<std::string>>(),
                         WallTime{milliseconds{entry.at("expires_ms").get<std::int64_t>()}},
                         entry.at("verified").get<bool>()});
    }
    return moves;
} catch (const nlohmann::json::exception&) {
    return {};
}

Result<void> update_moves(const std::string& state_dir, const std::function<void(Moves&)>& change) {
    const auto lock = FileLock::take(state_dir + "/addresses.lock", "alter --addresses");
    if (!lock) return fail(lock.error());

    auto moves = read_moves(state_dir);
    change(moves);
    if (moves.empty()) return remove_file(moves_path(state_dir));
    return write_file(moves_path(state_dir), moves_document(moves), std::nullopt, 0640);
}

Result<StoredMembership> load_stored_membership(const Config& host) {
    auto members = kept_members(host.state_dir, host.cluster);
    if (!members)
        return fail(ErrorCode::usage, "this host stores no membership, so the addresses in " + host.path + " apply",
                    "correct that file and pg_hba.conf on each host, and restart the agents");

    const auto file = read_file(host.path);
    if (!file) return fail(file.error());
    auto config = parse(file->text, host.path, host_identity(), file->others_may_read, members);
    if (!config) return fail(config.error());
    return StoredMembership{std::move(*members), std::move(*config)};
}

}  // namespace pgcm::config
