#pragma once
// One voter's lock through a session of its own: what quorum_lease.hpp asks becomes SQL, and back. The lock lives and
// dies with the session. Works on PostgreSQL 12 to 18, on hot standbys, and for a role without any grant.

#include "agent/voter_servers.hpp"
#include "failover/quorum_lease.hpp"
#include "postgres/lock_keys.hpp"
#include "postgres/session.hpp"

namespace pgcm::agent {

namespace asio = boost::asio;

// What the SQL depends on.
struct VoterTerms {
    NodeName self;                // who asks
    std::vector<NodeName> nodes;  // whose sessions may hold the lock
    std::string cluster;
    bool only_in_recovery = false;  // the voter is another node: out of recovery it votes for its own agent only
    milliseconds idle{1000};        // idle_session_timeout, 14 and later
    milliseconds ttl{10000};
    bool looks_only = false;  // of a dry run: nothing is taken, ended or promised
    std::shared_ptr<VoterServers> servers = std::make_shared<VoterServers>();  // shared by the copies
};

// A session of an agent that fell silent, as 12 and 13 keep it: ended by a candidate that saw it so for a ttl.
struct SilentSession {
    std::string pid, since;  // of the voter: pg_stat_activity.pid, state_change
    BootTime first_seen;
};

// Exposed for tests. Several statements; the last one tells how things stand then.
std::string voter_sql(const failover::VoterQuestion& ask, const VoterTerms& terms,
                      const std::optional<SilentSession>& to_end);
Result<failover::VoterAnswer> read_answer(const postgres::Table& table, const VoterTerms& terms);
// What a dry run makes of a look: the answer that the question would have got, had it been asked in earnest.
failover::VoterAnswer supposed(failover::VoterAnswer seen, const failover::VoterQuestion& ask, const VoterTerms& terms,
                               bool in_recovery);

// What VoterSessions needs of a voter of any kind.
class VoterLink {
  public:
    virtual ~VoterLink() = default;
    virtual asio::awaitable<Result<failover::VoterAnswer>> ask(failover::VoterQuestion ask, milliseconds timeout) = 0;
    virtual asio::awaitable<void> warm_up(milliseconds timeout) = 0;
    virtual bool is_connected() const = 0;
    virtual void close() = 0;
};

class Voter : public VoterLink {
  public:
    // The clock and the resolver outlive it.
    Voter(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock, postgres::Conninfo conninfo,
          VoterTerms terms);

    // Opens the session where there is none. Error: why there is no answer. The session is closed then, unless the
    // answer is only late: what was asked may be done yet, and the next question of any kind goes by the same session.
    asio::awaitable<Result<failover::VoterAnswer>> ask(failover::VoterQuestion ask, milliseconds timeout) override;
    // Logs in and loads the server's caches, so that the next question is answered sooner. Takes no lock.
    asio::awaitable<void> warm_up(milliseconds timeout) override;
    bool is_connected() const override { return session_->connected(); }
    void close() override;
    // For the next agent of this process, which uses it in place of its first login.
    postgres::DetachedSession detach() { return session_->detach(); }
    void inherit(postgres::DetachedSession session) { inherited_ = std::move(session); }
    // Keeps a session for the case that the server admits no new one when the vote is needed. Runs until cancelled.
    asio::awaitable<void> keep_spare(milliseconds timeout);

  private:
    asio::awaitable<postgres::Answer<void>> open(milliseconds timeout);
    asio::awaitable<postgres::Answer<void>> connect(milliseconds timeout);
    std::string idle_limit_sql() const;
    std::string statement(const failover::VoterQuestion& ask);
    milliseconds left(BootTime give_up_at) const;
    Result<void> reserve_server(const postgres::Table& look);
    void watch_silence(const postgres::Table& table);

    const Clock& clock_;
    postgres::Conninfo conninfo_;
    VoterTerms terms_;
    std::string look_;
    std::unique_ptr<postgres::Session> session_, spare_;
    postgres::DetachedSession inherited_;
    bool is_spare_ready_ = false;
    std::optional<SilentSession> silent_;
    bool ends_by_itself_ = false;  // idle_session_timeout is set
    bool is_duplicate_ = false;    // its server has answered for another voter
    Term promised_ = 0;            // by this session, as its last answer told
    bool is_unreachable_ = false;  // its host has not answered the last connection attempt
    BootTime held_until_{};        // a ttl after it last confirmed this agent's lock
    milliseconds answer_took_{0};  // that confirmation
};

}  // namespace pgcm::agent
