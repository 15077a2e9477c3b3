#pragma once
// promote, demote, follow, sync-standby, switchover, pause and resume, as a person calls them. Each blocks until it is
// done.

#include "config/members.hpp"
#include "model/change_record.hpp"
#include "model/decision.hpp"
#include "model/view.hpp"
#include "server/operations.hpp"
#include "server/steps.hpp"

namespace pgcm::commands {

namespace asio = boost::asio;

struct CommandResult {
    View view;
    Reasons reasons;     // what was weighed; with force, what was overridden
    std::string action;  // "promote p2", "set synchronous_standby_names"
    OperationReport report;
};

using Progress = server::StepProgress;
using Agree = std::function<Result<void>(const std::string& plan)>;  // asked before anything is done
using NoteValues = std::function<void(const ValueChanges&)>;         // for the audit trail, before they change

struct Request {
    ActionKind kind{};             // promote, rejoin (demote), follow, set_sync_names
    std::optional<NodeName> to{};  // empty: the primary in view
    server::Method method = server::Method::automatic;
    bool force = false;
    std::string why{};  // of a forced promotion, for the journal; may be empty
    bool dry_run = false;
    Progress progress{};  // may be empty
    Agree agree{};        // may be empty
};

// Acts on the local node. Error: busy while another operation runs on this node; refused, where rules speak against it
// (`what` says which, in words and by name); what the operation says.
Result<CommandResult> by_hand(config::Config config, const Request& request);

struct SwitchoverOptions {
    std::optional<NodeName> to{};  // empty: the best standby
    milliseconds lasts{10'000};    // how long the request stands
    bool dry_run = false;
    Progress progress{};  // may be empty
    Agree agree{};        // may be empty
    bool force = false;   // also to a node that is not sound
};

// On any node's host: writes the request on the primary, and watches until the old primary streams from the new one.
// The agents do the work. Error: refused, where rules speak against it, here or as the primary's agent sees it; failed
// or timeout, where it was begun and another is primary than was asked for.
Result<CommandResult> switch_over(config::Config config, const SwitchoverOptions& options);

struct PauseRequest {
    bool ends = false;  // resume
    std::string why{};
    std::optional<milliseconds> lasts{};  // empty: until somebody resumes
    bool dry_run = false;
    bool force = false;  // a resume also ends the wait for another site
};

// On any node's host: writes the pause on the primary, or takes it out there; what is so already is told, and fine.
// Without a primary a pause is ended through the local agent, for all agents in reach. Error: refused where there is
// not one primary (for resume: where there are several, or none and this host has no agent); timeout, when an agent
// stays paused; what the server says.
Result<CommandResult> pause(config::Config config, const PauseRequest& request);

// Has exactly one of the changes.
struct MembersRequest {
    std::optional<NodeName> removes{};
    std::optional<config::Node> adds{};  // whose standby streams already
    struct Alteration {
        NodeName node;
        std::vector<std::string> keys;  // "priority=200", of its [[node]]
    };
    std::optional<Alteration> alters{};
    struct Reconfiguration {
        std::string action;                                                  // "set sync.strict=true"
        std::function<Result<config::Membership>(config::Membership)> edit;  // of the newest membership
    };
    std::optional<Reconfiguration> reconfigures{};
    std::optional<config::Witness> adds_witness{};
    std::optional<NodeName> removes_witness{};
    bool dry_run = false;
    Progress progress{};       // may be empty
    Agree agree{};             // may be empty
    NoteValues note_values{};  // may be empty
};

// On any node's host: changes the list of members that the cluster keeps (PROTOCOL.md, "Members"), one voter at a time,
// and returns when all agents in reach work by the new list. Can be called again after an interruption. Error: refused,
// with the rule that speaks against it; timeout, when the present list is not known to enough nodes.
Result<CommandResult> change_members(config::Config config, const MembersRequest& request);
// A skipped step of a join: what is left to do about a standby that is down.
inline constexpr std::string_view lost_standby_step = "lost_standby";

struct RebuildOptions {
    NodeName node;
    bool restarts = false;  // its server is only restarted; it may be the primary
    bool dry_run = false;
    Progress progress{};  // may be empty
    Agree agree{};        // may be empty
};

// On any node's host: asks the agent of that standby to copy it anew from the primary, or to restart its server, and
// waits for that. Error: refused, where there is no agent to do it, or no primary to copy.
Result<CommandResult> rebuild(config::Config config, const RebuildOptions& options);

struct SettingsRequest {
    std::vector<std::string> changes{};  // "max_connections=200"; empty: it only looks
    std::vector<std::string> resets{};   // "work_mem"
    bool restarts = false;               // also the servers that need it for a change
    bool dry_run = false;
    Progress progress{};                         // may be empty
    Agree agree{};                               // may be empty
    std::function<Result<void>()> lock_again{};  // a rolling restart ends all sessions of the command's lock
    NoteValues note_values{};                    // may be empty
};
struct Settings {
    std::vector<NodeName> nodes;  // that answered, the primary first
    std::vector<SettingRow> rows;
    OperationReport report;
};

// Compares the settings of all servers, and changes some everywhere, in the order that standbys need. After a failure
// or a signal, all changes are rolled back. Error: refused, when a node does not answer.
Result<Settings> settings(config::Config config, const SettingsRequest& request);

}  // namespace pgcm::commands
