#pragma once
// The safe order of a membership or configuration change (PROTOCOL.md, "Members"). Pure.
#include "model/transition.hpp"

namespace pgcm::failover {

// What agents publish of their release. The first also has transitions and witness records.
inline constexpr int protocol_with_cluster_keys = 2, protocol_with_adaptive = 3, protocol_with_sites = 4;

struct ChangeRequest {
    Policy current;                          // of the newest version, without its transition
    Policy target;                           // differs by at most one voter
    NodeName primary;                        // on which the caller holds the membership lock
    std::optional<Transition> unfinished{};  // of the newest version, left by an interrupted change
    bool needs_upgraded_agents = false;      // earlier releases would not read the target correctly
    bool drops_slot = false;
    milliseconds timeout{60'000};  // of each wait, in addition to its lock delay
    // Whether each agent first tests its login on a witness. Empty: if the target has a new one.
    std::optional<bool> tests_logins{};
    int least_protocol = protocol_with_cluster_keys;  // of the upgraded agents
    bool lacks_standby = false;  // no synchronous standby of `current` streams as the change begins
};

// A membership version to store.
struct MembersVersion {
    enum class Base {
        stored,   // the newest version as it is, with its transition
        current,  // the configuration before the change
        target,
    };
    Base base = Base::stored;
    std::optional<Transition> transition{};
    bool proposes_witness = false;
    bool operator==(const MembersVersion&) const = default;
};

// The names appear in reports.
enum class ChangeStepKind { test_witness, prepare, do_without, list, count_on, activate, adopt, drop_slot };

struct ChangeStep {
    ChangeStepKind kind{};
    std::optional<MembersVersion> stores{};
    bool awaits_old_votes = false;  // first, until no vote counts that was given under an older version
    bool awaits_commits = false;    // afterwards, until enough standbys have all acknowledged commits
};

// Depends only on the stored state, so the plan of an interrupted change continues it.
std::vector<ChangeStep> plan_change(const ChangeRequest& request);

bool needs_login_test(const ChangeRequest& request);
// A third node joins an adaptive primary that is alone.
bool replaces_standby(const ChangeRequest& request);
// How many standbys have each acknowledged commit, as elections assume; 0 without sync.strict.
int guaranteed_standbys(const SyncRules& sync);
// The standbys that commits on that primary may wait for.
std::vector<NodeName> synchronous_candidates(const Policy& policy, const NodeName& primary);
// Whether the target makes commits wait for more standbys, or choose among fewer.
bool tightens_commits(const ChangeRequest& request);
std::vector<NodeName> names_without(std::vector<NodeName> names, const std::vector<NodeName>& others);

}  // namespace pgcm::failover
