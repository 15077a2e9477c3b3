#pragma once
// Keeps each pooler pointed at the primary, and ends a pause whose holder has died. Every agent does this; the agents
// of standbys leave the first seconds to that of the primary.
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/steady_timer.hpp>
#include <list>

#include "failover/client_route.hpp"
#include "node/log.hpp"
#include "node/pooler/pause.hpp"

namespace pgcm::node {

class PoolerKeeper {
  public:
    // The references outlive it.
    PoolerKeeper(const boost::asio::any_io_executor& executor, const config::Config& config, const Clock& clock,
                 Log& log);

    void start();
    void stop();
    void observe(const View& view);
    // In place of start(), for `watch --once`. Only the primary's agent repoints then.
    boost::asio::awaitable<void> tend_once(View view);

    // Before a planned stop of the local primary. Error: see PoolerPause::begin().
    boost::asio::awaitable<Result<void>> pause();
    // The pause ends as soon as a later probe shows a primary.
    void resume_with_next_primary();

    // A restart of a pooler pages nobody.
    static constexpr milliseconds alert_delay = 3s;
    // Why a pooler could not be controlled for that long.
    std::optional<std::string> problem(milliseconds duration = alert_delay) const;
    // One that could not be pointed at the local node.
    std::optional<NodeName> pooler_without_local_file() const;

  private:
    struct Tended {
        Tended(const boost::asio::any_io_executor& executor, const config::Config& config, const config::Pooler& pooler)
            : console(executor, config, pooler), timer(executor) {}

        PoolerConsole console;
        boost::asio::steady_timer timer;
        boost::asio::cancellation_signal cancel;
        bool is_due = false;
        bool lacks_local_file = false;
        bool agreed = false;                      // it has pointed at the present primary
        bool may_have_stale_connections = false;  // to the previous primary
        std::string stored_agreement;             // see agreement_
        std::optional<BootTime> wrong_since, holder_seen_at, failing_since;
        std::string holder_activity, failure;
        PoolerState checked_state;
        BootTime checked_at{};
        Result<void> check_result;
    };
    using Task = boost::asio::awaitable<Result<void>>;

    Tended& add(const config::Pooler& configured);
    boost::asio::awaitable<void> poll(Tended& pooler);
    Task tend(Tended& pooler);
    bool may_repoint(const Tended& pooler) const;
    void track_primary(const Observation& primary);
    boost::asio::awaitable<void> store_agreement(Tended& pooler);
    void track_passive_nodes(const View& view);
    Result<void> check_no_takeover(const Tended& pooler, const PoolerState& state) const;
    Result<void> check_not_left(const Tended& pooler, const PoolerState& state) const;
    Task repoint(Tended& pooler, PoolerState state, NodeName primary);
    Task kill_stale_connections(Tended& pooler);
    Task end_abandoned_pause(Tended& pooler, PoolerState state);
    Task check(Tended& pooler, PoolerState state);
    void record(Tended& pooler, const Result<void>& outcome);
    bool is_primary() const { return route_ && route_->primary == config_.local; }
    void wake();

    boost::asio::any_io_executor executor_;
    const config::Config& config_;
    const Clock& clock_;
    Log& log_;
    std::list<Tended> poolers_;
    std::optional<failover::ClientRoute> route_;
    // The last primary with its timeline, also while there is no route.
    std::pair<NodeName, std::optional<Timeline>> last_primary_;
    // Without a lease: that primary as text. Its agent stores this for each pooler that has pointed at it, so that a
    // restart of the agent does not make it a new primary.
    std::string agreement_;
    std::map<NodeName, bool> may_have_taken_over_;  // of each passive node that was seen as a standby
    std::shared_ptr<PoolerPause> pause_;
    std::optional<BootTime> resume_after_;
    bool is_standby_ = false, stopped_ = false;
};

}  // namespace pgcm::node
