#pragma once
// Upgrades, restores and planned work in a World, beside its real agents and its clients. The coordinators and the
// participants are pgcm's own; only their tasks are modelled. A fault can strike before each task.
#include <set>

#include "agent.hpp"
#include "backup/record.hpp"
#include "process.hpp"
#include "upgrade/record.hpp"

namespace pgcm::sim {

using operation::Detail;
using operation::LocalRequest;
using operation::OperationKind;
using operation::OperationState;

enum class Layout {
    three,      // strict nodes
    linked,     // of which a and b link their files in an upgrade, and c is the keeper
    kept,       // of which b and c link, and a is the keeper
    absent,     // of which c is down when a restore begins, and boots during it
    loose,      // without sync.strict
    witnessed,  // two nodes and a witness
    five,       // strict nodes
};

// On the host of the task, unless it says otherwise.
enum class Mishap {
    kill,   // of the worker
    error,  // the task fails
    stall,  // the worker stands for some seconds
    crash,  // of the server
    power_cut,
    blackout,   // of all hosts
    dead_host,  // until the others have done what they can without it
    dead_peer,  // the same with the next node
    request,    // the operator rolls an upgrade back, or cancels any other operation
};

// A task by its host, the coordinator's step and its name, as in "a stop save". A second call adds " again".
using Point = std::string;
using Mishaps = std::map<Point, Mishap>;

struct OperationHost {
    // On disk.
    bool needs_worker = false;
    std::optional<LocalRequest> request;
    upgrade::UpgradeRecord upgrade;
    backup::RestoreRecord restore;
    Server other_copy;  // the unused one of an upgrade, or the kept one of a restore
    bool is_old_copy_corrupt = false, has_restored_copy = false, has_swapped = false;
    // For a clone beside its new copy, which a rollback therefore deletes first.
    bool lacks_space = false, has_no_data = false;

    std::shared_ptr<WorkerProcess> worker;
    Time started_at{-1h};
    // Of the worker: by server and name, the life of that server.
    std::map<std::pair<int, std::string>, unsigned> sessions;
};

class Operations {
  public:
    // Has done what must precede such an operation.
    Operations(OperationKind operation_kind, Layout cluster_layout, std::uint64_t seed);
    ~Operations();

    // To its end, with an operator who follows the manual. Throws Violation.
    void run(Mishaps mishaps = {});
    std::vector<Point> points;  // that were reached, in order
    std::ptrdiff_t most_hosts_without_data = 0;
    // What the coordinator has stored last.
    operation::PlannedOperation result;

    // --- for the workers
    const Scenario scenario;
    World world{scenario};
    OperationKind kind;
    const Layout layout;
    Server backup, restored;                                     // the restore's target, and the promoted copy
    std::map<std::size_t, operation::PlannedOperation> records;  // by the index in World::orders

    OperationHost& host(int node) { return hosts_.at(static_cast<std::size_t>(node)); }
    Agent& agent(int node) { return *world.agents.at(static_cast<std::size_t>(node)); }
    bool is_upgrade() const { return kind == OperationKind::upgrade || kind == OperationKind::rollback; }
    bool is_planned() const { return kind == OperationKind::rolling_restart; }
    void require(bool holds, const std::string& violation) const;

    // Returns what strikes there.
    std::optional<Mishap> reach(int node, const std::string& task);
    View probe(int node);
    operation::StoredOperation stored_on(const Server& server) const;
    void store(int primary, const operation::PlannedOperation& operation);
    // As the order of an agent does.
    void enlist(int node, const operation::PlannedOperation& operation);
    void grant_first_lease(int node, const failover::LeaseRecord& lease);
    // Appends the marker of a promotion.
    void mark(Server& server, Term term);

  private:
    void begin();
    void supervise();
    void supervise(int node);
    void strike(int node, Mishap mishap);
    void kill_worker(int node);
    void cut_power(int node, Time lasts);
    void request_way_back();
    bool run_until(Time limit, const std::function<bool()>& condition);
    void outlast(int dead);
    LocalRequest way_to_abandon(int node);

    // checks.cpp
    void check_holds();
    bool has_workers();
    bool commits() const;
    bool is_settled();
    bool needs_host(int dead);
    bool is_given_up(const World::Acknowledged& row, int lineage) const;
    void check_rows();
    void check_result();

    std::vector<OperationHost> hosts_;
    Mishaps mishaps_;
    std::set<Mishap> struck_;
    std::optional<int> dead_;
    bool is_abandoned_ = false, is_way_back_requested_ = false;
};

// The body of each kind of worker.
Result<void> work_on_upgrade(Operations& operations, int node);
Result<void> work_on_restore(Operations& operations, int node);
Result<void> work_on_planned(Operations& operations, int node);

}  // namespace pgcm::sim
