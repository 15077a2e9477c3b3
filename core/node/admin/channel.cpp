#include "node/admin/channel.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <sstream>

#include "server/local_server.hpp"
#include "server/server_connection.hpp"

namespace pgcm::node {

std::string request_purpose(const NodeName& node, const std::string& previous) {
    return fmt::format("admin request {} {}", previous, node.str());
}

std::string reply_purpose(const std::string& request) {
    return "admin reply " + request;
}

std::string oldest_session_sql(std::string_view name) {
    return fmt::format(
        "SELECT pid, query FROM pg_stat_get_activity(NULL) WHERE application_name = '{}'"
        " AND usesysid = quote_ident(current_user)::regrole ORDER BY backend_start LIMIT 1",
        name);
}

asio::awaitable<Result<void>> AdminChannel::open(postgres::Conninfo conninfo, std::string_view name) {
    constexpr std::size_t frame_overhead = 50;  // track_activity_query_size is at least 100
    peer_name_ = name == admin_client_session ? admin_agent_session : admin_client_session;
    peer_pid_ = outgoing_ = incoming_ = "";
    acknowledged_ = received_ = 0;

    conninfo.set("application_name", name);
    const auto opened = co_await server::log_in(session_, std::move(conninfo), timeout_);
    if (!opened) co_return fail(postgres::to_error(opened.error(), "could not log in"));

    const auto sql = fmt::format(
        "SELECT pid, (SELECT setting FROM pg_settings WHERE name = 'track_activity_query_size') FROM ({}) s"
        " WHERE pid = pg_backend_pid()",
        oldest_session_sql(name));
    // The backend of a session that was just closed may still be listed.
    for (int attempts = 10; attempts > 0; --attempts) {
        const auto own = co_await session_.query(sql, timeout_);
        if (!own) {
            close();
            co_return fail(postgres::to_error(own.error(), "could not read pg_stat_activity"));
        }
        if (const auto pid = own->back().single()) {
            pid_ = *pid;
            const auto size = own->back().rows.at(0).at(1).value_or("");
            piece_size_ = std::strtoul(size.c_str(), nullptr, 10) - frame_overhead;
            co_return Result<void>{};
        }
        co_await server::pause_for(200ms);
    }
    close();
    co_return fail(ErrorCode::busy, "another pgcm settings, hba or upgrade is in progress",
                   "retry when it has finished");
}

std::optional<std::string> AdminChannel::receive() {
    const auto end = incoming_.find('.');
    if (end == std::string::npos) return std::nullopt;
    auto message = incoming_.substr(0, end);
    incoming_.erase(0, end + 1);
    return message;
}

asio::awaitable<Result<void>> AdminChannel::exchange() {
    constexpr std::size_t longest_message = 1U << 20U;
    auto sql = fmt::format("/* @{} {} {} :{} */ {}", peer_pid_, received_, acknowledged_,
                           outgoing_.substr(0, piece_size_), oldest_session_sql(peer_name_));
    const auto tables = co_await session_.query(std::move(sql), timeout_);
    if (!tables) {
        close();
        co_return fail(postgres::to_error(tables.error(), "the connection was lost"));
    }

    const auto& peer = tables->back();
    if ((has_peer() && peer.single() != peer_pid_) || incoming_.size() > longest_message) {
        close();
        co_return fail("its session has ended");
    }
    if (peer.rows.empty()) co_return Result<void>{};

    // The agent chooses its client. A client waits until it is addressed: the agent may still serve its predecessor.
    const auto statement = peer.rows.at(0).at(1).value_or("");
    const auto address = fmt::format("/* @{} ", pid_);
    const bool is_for_us = statement.starts_with(address);
    if (is_for_us || peer_name_ == admin_client_session) peer_pid_ = peer.single().value_or("");
    if (is_for_us) read_frame(statement.substr(address.size()));
    co_return Result<void>{};
}

// A frame has the number of bytes that its sender has received, the offset of its piece, and that piece.
void AdminChannel::read_frame(const std::string& frame) {
    std::size_t acknowledged = 0, offset = 0;
    std::string piece, end;
    std::istringstream{frame} >> acknowledged >> offset >> piece >> end;
    if (end != "*/") return;
    piece.erase(0, 1);

    if (acknowledged > acknowledged_) {
        outgoing_.erase(0, acknowledged - acknowledged_);
        acknowledged_ = acknowledged;
    }
    if (offset <= received_ && received_ < offset + piece.size()) {
        incoming_ += piece.substr(received_ - offset);
        received_ = offset + piece.size();
    }
}

}  // namespace pgcm::node
