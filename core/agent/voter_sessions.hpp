#pragma once
// The agent's sessions at the voters, side by side: a voter that hangs delays no other one.
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include "agent/voter.hpp"
#include "config/config.hpp"

namespace pgcm::agent {

class VoterSessions {
  public:
    // What came of a question that was sent at that moment.
    using Replied = std::function<void(std::size_t voter, const failover::VoterQuestion& ask,
                                       Result<failover::VoterAnswer> answer, BootTime sent)>;

    // `looks_only`: of a dry run; each free lock counts as if it were ours. All references outlive it.
    VoterSessions(asio::any_io_executor executor, const config::Config& config, postgres::Resolver& resolver,
                  const Clock& clock, bool looks_only, Replied replied);

    void start();
    // One question to a voter at a time; QuestionKind::close gets no reply.
    void ask(std::size_t voter, const failover::VoterQuestion& ask);
    // A question is expected soon. Opens the session, if there is none, and closes it again if none comes.
    void warm_up(std::size_t voter);
    // Whether the node's server and its agent both refuse connections, at every address. Calls `checked` once, also
    // when nobody can tell; `asked`: the moment from which on they were asked.
    void check_death(const NodeName& node, std::function<void(BootTime asked, bool dead)> checked);
    // Sessions are closed, and their locks free, unless they are kept for detach().
    void stop(bool keeps_sessions = false);
    // For the next agent of this process: when all coroutines have ended, and before start().
    std::map<NodeName, postgres::DetachedSession> detach();
    void attach(std::map<NodeName, postgres::DetachedSession> sessions);

  private:
    struct Connection {
        std::unique_ptr<VoterLink> voter;
        asio::steady_timer news;  // cancelled when there is a next question
        std::optional<failover::VoterQuestion> next{};
        bool is_warming_up = false;
        asio::cancellation_signal cancel{};
        Voter* witness = nullptr;  // the same, if it is one: there the role cannot log in as a WAL sender
        asio::cancellation_signal cancel_spare{};
        Voter* server() const { return dynamic_cast<Voter*>(voter.get()); }  // null for etcd
    };
    asio::awaitable<void> serve(std::size_t voter);
    asio::awaitable<void> hold_open(Connection& connection);
    asio::awaitable<bool> is_dead(NodeName node);
    asio::awaitable<bool> refuses(std::string host, std::uint16_t port);

    asio::any_io_executor executor_;
    const config::Config& config_;
    postgres::Resolver& resolver_;
    const Clock& clock_;
    Replied replied_;
    std::vector<std::unique_ptr<Connection>> connections_;
    bool stopping_ = false;
};

// The agent's own port, open while it runs, so that others can tell a dead agent from a cut. Accepts and closes.
using AgentPort = std::vector<std::shared_ptr<asio::ip::tcp::acceptor>>;
// Listens on every address that the hosts of `addresses` (this node's own) stand for; names are looked up, which may
// block: to be called at the start only. Error: names the address, with a hint.
Result<AgentPort> open_agent_port(asio::any_io_executor executor, const std::vector<Address>& addresses,
                                  std::uint16_t port);

}  // namespace pgcm::agent
