#include "node/move_check.hpp"

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <set>

#include "model/view.hpp"
#include "postgres/session.hpp"
#include "server/server_connection.hpp"

namespace pgcm::node {
namespace {

using postgres::Conninfo;

constexpr milliseconds min_identify_timeout = 2s;

// A server has no name of its own. It is the node whose agent connects from the same host.
constexpr std::string_view identity_sql = R"(
SELECT system_identifier, date_part('epoch', pg_postmaster_start_time()),
       (SELECT min(application_name) FROM pg_stat_activity
         WHERE usename = current_user AND starts_with(application_name, 'pgcm-agent/')
           AND (client_port = -1 OR client_addr = inet_server_addr()
                OR client_addr IN ('127.0.0.1', '::1') AND NOT inet_server_addr() << '127.0.0.0/8')
        HAVING count(DISTINCT application_name) = 1)
  FROM pg_control_system())";

struct ServerIdentity {
    std::string system, started;
    std::optional<std::string> agent_session;

    bool is(const ServerIdentity& other) const { return system == other.system && started == other.started; }
};

class MoveChecker {
  public:
    MoveChecker(config::Config config, config::Moves moves) : config_(std::move(config)), moves_(std::move(moves)) {
        for (const auto& move : moves_)
            for (auto& node : config_.nodes)
                if (move.is_verified && node.name == move.node) node.conninfo = move.to;
    }

    boost::asio::awaitable<std::vector<MoveCheck>> run() {
        auto local_conninfo = config_.reach(*config_.find(*config_.local));
        const auto local = co_await identify(std::move(local_conninfo));
        for (const auto& move : moves_) {
            if (!move.is_pending()) continue;
            checks_.push_back({move, MoveVerdict::unproven, local ? "" : "the local server: " + local.error().what});
            if (local) co_await check_server(checks_.back(), *local);
        }
        if (!std::ranges::contains(checks_, MoveVerdict::verified, &MoveCheck::verdict)) co_return checks_;

        // A node whose move is held back keeps its old address, which can hold back a further move.
        std::set<NodeName> compared;
        for (auto voter = next_unmoved(compared); voter; voter = next_unmoved(compared)) {
            compared.insert(voter->name);
            co_await hold_back_duplicates_of(*voter);
        }
        co_return checks_;
    }

  private:
    struct Member {
        NodeName name;
        Conninfo conninfo;
    };

    boost::asio::awaitable<Result<ServerIdentity>> identify(Conninfo conninfo) {
        const auto timeout = std::max(config_.policy.probe_timeout, min_identify_timeout);
        conninfo.set_default("dbname", config_.dbname).set("application_name", "pgcm");
        postgres::Session session(co_await boost::asio::this_coro::executor, resolver_);
        const auto opened = co_await server::log_in(session, std::move(conninfo), timeout);
        if (!opened) co_return fail(postgres::to_error(opened.error(), "could not log in"));

        std::string sql{identity_sql};
        const auto tables = co_await session.query(std::move(sql), timeout);
        if (!tables) co_return fail(postgres::to_error(tables.error(), "could not identify the server"));
        const auto& row = tables->back().rows.at(0);
        co_return ServerIdentity{row.at(0).value_or(""), row.at(1).value_or(""), row.at(2)};
    }

    boost::asio::awaitable<void> check_server(MoveCheck& check, ServerIdentity local) {
        const auto conclude = [&](MoveVerdict verdict, std::string why) {
            check.verdict = verdict;
            check.why = std::move(why);
        };
        const auto& node = check.move.node;
        const auto found = co_await identify(check.move.to);
        if (!found) co_return conclude(MoveVerdict::unproven, found.error().what);
        if (found->system != local.system) co_return conclude(MoveVerdict::wrong, "it leads to another cluster");

        const bool is_local = found->is(local);
        if (is_local != (node == config_.local))
            co_return conclude(MoveVerdict::wrong,
                               is_local ? "it leads to the local server" : "it does not lead to the local server");
        if (!is_local && !found->agent_session)
            co_return conclude(MoveVerdict::unproven, "no agent runs beside that server to identify it");
        if (!is_local && found->agent_session != agent_session(node))
            co_return conclude(MoveVerdict::wrong, "it leads to the server of another node");

        servers_.emplace(node, *found);
        conclude(MoveVerdict::verified, "");
    }

    std::optional<Member> next_unmoved(const std::set<NodeName>& compared) const {
        const auto moves = [&](const NodeName& name) {
            return std::ranges::any_of(checks_, [&](const MoveCheck& check) {
                return check.move.node == name && check.verdict == MoveVerdict::verified;
            });
        };
        for (const auto& node : config_.nodes)
            if (!compared.contains(node.name) && !moves(node.name)) return Member{node.name, node.conninfo};
        for (const auto& witness : config_.witnesses)
            if (!compared.contains(witness.name)) return Member{witness.name, witness.conninfo};
        return std::nullopt;
    }

    boost::asio::awaitable<void> hold_back_duplicates_of(Member member) {
        const auto found = co_await identify(member.conninfo);
        for (auto& check : checks_) {
            if (check.verdict != MoveVerdict::verified) continue;
            const bool is_same_address = member.conninfo.addresses() == check.move.to.addresses();
            if (!is_same_address && !(found && found->is(servers_.at(check.move.node)))) continue;

            check.verdict = MoveVerdict::held_back;
            check.why = "the present address of " + member.name.str() + " leads to the same server";
        }
    }

    config::Config config_;  // with the moves that were verified earlier
    config::Moves moves_;
    postgres::Resolver resolver_;
    std::vector<MoveCheck> checks_;
    std::map<NodeName, ServerIdentity> servers_;  // at the new addresses
};

}  // namespace

boost::asio::awaitable<std::vector<MoveCheck>> check_moves(config::Config stored, config::Moves moves) {
    MoveChecker checker{std::move(stored), std::move(moves)};
    co_return co_await checker.run();
}

}  // namespace pgcm::node
