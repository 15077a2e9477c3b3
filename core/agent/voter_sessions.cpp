#include "agent/voter_sessions.hpp"

#include <algorithm>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "agent/etcd_voter.hpp"

namespace pgcm::agent {
namespace {

using asio::ip::tcp;

void tell_of(const std::exception_ptr& bug) {
    if (bug) std::rethrow_exception(bug);
}

}  // namespace

VoterSessions::VoterSessions(asio::any_io_executor executor, const config::Config& config, postgres::Resolver& resolver,
                             const Clock& clock, bool looks_only, Replied replied)
    : executor_(std::move(executor)),
      config_(config),
      resolver_(resolver),
      clock_(clock),
      replied_(std::move(replied)) {
    std::vector<NodeName> nodes;
    nodes.reserve(config_.nodes.size());
    for (const auto& node : config_.nodes) nodes.push_back(node.name);
    VoterTerms terms{*config_.local,           nodes,     config_.cluster, false, failover::idle_limit(config_.policy),
                     config_.policy.lease_ttl, looks_only};
    for (const auto& name : config_.policy.voter_names()) {
        const auto* node = config_.find(name);
        const auto witness = std::ranges::find(config_.witnesses, name, &config::Witness::name);
        terms.only_in_recovery = node != nullptr && name != *config_.local;

        std::unique_ptr<VoterLink> link;
        if (node != nullptr)
            link = std::make_unique<Voter>(executor_, resolver_, clock_, config_.reach(*node), terms);
        else if (witness != config_.witnesses.end())
            link = std::make_unique<Voter>(executor_, resolver_, clock_, config_.reach(*witness), terms);
        else
            link = std::make_unique<EtcdVoter>(resolver_, clock_, config_.lease.etcd, name, terms);
        connections_.push_back(std::unique_ptr<Connection>(
            new Connection{std::move(link), asio::steady_timer(executor_, asio::steady_timer::time_point::max())}));
        if (witness != config_.witnesses.end() && !looks_only)
            connections_.back()->witness = connections_.back()->server();
    }
}

void VoterSessions::start() {
    // A question that stop() cancels may end with an exception.
    const auto ended = [this](const std::exception_ptr& bug) {
        if (!stopping_) tell_of(bug);
    };
    for (std::size_t i = 0; i < connections_.size(); ++i)
        asio::co_spawn(executor_, serve(i), asio::bind_cancellation_slot(connections_[i]->cancel.slot(), ended));
    for (const auto& connection : connections_)
        if (connection->witness != nullptr)
            asio::co_spawn(executor_, connection->witness->keep_spare(config_.policy.probe_timeout),
                           asio::bind_cancellation_slot(connection->cancel_spare.slot(), ended));
}

void VoterSessions::ask(std::size_t voter, const failover::VoterQuestion& ask) {
    auto& connection = *connections_[voter];
    if (ask.kind == failover::QuestionKind::close) {
        connection.voter->close();
        return;
    }
    connection.next = ask;
    connection.news.cancel();
}

void VoterSessions::warm_up(std::size_t voter) {
    auto& connection = *connections_[voter];
    if (!std::exchange(connection.is_warming_up, true)) connection.news.cancel();
}

void VoterSessions::stop(bool keeps_sessions) {
    stopping_ = true;
    for (auto& connection : connections_) {
        if (!keeps_sessions || connection->server() == nullptr) connection->voter->close();
        connection->news.cancel();
        connection->cancel.emit(asio::cancellation_type::terminal);
        connection->cancel_spare.emit(asio::cancellation_type::terminal);
    }
}

std::map<NodeName, postgres::DetachedSession> VoterSessions::detach() {
    std::map<NodeName, postgres::DetachedSession> sessions;
    const auto names = config_.policy.voter_names();
    for (std::size_t i = 0; i < names.size(); ++i)
        if (auto* server = connections_[i]->server()) sessions.emplace(names[i], server->detach());
    return sessions;
}

void VoterSessions::attach(std::map<NodeName, postgres::DetachedSession> sessions) {
    const auto names = config_.policy.voter_names();
    for (std::size_t i = 0; i < names.size(); ++i) {
        auto* server = connections_[i]->server();
        if (server == nullptr || !sessions[names[i]].connection) continue;
        server->inherit(std::move(sessions[names[i]]));
        warm_up(i);  // which releases the last agent's locks, and closes a session that is not needed
    }
}

asio::awaitable<void> VoterSessions::serve(std::size_t voter) {
    auto& connection = *connections_[voter];
    while (!stopping_) {
        if (connection.is_warming_up) {
            if (!connection.next && !connection.voter->is_connected()) co_await hold_open(connection);
            connection.is_warming_up = false;
            continue;
        }
        if (!connection.next) {
            boost::system::error_code ignored;
            co_await connection.news.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
            continue;
        }
        const auto ask = *std::exchange(connection.next, std::nullopt);
        const auto sent = clock_.now();
        auto answer = co_await connection.voter->ask(ask, config_.policy.probe_timeout);
        if (stopping_) co_return;
        replied_(voter, ask, std::move(answer), sent);
    }
}

// Until the next question, but not for so long that the voter would end the idle session itself.
asio::awaitable<void> VoterSessions::hold_open(Connection& connection) {
    co_await connection.voter->warm_up(config_.policy.probe_timeout);
    if (!connection.next && !stopping_) {
        connection.news.expires_after(failover::idle_limit(config_.policy) * 3 / 4);
        boost::system::error_code ignored;
        co_await connection.news.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
        connection.news.expires_at(asio::steady_timer::time_point::max());
    }
    if (!connection.next && !stopping_) connection.voter->close();
}

// --- proof of death

// On every address of the name: a running server may listen on only one of them.
asio::awaitable<bool> VoterSessions::refuses(std::string host, std::uint16_t port) {
    using namespace asio::experimental::awaitable_operators;
    const auto timeout = config_.policy.probe_timeout;
    const auto addresses = co_await resolver_.resolve_all(host, timeout);
    if (!addresses) co_return false;

    for (const auto& address : *addresses) {
        boost::system::error_code error;
        const auto numeric = asio::ip::make_address(address, error);
        if (error) co_return false;  // a socket directory tells nothing of another host
        tcp::socket socket(executor_);
        asio::steady_timer deadline(executor_, timeout);
        boost::system::error_code late;
        const tcp::endpoint endpoint(numeric, port);
        const auto first = co_await (socket.async_connect(endpoint, asio::redirect_error(asio::use_awaitable, error)) ||
                                     deadline.async_wait(asio::redirect_error(asio::use_awaitable, late)));
        if (first.index() != 0 || error != asio::error::connection_refused) co_return false;
    }
    co_return !addresses->empty();
}

asio::awaitable<bool> VoterSessions::is_dead(NodeName node) {
    const auto* configured = config_.find(node);
    const auto servers = configured != nullptr ? configured->conninfo.addresses() : std::vector<Address>{};
    for (const auto& [host, port] : servers) {
        std::string server_host = host;
        if (!co_await refuses(std::move(server_host), port)) co_return false;
        std::string agent_host = host;
        if (!co_await refuses(std::move(agent_host), config_.lease.port)) co_return false;
    }
    co_return !servers.empty();
}

void VoterSessions::check_death(const NodeName& node, std::function<void(BootTime asked, bool dead)> checked) {
    asio::co_spawn(
        executor_, is_dead(node),
        [this, asked = clock_.now(), checked = std::move(checked)](const std::exception_ptr& bug, bool dead) {
            if (stopping_) return;
            tell_of(bug);
            checked(asked, dead);
        });
}

// --- the agent's port

namespace {

void accept(const std::shared_ptr<tcp::acceptor>& acceptor) {
    acceptor->async_accept([open = std::weak_ptr(acceptor)](const boost::system::error_code& error, tcp::socket) {
        if (const auto still_open = open.lock(); still_open && !error) accept(still_open);
    });
}

}  // namespace

Result<AgentPort> open_agent_port(asio::any_io_executor executor, const std::vector<Address>& addresses,
                                  std::uint16_t port) {
    const auto hint = "with lease.trust_refused = true others take a closed port for a dead agent";
    AgentPort acceptors;
    tcp::resolver resolver(executor);
    std::vector<tcp::endpoint> done;
    for (const auto& [host, server_port] : addresses) {
        if (host.empty() || host.front() == '/') continue;
        boost::system::error_code error;
        const auto found = resolver.resolve(host, std::to_string(port), error);
        if (error) return fail("the agent's port: " + host + ": " + error.message(), hint);
        for (const auto& entry : found) {
            const auto endpoint = entry.endpoint();
            if (std::ranges::contains(done, endpoint)) continue;
            done.push_back(endpoint);
            const auto& acceptor = acceptors.emplace_back(std::make_shared<tcp::acceptor>(executor));
            acceptor->open(endpoint.protocol(), error);
            if (!error) acceptor->set_option(tcp::acceptor::reuse_address(true), error);
            if (!error) acceptor->bind(endpoint, error);
            if (!error) acceptor->listen(16, error);
            if (error)
                return fail("the agent's port " + endpoint.address().to_string() + ":" + std::to_string(port) + ": " +
                                error.message(),
                            hint);
            accept(acceptor);
        }
    }
    if (done.empty()) return fail("the agent's port: this node's conninfo names no address", hint);
    return acceptors;
}

}  // namespace pgcm::agent
