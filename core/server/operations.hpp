#pragma once
// The operations on the local server. A dry run lists the same steps as the operation, and does none of them.

#include "model/needed_agents.hpp"
#include "postgres/session.hpp"
#include "server/local_server.hpp"

namespace pgcm::server {

using postgres::Conninfo;
class ServerConnection;

// What an operation works with. The references outlive it.
struct Site {
    NodeName node;
    LocalServer& server;
    postgres::Resolver& resolver;
    Conninfo local;                        // how the local server is reached
    milliseconds command_timeout{60'000};  // of each step but the copying ones, which may stall for 10 times that
    milliseconds follow_check_after{15'000};
    // Called when a step begins, gets on and ends. May be empty.
    std::function<void(const Step&)> progress{};
    bool dry_run = false;
    // An operation may leave restore_command restricted, because the agent resumes it when the failover is over.
    bool agent_resumes_archive = false;
    std::optional<Lsn> primary_reached{};  // the last position at which the agent saw the primary write
    // Whether that node has stopped answering the agent's probes (lost_node.hpp). Empty: only timeouts end a wait.
    std::function<bool(const NodeName&)> is_lost{};
};

// All operations: the error says at which step it ended; `interrupted` when the coroutine was cancelled on the way
// (or the cancellation is thrown on, as Asio does). They can be run again from any point.

struct PromoteRequest {
    std::vector<std::string> slots;  // physical slots that the peers will need
    // Asked just before pg_promote is called: whether the node may still be promoted. Empty: yes.
    std::function<bool()> allowed{};
    // Of the mark that the promotion leaves in the catalog (postgres/role_settings), which tells two promotions to one
    // timeline apart (FACTS.md 1). Empty: no mark.
    std::string mark_id{};
    std::uint32_t term = 0;
    // Only while a session of this application_name lives on the local server (handover_session). Empty: always.
    std::string only_while{};
    bool only_mark = false;                          // the local server is primary, and lacks the mark
    std::shared_ptr<ServerConnection> connection{};  // to the local server, already open. Null: a new one
};
// Makes the local standby a primary: replay resumed (FACTS.md 22), pg_promote, waits until it is out of recovery. The
// slots and the CHECKPOINT that follow are best effort. A server that is out of recovery already is left alone.
asio::awaitable<Result<OperationReport>> promote(Site& site, PromoteRequest request);

struct HandOverRequest {
    NodeName to;
    Conninfo target;  // how its server is reached
    std::string id;   // of the request for this switchover
    // From the stop until the target has all WAL. The stop itself, and the promotion, may end half as much later.
    milliseconds patience;
    // From the permission to promote until the target is primary, at most.
    milliseconds promoted_within;
    // Asked just before the stop: whether the switchover may still begin. Empty: yes.
    std::function<bool()> allowed{};
    // Called once the local server is certainly stopped and the target has all of its WAL: gives the lease to the
    // target. May be empty.
    std::function<void()> release{};
    // False once somebody has started the local server after that: the permission is withdrawn. Empty: nobody has.
    std::function<bool()> still_stopped{};
    // Asked before the permission is given: whether this node still has the lease, which a suspended host may have
    // lost. Empty: yes.
    std::function<bool()> leads{};
    std::string slot{};                     // the local server's, on the target; empty: none
    std::vector<std::string> peer_slots{};  // those of other nodes: dropped here when idle, once this is a standby
    // Standbys whose agents point them at the target. The server is stopped when they have, or after a short wait.
    std::vector<NodeName> cascading{};
    // Called just before the stop: makes the poolers hold their clients. An error ends the switchover. May be empty.
    std::function<asio::awaitable<Result<void>>()> pause_clients{};
    NeededAgents agents{};
};
// The old primary's part of a switchover: stops the local server, sees that the target has all of its WAL, permits the
// target's promotion, waits until the target is primary, and makes the local server its standby. After an error the
// local server stays as it is then, as a rule stopped; the rules decide whether it is started again. operation.json is
// written before the first step.
asio::awaitable<Result<OperationReport>> hand_over(Site& site, HandOverRequest request);

// Writes a setting of pgcm's role (postgres/role_settings) into the primary's catalog; an empty text removes it.
asio::awaitable<Result<void>> keep_role_setting(ServerConnection& primary, std::string_view setting, std::string text);

struct FollowRequest {
    NodeName to;
    Conninfo upstream;                      // how we reach that primary
    std::string slot;                       // ours on it; empty: none
    std::vector<std::string> peer_slots{};  // those of other nodes: dropped here when idle
    bool of_candidate = false;              // `to` is a standby that is about to be promoted
    bool relays = false;                    // `to` is a standby that stays one, and may be a moment behind
    std::optional<Conninfo> former{};       // where the standby streamed from: its slot there is dropped
    bool slot_exists = false;               // the last probe of `to` showed `slot`
    milliseconds round_trip{0};             // to `to`, at most
};
// Points the local standby at the primary. Settings of the present primary_conninfo other than host and port stay. Its
// slot is made first where it is missing or lost.
// Refused: the local server is no standby, the other one is no primary, or it belongs to another system. Also refused
// where only a clone helps: the standby points at the primary already, does not stream, and its slot has lost WAL.
asio::awaitable<Result<OperationReport>> follow(Site& site, FollowRequest request);

// The same for a standby that runs, but admits no login. It waits while the recovery advances, and does nothing if that
// ends the start. Error: `parted` also when pg_wal lacks segments.
asio::awaitable<Result<OperationReport>> follow_before_login(Site& site, FollowRequest request);

// follow() in the middle of an election, by one reload: the local standby leaves its upstream for a standby that has
// all of its WAL and is about to be promoted. Returns once it streams from there. 13 and later.
asio::awaitable<Result<OperationReport>> turn_to(Site& site, FollowRequest request);

// Ends the stream of the local standby and empties its primary_conninfo, so that its acknowledgements commit nothing on
// the old primary any more. follow() finds the old value in the state directory.
asio::awaitable<Result<OperationReport>> detach(Site& site);

// Has the primary's logical slots copied to the local standby (17 and later), and drops its own ones of these names,
// which it has from when it was primary. Gives back what was done.
asio::awaitable<Result<std::string>> sync_slots(Site& site, std::string own);

struct AdoptRequest {
    NodeName node;
    Conninfo standby;   // how we reach it
    Conninfo self;      // how it reaches the local server
    std::string slot;   // its own, which the local server gets; empty: none
    std::string tag{};  // the promise that is made for it (model/promise_tag.hpp); empty: none
};
// Points a standby whose agent is gone at the local server, by SQL alone, and sees that it streams from here: then it
// acknowledges nothing to the old primary. The local server may be a standby itself. Refused before PostgreSQL 13.
asio::awaitable<Result<OperationReport>> adopt(Site& site, AdoptRequest request);

// Standbys whose votes the primary needs are stopped one after the other.
struct RebuildLock {
    std::int32_t lock_class = 0;             // of an advisory lock on the primary, held while the local server is down
    std::function<bool()> spares_vote = {};  // whether the primary can do without this vote now; empty: yes
};

// `clone`: all of settings' methods but rewind.
enum class Method { automatic, rewind, basebackup, pgbackrest, barman, clone };
struct RejoinRequest {
    NodeName to;
    Conninfo upstream;
    std::string slot;
    Method method = Method::automatic;          // automatic: settings' methods, in their order
    std::vector<std::string> peer_slots;        // those of other nodes: dropped here when idle, once this is a standby
    std::string why;                            // for operation.json
    std::optional<RebuildLock> rebuild_lock{};  // for a standby that runs; empty: nobody votes
    // A standby that pg_basebackup copies in the place of the primary. Empty: none.
    std::optional<Conninfo> copied{};
    // The local server lost a conflict of two primaries: its diverged WAL is saved until the operator removes it.
    bool after_conflict = false;
    // Before the data is overwritten, the limit of its acknowledged commits is noted, so that the agent can still give
    // promises. Not for a command, which could start the server behind the back of such a promise.
    bool notes_acknowledged = false;
    bool is_behind_fork = false;     // a running standby has no WAL beyond the primary's history, so no rewind helps
    std::optional<Term> wal_term{};  // of the local WAL; empty: not known
    bool accepts_standby = false;    // `to` may be a standby that has all WAL, while the cluster has no primary
    std::optional<Timeline> standby_timeline{};  // that such a standby replays; empty: that of its last restartpoint
    bool keeps_old_data = false;  // the source may be the damaged node, so a clone sets the old directory aside
    std::size_t kept_copies = 0;  // that earlier clones have set aside
    bool keeps_commits = false;   // it fails as ErrorCode::parted, and changes nothing, if it may discard a commit
};
// Makes the local server a standby of the primary, whatever it was before. Changes nothing before it is known that the
// other server is a primary of the same system, and that one of the methods is possible. operation.json tells how far
// it is, so that a rejoin that was killed goes on.
asio::awaitable<Result<OperationReport>> rejoin(Site& site, RejoinRequest request);

// ALTER SYSTEM, reload, and sees it take effect within 2 s.
asio::awaitable<Result<void>> set_synchronous_standby_names(postgres::Session& session, std::string value,
                                                            milliseconds timeout);
// ALTER SYSTEM, and reload.
asio::awaitable<Result<void>> set_parameter(postgres::Session& session, std::string parameter, std::string value,
                                            milliseconds timeout);
// wal_retrieve_retry_interval to 100 ms (FACTS.md 23).
asio::awaitable<Result<void>> set_retry_interval(postgres::Session& session, milliseconds timeout);

// What stands for {data_dir}, {slot}, {primary_conninfo} and {node} in commands. The conninfo goes without password.
Placeholders placeholders_for(const ServerSettings& settings, const NodeName& node, const Conninfo& primary_conninfo);

// The primary_conninfo of `node` towards `upstream`: host and port of upstream, application_name of the node, what
// replication_conninfo says, and of the rest what `current` (its present value, may be empty) says. Without either of
// the two, upstream's own user, password and TLS settings.
Conninfo replication_conninfo(const Conninfo& current, const Conninfo& upstream, const std::string& replication,
                              const NodeName& node);

}  // namespace pgcm::server
