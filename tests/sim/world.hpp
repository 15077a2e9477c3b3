#pragma once
// Hosts, clocks, links, disks, servers, clients: all that is not pgcm. Agents (agent.hpp) live in it.
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "failover/membership/etcd_vote_change.hpp"
#include "failover/membership/recovery.hpp"
#include "model/decision.hpp"
#include "model/transition.hpp"
#include "model/view.hpp"
#include "scenario.hpp"
#include "schedule.hpp"
#include "server.hpp"

namespace pgcm::sim {

class Agent;

// A host that was stopped as a whole, and runs again, writes until its agent or its guard had the processor once, and
// until the server has ended that they stop.
inline constexpr Time awakening = 60ms;
inline constexpr Time ending = 160ms;

struct HostClock {
    double rate = 1;
    nanoseconds offset{0};
    nanoseconds stood{0};              // all suspensions together
    std::optional<Time> stands_since;  // suspended
    nanoseconds wall{0};               // what the wall clock is ahead of true time

    BootTime boot(Time now) const {
        const auto ran = stands_since.value_or(now) - stood;
        return BootTime{offset + nanoseconds{static_cast<std::int64_t>(static_cast<double>(ran.count()) * rate)}};
    }
    Time when(BootTime moment) const {
        const auto ran = static_cast<double>((moment.time_since_epoch() - offset).count()) / rate;
        return Time{static_cast<std::int64_t>(ran)} + stood + 1ns;
    }
};

// The guard of a node: a process of its own, which knows a deadline and how to kill.
struct GuardProcess {
    bool lives = false;
    bool acts = false;  // since immediate_at, until it is moved on or nothing is left to stop
    std::optional<BootTime> immediate_at, kill_at;
    unsigned round = 0;
};

struct Host {
    int number = 0;
    HostClock clock;
    bool on = true;
    bool lost = false;  // for good, or its agent is
    bool held = false;  // by an operation, so its agent does not act
    std::optional<Abandoned> abandoned;
    unsigned boots = 1;
    int paused = 0;  // how many pauses are in force
    std::vector<std::function<void()>> deferred;
    Time froze_at{-1h};           // the beginning of the last pause of the whole host
    Time thawed_at{-1h};          // its end
    std::optional<Time> told_at;  // when a voter first answered the agent after the last suspension
    Time clock_stood_from{-1h};   // the last suspension
    Time clock_stood_until{-1h};
    Time unnoticed_until{-1h};  // of the last one that the voters' clocks do not show
    bool disk_full = false, disk_stuck = false, starts_fail = false, refuses_settings = false;
    bool checkpointer_stalls = false;
    Time blind_at{-1h};  // when nobody could tell last what server runs there
    bool lossy_link = false, drops_wal = false;
    bool slow_link = false, crowded = false, forged = false;  // crowded: no slot is left, not even for replication
    Time promoted_late_at{-1h};  // when it was decided on a promotion that began only after the old primary's patience
    Time disk_takes{2ms};
    Time stop_takes{20ms}, start_takes{60ms}, replay_takes{100us};
    GuardProcess guard;
    std::optional<WallTime> resumed;            // which pause was ended by a file on this host
    std::optional<BootTime> site_confirmed_at;  // by the operator, in this boot
    unsigned command_since = 0;  // in which boot a command by hand has the lock operation.lock; 0: none has it
    bool runs_command() const { return on && command_since == boots; }
};

// The list that the cluster keeps of its members, hosts as letters.
struct Members {
    Edition edition;
    std::string nodes;
    std::string counted;  // those that commits may wait for
    std::string witnesses;
    std::string passive;
    std::optional<int> proposed_witness;  // has no vote yet
    // The cluster-wide keys; without them each node has those of the Setting.
    struct Rules {
        SyncRules sync;
        bool elsewhere = false;  // the nodes alternate between two sites
        milliseconds ttl{0};
        Quorum quorum = Quorum::majority;
    };
    std::optional<Rules> rules;
    std::optional<Transition> transition;
    bool has(int host) const { return Setting::has(nodes, host) || Setting::has(witnesses, host); }
};
Members first_members(const Setting& setting);
// A member that is neither passive nor a non-voting standby.
bool has_vote(const Setting& setting, const Members& members, int host);

// What a person asks for: one of the settings of pgcm's role, and its value; empty: it is reset.
struct Order {
    FaultKind what = FaultKind::pause_cluster;
    std::optional<Pause> pause;
    std::optional<SwitchoverRequest> switchover;
    std::optional<Members> members = {};
    std::optional<RebuildRequest> restart = {};
    int stored_on = 0;  // the primary that was asked for that restart
};

struct Violation {
    std::string what;
};

class World {
  public:
    explicit World(const Scenario& scenario);
    ~World();
    // Runs it to its end. Throws Violation at the first thing that must never happen.
    void run();

    bool telling = false;                                  // agents tell what they think
    std::function<void(const std::string& line)> journal;  // gets one of some hundred decisions; may be empty

    // --- for agents and faults
    Schedule schedule;
    Dice dice;
    const Scenario& scenario;
    Setting setting;  // where it varies, `strict` says whether its guarantee is in force
    std::vector<Host> hosts;
    std::vector<Server> servers;
    std::vector<std::unique_ptr<Agent>> agents;    // of nodes only
    std::vector<std::unique_ptr<Agent>> commands;  // by hand, of each node: a process that works as its agent does
    const Members first_list;
    std::vector<PromotionMark> marks;
    std::vector<Order> orders;
    std::map<int, Edition> witness_records;
    std::map<int, std::vector<NodeName>> witness_logins;  // of the agents, on a proposed witness

    bool was_in_sync = false;  // a sync record has said so

    int nodes() const { return setting.nodes; }
    int count() const { return setting.nodes + setting.witnesses; }
    BootTime boot(int host) const { return hosts[static_cast<std::size_t>(host)].clock.boot(schedule.now()); }
    Host& host(int i) { return hosts[static_cast<std::size_t>(i)]; }
    const Host& host(int i) const { return hosts[static_cast<std::size_t>(i)]; }
    Server& server(int i) { return servers[static_cast<std::size_t>(i)]; }
    const Server& server(int i) const { return servers[static_cast<std::size_t>(i)]; }
    bool linked(int from, int to) const;
    // Whether a firewall lets connections through that `from` opens.
    bool may_connect(int from, int to) const;
    bool admits(int voter, int agent) const { return !host(voter).crowded && server(voter).rejected_agent != agent; }
    // A program on one host gets answers from the other one now.
    bool reaches(int from, int to) const;
    // Carries `what` from one host to another, if the links let it. A paused host takes it up when it wakes.
    void send(int from, int to, std::function<void()> what);
    // Does `what` on the host at that moment of its own clock, unless it was switched off in between.
    void at(int host, BootTime when, std::function<void()> what);
    void on_host(int host, std::function<void()> what);

    void stop_server(int node, bool immediately, std::function<void()> stopped);
    void shut_down(int node, std::function<void()> stopped);
    void kill_server(int node);
    bool start_server(int node);
    void promote_server(int node);
    // `done` once nothing comes from anywhere else any more; false: that was not to be seen.
    void point_at(int node, std::optional<int> upstream, std::function<void(bool)> done);
    // The server waits by its changed synchronous_standby_names, at once or later.
    void heed_names(int node);
    // Of the agent. Returns how much WAL the server has with it.
    std::size_t test_commit(int node);
    // How long the oldest commit there has waited for a standby.
    std::optional<milliseconds> commit_wait(int node) const;
    // Kept as a setting of pgcm's role, by a server that accepts writes.
    void keep(int node, Order order);
    // What the catalog of a server shows of it; null: it was never set.
    const Order* order_at(const Server& server, FaultKind what) const;
    // Which list a server's catalog has.
    const Members& members_at(const Server& server) const;
    void guard_wakes(int node);
    void arm_guard(int node, std::optional<BootTime> immediate_at, std::optional<BootTime> kill_at);
    void note(std::string what);
    [[noreturn]] void violated(const std::string& what) const;
    // Called when something happened that a rule is about.
    void check();
    void promotion_asked(int node, Time decided);
    void start_asked(int node);
    void rebuild_asked(int node, int primary);
    void voted(int voter, int agent, Term promised, bool newly, Time asked);
    void voted_by_proxy(int voter, int agent);
    void handed_over(int agent, Time asked);
    void proven_dead(int taker, Time refused);
    void judged(int node, const View& seen, const Decision& decision);
    void begun(int node, const Action& action, const View& seen);
    bool is_restart_outdated(int node) const;
    int primary_now();
    const std::vector<std::string>& story() const { return story_; }
    // How many messages were sent before that moment, which must be over.
    std::uint64_t messages_before(Time moment) const;
    std::size_t acknowledged() const { return acknowledged_.size(); }

    std::vector<std::vector<int>> cuts;  // from, to: how many cuts are in force

  private:
    friend class Operations;

    void begin();
    void schedule_fault(const Fault& fault);
    void strike(const Fault& fault);
    bool strike_process(const Fault& fault, int node);
    bool strike_link(const Fault& fault, int node);
    bool strike_order(const Fault& fault, int node);
    bool strike_command(const Fault& fault, int node);
    struct Change;  // members.cpp
    using Changing = std::shared_ptr<Change>;
    bool strike_members(const Fault& fault, int node);
    void at_command(const Changing& change, Time delay, std::function<void(const Changing&)> what);
    void prepare_copy(const Changing& change);
    void prepare_witness(const Changing& change);
    void start_change(const Fault& fault, int node, const std::optional<Members>& interrupted,
                      const std::optional<failover::EtcdVoteChange>& etcd_votes = {});
    void begin_change(const Changing& change);
    void kill_change(Time repeat_after);
    void advance(const Changing& change);
    void write_list(const Changing& change, const Members& list);
    void record_on_witness(const Changing& change, int witness);
    void finish(const Changing& change);
    void begin_agent(int node);
    void finish_joins();
    std::map<int, std::weak_ptr<Change>> turns_;  // at each server: who may change the list there
    Members newest_members() const;

    // sites.cpp
    bool strike_site(const Fault& fault, int node);
    std::vector<int> hosts_in(const std::string& site) const;
    void continue_switch();
    void take_switch_step(int primary);
    void try_takeover(const std::string& site, Time until);
    void take_over(int node, const failover::RecoveryPlan& plan);
    void store_takeover(int node, const failover::RecoveryPlan& plan, const std::function<void()>& end);
    void confirm_site();
    void check_old_site(int node, Record row);
    std::string obstacle_to_sites();
    std::string obstacle_to_standbys(int primary, const Members& members);
    void await_sites();
    struct SiteSwitch {
        std::string site;
        bool is_given_up = false;
        Time busy_until{0};
        std::optional<Time> awaits_standby_until{};
        std::optional<int> asked_to_lead{};
    };
    std::optional<SiteSwitch> switch_;
    bool has_begun_switch_ = false;
    struct Takeover {
        Term term = 0;
        bool old_site_was_down = false;
        std::optional<Time> contact_since{};  // of the old primary's agent with the new one's server
    };
    std::optional<Takeover> takeover_;
    std::vector<Record> left_behind_;  // acknowledged rows that the takeover has lost

    void resume(int host);
    void resume_all();
    std::optional<Pause> pause_shown_to(int host) const;
    bool ends_by_itself(const Pause& pause) const;
    bool is_paused(int node, const View& seen) const;
    void keep_in_mind(int node, const View& seen);
    void check_words() const;
    bool was_told(int node) const;
    bool has_all_of(int node, const Word& word) const;
    void check_told(int node) const;
    void check_fence(int node, const View& seen) const;
    bool lacks_promises(int primary, const View& seen) const;
    void check_switchover(int node, const Action& action, const View& seen);
    bool all_is_well(int primary) const;
    void expect_switchover(const SwitchoverRequest& request);
    void later(int host, Time delay, std::function<void()> what);
    void cut(int from, int to, Time lasts);
    void crash_host(int node, Time lasts);
    void lose(FaultKind kind, int node);
    void restart_by_hand(int node);
    void started_by_hand(int node);
    bool is_blind(int node) const { return host(node).crowded && host(node).disk_stuck; }
    void found_by_agent(int node, unsigned life, Time within);
    void heal();
    void abandon(int node, Abandoned how);
    void jam_server(const Fault& fault, int node);
    void await_commits();
    Time longest_recovery() const;
    void check_guarantee();
    bool could_lose_commit() const;
    std::optional<SyncRecord> sync_record() const;  // sync_record.cpp
    bool waits_for_lost_node() const;
    bool is_recorded_in_sync() const;
    void recycle_wal(int node);
    void pause_host(int host, bool clock_too, Time lasts);
    void wake(int host, bool clock_too);
    void replication();
    void attach(int standby);
    void take_timeline(Server& standby, const Server& sender);
    void ship(int from, int to);
    void start_stream(int node, int to, int round_trips_before);
    void ship_to_all(int from);
    void end_streams(int node);
    void send_the_rest(int node, unsigned life, const std::function<void()>& stopped);
    void replay_own(int node);
    void end_receiver(int node, unsigned life, Time give_up_at, std::function<void(bool)> done);
    void client(int number);
    void try_write(int number, int node);
    void check_lost(int node);
    void check_recovered();
    void check_leader(int node, std::vector<int>& leaders, std::vector<int>& owners) const;
    bool writer_counts(int node) const;
    // Of the voters by whose list the node's agent works.
    int majority(int node) const;
    bool needs_lease(int node) const;
    bool is_voter(const Members& members, int host) const { return has_vote(setting, members, host); }
    int voters(const Members& members) const {
        return static_cast<int>(members.nodes.size() + members.witnesses.size() - members.passive.size() -
                                setting.copies.size());
    }
    Time unleased_for() const;
    Time longest_vote() const;
    void check_backed(int node);
    void check_vote(int node, int voter, Time until) const;
    bool is_lent(int voter, int node) const;
    void check_in_vain(int node, const Decision& decision) const;
    int backing(int node, Time within) const;
    std::vector<int> majority_that_gave(int node, Time decided) const;
    void check_nodes_seen(int node, Time decided) const;
    bool is_twin(int node, int primary) const;
    void guard_had_to(int node);
    bool just_awake(int node, Time within) const;
    bool clock_untold(int node) const;
    void guard_looks(int node, unsigned round);
    void closed_for_agents(int node);

    struct Wait {
        Record row;
        int node;
        unsigned life;
        std::size_t upto;
        Time since;
    };
    void settle_waits(int node);
    void acknowledge(int node, Record row);
    std::vector<Wait> waits_;
    struct Acknowledged {
        Record row;
        Term term;  // of the primary
        int lineage;
    };
    std::vector<Acknowledged> acknowledged_;
    int promotions_ = 0;
    std::set<std::pair<int, int>> broken_links_;
    std::set<Term> contested_terms_;  // that candidates have asked for since the last fault or promotion
    Time acknowledged_at_{0};
    Time committing_since_{0};  // without a noticeable pause, until acknowledged_at_
    Record next_row_ = 1;
    std::vector<std::string> story_;
    std::vector<Time> sent_;  // each message
    bool healed_ = false;
    std::optional<Time> recovered_at_;
    Time mended_at_{0};  // when the last fault has ended by itself, as far as it was foreseen
    int last_writer_ = 0;
    bool well_ = false;
    Time handed_over_at_{-1h};
    // The pause that all said was in force whom the node saw, and since when.
    struct Known {
        std::optional<Pause> pause;
        Time seen_at{0};
        std::optional<Time> kept_at;  // when a disk first could keep it
    };
    std::vector<Known> known_pauses_;
    Time paused_until_{-1h};                   // when the others were last too few to elect anybody for a pause
    std::map<std::string, Time> switchovers_;  // that were begun, and the life of the agent that did it
};

std::string name_of_host(int host);

}  // namespace pgcm::sim
