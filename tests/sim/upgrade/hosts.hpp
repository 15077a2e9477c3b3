#pragma once
// Three hosts in a major upgrade. Their workers run the real state machines, one task at a time and in any order. A
// server is its version and the number of commits that it has; an agent is held or not.
#include <array>

#include "schedule.hpp"
#include "upgrade/coordinator_machine.hpp"
#include "upgrade/participant_machine.hpp"

namespace pgcm::sim::upgrades {

using upgrade::CoordinatorTask;
using upgrade::ParticipantTask;
using upgrade::UpgradeRecord;
using Outcome = Result<std::string>;

inline constexpr int old_version = 15, new_version = 17;

struct DataDirectory {
    std::optional<int> commits;  // empty: it does not exist, or is incomplete
    bool is_corrupt = false;     // the other copy has changed the files that they share
    std::string published_step;  // in its catalog
};

// What a kill loses.
struct Worker {
    explicit Worker(UpgradeRecord saved) : record(std::move(saved)) {}

    UpgradeRecord record;
    upgrade::CoordinatorMachine coordinator{record};
    upgrade::ParticipantMachine participant{record};
    std::optional<CoordinatorTask> task;  // that is under way
    Outcome outcome;
    View view;
    int waited = 0;
    bool has_session = false;  // on the coordinator's server: that of a held standby, or of the one that serves
    bool asks_keeper = false;
};

struct Host {
    NodeName name;
    bool links = false;

    // on disk
    UpgradeRecord record;
    bool needs_worker = false;
    bool is_agent_held = false;
    bool is_on_new_copy = false;
    DataDirectory old_copy{0, false, ""}, new_copy;
    std::optional<upgrade::LocalRequest> request;

    bool server_runs = true;
    bool agent_is_connected = true;  // a held agent takes a moment to leave
    std::optional<Worker> worker;

    DataDirectory& data() { return is_on_new_copy ? new_copy : old_copy; }
};

enum class Fault { kill_worker, power_off, fail_task, request_rollback };

class Cluster {
  public:
    // With `links`, the first two hosts link their files, and the third is the keeper.
    Cluster(std::uint64_t seed, bool links);

    void begin(operation::OperationKind kind);
    // Something happens on a random host. Throws std::logic_error if a rule is broken.
    void step();
    void strike(Fault fault, std::size_t host);
    // Lets the operation end without further faults, and checks the result.
    void finish();

    bool has_ended() const;
    int version() const { return hosts_[0].is_on_new_copy ? new_version : old_version; }
    int tasks_of(std::size_t host) const { return tasks_.at(host); }
    Dice& dice() { return dice_; }

  private:
    Host& primary() { return hosts_[0]; }
    Host& keeper() { return hosts_[2]; }
    void require(bool holds, const std::string& rule) const;
    void check_rules();

    void commit();
    void replicate(Host& standby);
    void run_agent(Host& host);
    void run_worker(Host& host);
    void start_server(Host& host);
    void stop_server(Host& host);
    void select(Host& host, bool new_copy);
    void end_operation(Host& host);
    bool has_failed();

    // coordinator.cpp. An empty result: the task goes on waiting.
    void run_coordinator(Worker& worker);
    std::optional<Outcome> execute(CoordinatorTask task, Worker& worker);
    std::optional<Outcome> wait_for(bool condition, Worker& worker);
    bool are_standbys_held() const;
    bool are_standbys_back() const;
    std::optional<Outcome> hold_standbys(Worker& worker);
    std::optional<Outcome> stop_primary(Worker& worker);
    std::optional<Outcome> make_primary(Worker& worker);
    void keep_serving(Worker& worker);

    // participant.cpp
    void run_participant(Host& host, Worker& worker);
    bool execute(ParticipantTask task, Host& host, Worker& worker);
    bool clone(Host& host, Worker& worker);
    View probe(const Host& host);

    Dice dice_;
    std::array<Host, 3> hosts_;
    std::array<int, 3> tasks_{};
    int operations_ = 0;
    int acknowledged_ = 0;
    int acknowledged_by_old_version_ = 0;
    bool has_asked_for_rollback_ = false;
    bool next_task_fails_ = false;
    std::string story_;
};

}  // namespace pgcm::sim::upgrades
