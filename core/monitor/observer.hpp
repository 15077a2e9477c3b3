#pragma once
// The configuration's nodes and witnesses under observation, and the view that comes of it.

#include "config/config.hpp"
#include "model/view.hpp"
#include "monitor/node_probe.hpp"

namespace pgcm::monitor {

namespace asio = boost::asio;

class EtcdProbe;
class PlacementProbe;

// Runs them all, none of which waits for another, and comes back when the last has ended.
asio::awaitable<void> side_by_side(std::vector<asio::awaitable<void>> tasks);

// All nodes and witnesses side by side.
class Prober {
  public:
    // `targets` in the configuration's order, nodes before witnesses. The clock and the resolver must outlive the
    // prober.
    Prober(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock,
           std::vector<Target> targets, milliseconds timeout);
    ~Prober();
    // Its votes come after the other witnesses. Before start().
    void add(std::unique_ptr<EtcdProbe> etcd);
    void add(std::unique_ptr<PlacementProbe> placement);

    // One look at every node; returns when the last has answered or run into its deadline.
    asio::awaitable<void> look_once(bool with_inventory);
    // After that, and without another login: the membership that a node stores. Empty: none, or no answer.
    asio::awaitable<std::string> read_membership(NodeName node, milliseconds timeout);

    // Looks again and again until stop(), and calls `looked(target, changed)` after each look, and when a heartbeat got
    // no answer in time. After an exception, which is a bug, it calls `failed(what)` and looks again a second later.
    void start(ScanSchedule scans, milliseconds inventory_period, std::function<void(std::size_t, bool)> looked,
               std::function<void(const std::string&)> failed);
    // How closely primaries on other hosts are watched from now on; empty: by looks alone.
    void beat(std::optional<Heartbeat> heartbeat);
    // Whether the probes find Observation::last_commit from now on.
    void watch_commits(bool wanted);
    // Which node this agent has promised to follow in a running election, if any. Each call with one postpones the next
    // probe of the remaining standbys by Target::min_interval, up to a scan period after their last.
    void await_candidate(const std::optional<NodeName>& candidate);
    // Calls `read` once with the membership that this node stores. It needs no login.
    void request_membership(const NodeName& node, const std::function<void(const std::string&)>& read);
    void stop();
    // For the next agent of this process: when all coroutines have ended, and before start().
    std::map<NodeName, DetachedProbe> detach();
    void attach(std::map<NodeName, DetachedProbe> detached);
    // Every node is looked at again at once, or as soon as the look under way has ended.
    void kick();
    void kick(const NodeName& node);
    // Changes with each reload of that server.
    std::string configuration_time(const NodeName& node) const;
    // From now on each statement to a node begins with this comment, in place of Target::remark. Others read it in
    // Observation::rules, unless it is longer than their server's track_activity_query_size, less 6 bytes, allows. It
    // must not contain "/*" or "*/".
    void say(const std::string& remark);

    FailoverDelay added_patience() const;  // the longest of any probe
    Placement placement() const;
    std::vector<Observation> witnesses() const;
    // One server may answer at the addresses of several nodes: by a cloned /etc/hosts, a virtual address, a wrong
    // conninfo. It is the local node's where that is one of them, else the first one's; the others are unresolved, so
    // that nobody takes them for a second primary or for one more standby.
    std::vector<Observation> nodes(const std::optional<NodeName>& local) const;
    // The latest look at one node or witness; null when it is not a target.
    const Observation* latest(const NodeName& node) const;

  private:
    asio::awaitable<void> keep_on(std::function<asio::awaitable<void>()> looking);

    asio::any_io_executor executor_;
    std::vector<std::unique_ptr<NodeProbe>> probes_;
    std::unique_ptr<EtcdProbe> etcd_;            // may be null
    std::unique_ptr<PlacementProbe> placement_;  // likewise
    std::vector<std::unique_ptr<asio::cancellation_signal>> running_;
    std::function<void(const std::string&)> failed_;
    bool stopped_ = false;
};

class Observer {
  public:
    // `only` limits it to some of them; empty: all. The configuration and the clock must outlive it. An agent's
    // sessions are known as such to others (model/view, agent_session).
    enum class As { command, agent };
    Observer(asio::any_io_executor executor, const config::Config& config, const Clock& clock,
             const std::vector<NodeName>& only = {}, As as = As::command);

    // The latest looks as one view. It has no lease, which only the agent knows; and for an agent no operation, for
    // that is read from the disk.
    View view(std::optional<LocalHost> host = {}) const;
    // For a command: all nodes once, and again for about a second while one is late. Agents may have shorter
    // deadlines, but a person who gets the answer "there is no primary" from a busy server is misled.
    asio::awaitable<void> look(bool with_inventory);
    // The part of look() that follows the first probe, which took `first_probe`. It also waits for an agent that may be
    // reloading.
    asio::awaitable<void> confirm(bool with_inventory, BootTime until, nanoseconds first_probe);
    Prober& prober() { return prober_; }
    const Prober& prober() const { return prober_; }
    postgres::Resolver& resolver() { return resolver_; }

  private:
    const config::Config& config_;
    const Clock& clock_;
    const As as_;
    const bool sees_all_;
    postgres::Resolver resolver_;
    Prober prober_;
};

// One look at all or `only` some, for a command: blocks until all have answered or run into probe_timeout.
View look_once(const config::Config& config, const Clock& clock, bool with_inventory,
               const std::vector<NodeName>& only = {});

}  // namespace pgcm::monitor
