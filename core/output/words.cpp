#include "output/words.hpp"

#include <fmt/format.h>

#include "model/instance_hint.hpp"
#include "output/units.hpp"

namespace pgcm::output {
namespace {

template <class E>
using Sentence = std::pair<E, std::string_view>;

// Patterns as sentence.hpp tells; in the order of the enum, which is checked below.
constexpr auto rules = std::to_array<Sentence<Rule>>({
    {Rule::primary_healthy, "{node|exactly one node} is primary and accepts connections"},
    {Rule::primary_alive_but_rejecting,
     "{node|the last primary} is alive but refuses connections[ for {since_ms} now][: {message}][ (SQLSTATE "
     "{sqlstate})]"},
    {Rule::primary_heard_by_standby,
     "{node|a standby} still receives from the primary[ {primary}][, last {age_ms} ago]"},
    {Rule::promotion_under_way, "{node|a standby} is being promoted by a switchover"},
    {Rule::no_primary, "no primary accepts connections[ for {since_ms} now]"},
    {Rule::many_primaries, "more than one node is primary[, {count} of them][: {names}]"},
    {Rule::no_local_node, "this host has no node of the cluster, so there is nothing to do on it"},
    {Rule::operation_running, "waiting for {operation|an operation} to finish on {node|this node}"},
    {Rule::members_changed,
     "the membership has changed[ to version {members}]; {node|this node} waits until its agent has loaded it"},
    {Rule::members_differ,
     "the agent of {node|another node} has other voters in its configuration, so that two nodes could get the lease; "
     "make "
     "pgcm.toml the same on every host, and reload the agents"},
    {Rule::operation_unfinished,
     "{operation|an operation} on {node|the node} was interrupted[ at step {step}][, attempt {attempts}], so its data "
     "directory may be incomplete; its agent, or `pgcm demote` on its host, resumes it when another node is primary"},
    {Rule::manual_mode,
     "failover.mode is manual, so the operator must promote {node|this node}: run `pgcm promote`, or with a lease set "
     "failover.mode = \"auto\" and reload its agent"},
    {Rule::retry_later, "{action|the action} failed and will be retried[ in {left_ms}]"},
    {Rule::hook_vetoed, "the hook before_promote of {node|this node} forbids its promotion[: {message}]"},
    {Rule::paused,
     "the cluster is paused by {by|somebody}[, for {since_ms} now][, {left_ms} left][: {why}]; nothing is started, "
     "stopped or promoted"},
    {Rule::pause_ends,
     "the pause[ by {by}] was ended on {node|this node} while there was no primary, and is removed now"},
    {Rule::primary_sick,
     "{node|the primary} is unhealthy[ ({why})][, and steps down for a healthy standby in {left_ms}]"},
    {Rule::no_healthier_standby, "no standby is known to be healthier, so the primary stays"},
    {Rule::leaves_lead_to_others,
     "this node is unhealthy[ ({why})] and defers to the other candidates[, {left_ms} left]"},
    {Rule::switchover_asked, "{by|somebody} asked for a switchover[ from {from}][ to {node}]"},
    {Rule::switchover_failed, "the switchover to {node|the standby} was tried and failed[: {message}]"},
    {Rule::not_streaming, "{node|the standby} does not stream from the primary[ {primary}]"},
    {Rule::target_lags, "{node|the standby} is {lag_bytes|far} behind the primary[, and {most_bytes} are allowed]"},
    {Rule::agent_missing, "the agent of {node|the node} is not connected; `pgcm watch` must run there"},
    {Rule::slots_behind, "{node|the standby} has not synchronized the failover slots of the primary yet[: {slots}]"},
    {Rule::lease_held, "{node|this node} holds the lease[, {votes} votes held][, {needed} needed][, {left_ms} left]"},
    {Rule::lease_expires,
     "the lease of {node|this node} is about to end or has ended[, {left_ms} left], so its server is stopped"},
    {Rule::lease_sought, "this node is acquiring the lease[: {votes} votes held][, {needed} needed][, {left_ms} left]"},
    {Rule::lease_ripens,
     "this node holds enough locks for the lease, but a new lock counts only after lease.ttl[: {votes} votes held][, "
     "{needed} needed]"},
    {Rule::lease_out_of_reach,
     "{node|this node} cannot get the lease now[: {within_reach} votes within reach][, {needed} needed]"},
    {Rule::lease_held_elsewhere, "{node|another node} holds {votes|a majority of the votes}"},
    {Rule::lease_never_held,
     "{node|the local server} is primary but its agent got no lease in time[: {votes} votes held][, {needed} needed]"},
    {Rule::lease_renewed_first, "the lease of {node|this node} is renewed once more before its server is started"},
    {Rule::higher_term,
     "another agent has asked for the lease with a higher term[, {term}][; the term of this node is {ours}], so this "
     "node has lost the lease"},
    {Rule::host_slept,
     "the clocks of the voters show that the host of {node|this node} was suspended, so its lease is not valid any "
     "more"},
    {Rule::promotes_without_lease,
     "a manual promotion has no lease[, {holder} holds it]; the agent of this node stops the new primary if it cannot "
     "acquire the lease"},
    {Rule::memory_lost, "{node|this node} has lost its state file, so it waits until it knows which node leads"},
    {Rule::rank_waits, "another standby with the same data goes first[, this one has rank {rank}][, {left_ms} left]"},
    {Rule::looks_again_with_lease, "{node|a voter} has voted, and is probed once more before the promotion"},
    {Rule::standbys_missing,
     "{node|the standby} may lack an acknowledged commit, so sync.strict forbids its promotion[; nodes confirmed to "
     "have no newer WAL: {in_hand}][ of {needed} required][, synchronous_standby_names was {names:q}]; start the "
     "missing nodes"},
    {Rule::standbys_enough,
     "{node|the standby} has every acknowledged commit[; nodes confirmed to have no newer WAL: {in_hand}][ of {needed} "
     "required][, synchronous_standby_names was {names:q}]"},
    {Rule::commits_may_be_lost,
     "{node|the standby} may lack an acknowledged commit[; nodes confirmed to have no newer WAL: {in_hand}][ of "
     "{needed} required][, synchronous_standby_names was {names:q}]"},
    {Rule::standbys_attached,
     "too few standbys have detached from the old primary[: {parted} detached][, {needed} needed]"},
    {Rule::standbys_parted,
     "the standbys have detached from {node|this server} for an election, so it cannot remain primary"},
    {Rule::gives_way_to_candidate,
     "this standby voted for {node|a candidate}[ in term {term}], and detaches from the old primary"},
    {Rule::promises_to_candidate, "promised[ term {term}] to candidate {node|of the election}"},
    {Rule::promises_sought, "{node|this node} needs more promises[: {given}][ of {needed}]"},
    {Rule::promises_out_of_reach,
     "too few standbys could elect {node|the target} while the primary is stopped[: {within_reach} run with their "
     "agent][, {needed} needed]; start the others"},
    {Rule::primary_missed_by_few, "too few nodes report the primary as unreachable[: {missed_by}][, {needed} needed]"},
    {Rule::agent_sees_to_it, "waiting for the agent of {node|the primary} to restart its server or hand over"},
    {Rule::mark_missing, "{node|the primary} has no promotion marker for its timeline yet"},
    {Rule::primary_without_lease,
     "{node|the primary} does not have the lease, so it cannot begin a switchover, and with sync.strict no standby "
     "begins to follow it"},
    {Rule::sync_not_ready,
     "synchronous_standby_names of {node|this standby} is not prepared for a promotion[: {from:q}][ instead of "
     "{to:q}]"},
    {Rule::waits_as_standby,
     "{node|the local server} was primary but has no lease, so it is started as a standby and waits"},
    {Rule::other_mark, "{node|the node} has diverged: its timeline[ {timeline}] comes from a different promotion"},
    {Rule::mark_awaited,
     "waiting for the promotion marker of {node|the primary}[ for timeline {timeline}], to rule out diverged WAL"},
    {Rule::vote_needed,
     "stopping {node|this node} is postponed, because the primary needs its vote[: {others} other votes][, {needed} "
     "needed]"},
    {Rule::candidate_lacks_wal,
     "{node|this node} is under repair or starting and promises nothing, because no standby is known to have all "
     "commits that it had acknowledged[, which is WAL up to {lsn} of term {term}]"},
    {Rule::rejoin_source_lost, "the rejoin is abandoned, because {node|its source} is no longer the primary"},
    {Rule::repair_from_standby,
     "this node is repaired from {node|a standby}, which has the newest WAL but is never promoted"},
    {Rule::primary_may_return,
     "the last primary may only be stalled or cut off, so the election waits for it[, {left_ms} left]"},
    {Rule::failover_after_running, "waiting for timing.failover_after before an election[, {left_ms} left]"},
    {Rule::network_down, "the network of {node|this host} is down[: {message}]"},
    {Rule::network_unknown, "could not check the network of {node|this host}[: {message}]"},
    {Rule::observation_stale, "waiting for a new probe of {node|a node}[, the last one is {age_ms} old]"},
    {Rule::never_saw_primary, "the lag of {node|the node} is unknown, because this agent has not seen a primary"},
    {Rule::nofailover, "{node|the node} is configured as nofailover"},
    {Rule::not_standby, "{node|the node} is not a standby[, its role is {role}]"},
    {Rule::not_primary, "{node|the node} is not a running primary"},
    {Rule::not_accepting, "{node|the node} does not accept connections[ ({reach})][: {message}]"},
    {Rule::position_unknown, "the WAL position of {node|the node} is unknown"},
    {Rule::promotion_unknown,
     "{node|this node} cannot determine the term of its current timeline, so its promise does not count; if no "
     "candidate has the same WAL, the operator must choose the next primary"},
    {Rule::replays_own_wal,
     "{node|a standby} is still replaying its local WAL after a start[, at {replayed}]; the election waits for its "
     "final position"},
    {Rule::candidate_awaited, "the election waits for {node|a standby}, which is restarting or being promoted"},
    {Rule::locked_out,
     "the other members rejected {node|this node} by pg_hba.conf, so it may have been removed and does not become "
     "primary"},
    {Rule::system_differs,
     "{node|the node} belongs to another cluster[: its system identifier is {system_identifier}][, not {expected}]"},
    {Rule::older_than_last_seen,
     "{node|the node} is on an older timeline than the last known primary[: timeline {timeline}][, last seen "
     "{last_timeline}]"},
    {Rule::lag_over_max,
     "{node|the node} is too far behind the last primary[: {lag_bytes}][, max_lag is {max_lag_bytes}]"},
    {Rule::better_standby,
     "{best|another standby}[ (timeline {best_timeline} at {best_lsn})] ranks above {node|the node}[ (timeline "
     "{timeline} at {lsn})] by WAL position, then priority, then node order"},
    {Rule::best_standby, "{node|the node} is the best standby[: timeline {timeline} at {lsn}]"},
    {Rule::only_standby, "{node|the node} is the only standby that can take over[: timeline {timeline} at {lsn}]"},
    {Rule::not_managed, "postgres.managed is off, so {node|the local server} is neither started nor stopped"},
    {Rule::local_process_runs,
     "the server of {node|this node} is running but does not accept connections[ ({reach})][: {message}]"},
    {Rule::postmaster_died, "the postmaster of {node|the local server} has died, and its backends prevent a start"},
    {Rule::logins_fail, "every login to {node|the local server} fails[: {message}][ (SQLSTATE {sqlstate})]"},
    {Rule::standby_hangs, "{node|the local standby} has not responded[ for {since_ms}], so it is restarted"},
    {Rule::not_serving,
     "{node|the local server} does not serve[ as {as}][: {message}][ (SQLSTATE {sqlstate})][, {left_ms} left]"},
    {Rule::remedies_spent,
     "{node|the local server} stays: a restart or failover cannot help, or was tried within the hour"},
    {Rule::replay_stalled, "{node|the standby} does not replay its WAL[ beyond {lsn}]"},
    {Rule::libraries_differ, "the collations or extensions of {node|the standby} do not match the data"},
    {Rule::not_routed, "clients could not reach {node|the standby} as the primary[: {message}]"},
    {Rule::site_awaited, "{node|this node} does not lead, because site {site|B} may have taken over"},
    {Rule::commits_kept, "{node|a node} keeps the commits that the takeover has left behind"},
    {Rule::local_unknown, "the state of the server of {node|this node} is not known[: {message}]"},
    {Rule::data_directory_missing, "the data directory of {node|this node} is missing or empty"},
    {Rule::broken_by_rewind,
     "a pg_rewind was interrupted on {node|this node}, so its data directory cannot be started"},
    {Rule::start_standby, "{node|the local server} is a standby that is down, and is started as one"},
    {Rule::standby_does_not_start,
     "{node|the local server} is a standby that exited before accepting connections[, {starts} times], so it is "
     "rewound or cloned"},
    {Rule::start_primary,
     "{node|the local server} was primary and no other primary is reachable, so it is started as primary"},
    {Rule::start_grace, "{node|the local server} was started a moment ago[, {left_ms} left to accept connections]"},
    {Rule::start_timed_out, "{node|the local server} has accepted no connection for primary_start_timeout"},
    {Rule::hand_over_after_crash,
     "{node|the local primary} is down and stays down, so that {to|a standby} can take over[, {left_ms} left]"},
    {Rule::former_primary_rejoins,
     "{node|the local server} was primary, but {primary|another node} is primary now, so it rejoins as a standby"},
    {Rule::another_primary_lives,
     "{node|another node} indicates that a primary[, {primary},] may be running[: {message}], so the local server is "
     "not started as a second one"},
    {Rule::conflict_wait, "two primaries: {keeps|the other} stays, {node|this one} steps down[ in {left_ms}]"},
    {Rule::conflict_keeps, "two primaries: {node|this one} stays, the other must step down"},
    {Rule::conflict_loses, "two primaries: {keeps|the other} stays, so {node|this one} becomes its standby"},
    {Rule::conflict_manual, "two primaries, and conflict.keep is manual: run `pgcm demote` on the one to discard"},
    {Rule::conflict_undecided,
     "two primaries, and the timeline or size that decides between them is unknown[ (conflict.keep = {keep})]"},
    {Rule::conflict_unelected,
     "two primaries, and {node|one of them} was not promoted by pgcm: run `pgcm demote` on the one to discard"},
    {Rule::follows, "this standby follows {node|the primary}"},
    {Rule::streams_by_other_name,
     "{node|the standby} streams with an application_name that is not its node's name[, {name}], so "
     "synchronous_standby_names does not match it; its primary_conninfo gets the node's name"},
    {Rule::follows_wrong_node, "{node|this standby} points at {from|no node}, not at {to|the primary}"},
    {Rule::not_streaming_yet,
     "this standby points at {node|the primary} but does not stream[, for {since_ms} now][; its slot {lost_slot} was "
     "invalidated, so it needs the archive or a re-clone]"},
    {Rule::stream_stalled,
     "the WAL that {node|the primary} has sent does not arrive[, nothing for {age_ms}], so the stream is restarted"},
    {Rule::diverged,
     "{node|this standby} has WAL that the primary does not have[: timeline {timeline} at {lsn}, the primary is on "
     "{primary_timeline}]"},
    {Rule::rebuild_asked, "{by|the operator} requested a re-clone of {node|this standby}"},
    {Rule::restart_asked, "{by|the operator} requested a restart of {node|this node}"},
    {Rule::retry_interval_high,
     "wal_retrieve_retry_interval of {node|this standby} is {from|high}, which delays a promotion[; {to} is enough]"},
    {Rule::replay_delay_differs,
     "recovery_min_apply_delay of {node|this standby}[, {from_ms},] differs from the configured delay[, {to_ms}]"},
    {Rule::replay_delayed,
     "{node|this delayed standby} replays its local WAL with the configured delay before it streams again"},
    {Rule::sync_right, "synchronous_standby_names of {node|the primary} needs no change[: {names:q}]"},
    {Rule::sync_changes, "synchronous_standby_names of {node|the primary} changes[ from {from:q}][ to {to:q}]"},
    {Rule::sync_degrade_wait,
     "commits on {node|the primary} wait for standbys that do not stream[: {names:q}]; they stop waiting[ in "
     "{left_ms}]"},
    {Rule::sync_strict_holds,
     "sync.strict holds synchronous_standby_names of {node|the primary}[ at {names:q}], so commits wait for a standby"},
    {Rule::sync_count_not_known,
     "commits continue to wait for as many standbys as before[ ({names:q})], until {node|a standby} knows the smaller "
     "number: its agent must run with the new sync.count"},
    {Rule::commits_would_wait,
     "commits on {node|the primary} would wait for synchronous standbys[: {within_reach} could stream][, {needed} "
     "needed]"},
    {Rule::continues_alone, "{node|the primary} commits without its standby, which cannot be elected meanwhile"},
    {Rule::sync_record_changes, "the sync record on {node|the third voter} changes[ to {to}]"},
    {Rule::sync_record_missing,
     "the third voter has no verified record that {node|the standby} is in sync[, or {message}]; the primary's agent "
     "writes one while that standby streams"},
    {Rule::out_of_sync,
     "{node|the standby} is recorded as out of sync; promoting it would lose the commits that {primary|the primary} "
     "has acknowledged alone[ since {since}]"},
    {Rule::slots_not_synced,
     "{node|this standby} does not synchronize the failover slots of the primary yet[, and has stale ones of its own: "
     "{slots}][: primary_conninfo has no {missing}]"},
    {Rule::standby_slots_change, "synchronized_standby_slots of {node|a node} changes[ to {to:q}]"},
});

constexpr auto alerts = std::to_array<Sentence<AlertCode>>({
    {AlertCode::no_primary,
     "no primary accepts connections; run `pgcm elect` to see which standby could be promoted, and what prevents it"},
    {AlertCode::many_primaries,
     "more than one node is primary[: {names}]; keep clients on one of them and turn the others into standbys"
     " (`pgcm demote`)"},
    {AlertCode::no_standby,
     "no standby accepts connections, so a failover is impossible; start a standby, or add one with `pgcm join`"},
    {AlertCode::node_unreachable,
     "{node|a node} does not accept connections[ ({reach})][: {message}][ (SQLSTATE {sqlstate})]; check its host and "
     "the network, and run `pgcm history` there"},
    {AlertCode::witness_unreachable,
     "the witness {node|of this cluster} cannot vote[ ({reach})][: {message}][ (SQLSTATE {sqlstate})]; check its "
     "server, its host and the network"},
    {AlertCode::not_following,
     "{node|a standby} does not stream from the primary[, it points at {upstream}]; see its log, or run `pgcm follow` "
     "there and, if that fails, `pgcm rebuild {node|NODE}`"},
    {AlertCode::lag,
     "{node|a standby} is {lag_bytes|far} behind the primary; check its disk and network, and pg_stat_activity for "
     "long queries"},
    {AlertCode::replay_paused,
     "replay is paused on {node|a standby}; resume it with SELECT pg_wal_replay_resume(), unless its log names "
     "settings that are too low: the server would stop"},
    {AlertCode::settings_too_low,
     "{setting|a setting} is {value|lower} on {node|a standby}, and {needed|higher} on the primary, so that PostgreSQL "
     "pauses the replay; set it to the primary's value there by ALTER SYSTEM SET and restart that server, and do not "
     "resume the replay"},
    {AlertCode::system_differs,
     "{node|a node} belongs to another cluster[: its system identifier is {system_identifier}][, not {expected}]; "
     "outside an upgrade, run `pgcm remove` or re-clone it"},
    {AlertCode::diverged,
     "{node|a standby} has WAL that the primary does not have[: timeline {timeline} at {lsn}, the primary is on "
     "{primary_timeline}][, begun by another promotion, {promotion}]; run `pgcm demote` there to rebuild it"},
    {AlertCode::lease_no_majority,
     "too few voters can vote[: {within_reach}][ of {voters}][, {needed} needed], so no node can acquire the lease; "
     "start the missing nodes and witnesses, run `pgcm alter --addresses` on each host if they have new addresses, or "
     "run `pgcm recover` if they are lost for good"},
    {AlertCode::lease_stranger,
     "a foreign session[ ({session})] holds the advisory lock of the lease on {node|a voter}, which therefore cannot "
     "vote; end it with pg_terminate_backend(), and give pgcm a database of its own (cluster.dbname)"},
    {AlertCode::lease_without_primary,
     "{node|a node} holds a majority of the votes[, {votes}][ with {needed} needed], but is not a running primary: it "
     "is being promoted or started, or its server hangs; if this lasts longer than timing.primary_start_timeout, run "
     "`pgcm history` there, or `systemctl stop pgcm-watch` until another node has taken over"},
    {AlertCode::primary_without_lease,
     "{node|the primary} does not hold a majority of the votes[: {votes} held][, {needed} needed], and its agent stops "
     "the server if it cannot get them; check that the agent runs"},
    {AlertCode::sync_degraded,
     "{node|the primary} has too few synchronous standbys[, {synchronous} of {wanted}][, synchronous_standby_names is "
     "{names:q}][, application names: {applications}]; start the standbys and their agents: until then commits wait "
     "(sync.strict) or exist on one node only"},
    {AlertCode::commits_wait,
     "a commit on {node|the primary} waits for a synchronous standby[, for {wait_ms} now][, synchronous_standby_names "
     "is {names:q}][, application names: {applications}]; start those standbys or see their logs, or accept "
     "unreplicated commits with `pgcm config set cluster.durability=relaxed`"},
    {AlertCode::writes_refused,
     "{node|the primary} refuses writes, because its default_transaction_read_only is on; turn it off by ALTER SYSTEM "
     "RESET and pg_reload_conf(), or where the configuration file or the role sets it"},
    {AlertCode::configuration_differs,
     "the configuration of the agent of {node|another node} differs from this host's[: {there} there][, {here} here]; "
     "make pgcm.toml and pgcm's version the same on every host, and run `systemctl reload pgcm-watch`"},
    {AlertCode::slot_retains_wal,
     "the slot {slot|of a standby} on {node|a node} retains {retained_bytes|a lot} of WAL; start its consumer, drop it "
     "with pg_drop_replication_slot(), or set max_slot_wal_keep_size"},
    {AlertCode::slot_lost,
     "the slot {slot|of a consumer} on {node|a node} was invalidated; run `pgcm rebuild` for a standby, or drop it and "
     "resynchronize its consumer"},
    {AlertCode::wal_grows,
     "pg_wal on {node|a node} has grown[ to {wal_bytes}][ in {wal_files} files]; check pg_stat_archiver, "
     "pg_replication_slots and the free space"},
    {AlertCode::clock_skew,
     "the clock of {node|a node} is off[ by {skew_ms}]; check its time synchronization with `timedatectl`"},
    {AlertCode::missing_grant,
     "pgcm may not read {fields|everything} on {node|a node}[ without {grant}]; `pgcm config check` prints the GRANT"},
    {AlertCode::disk_stalled, "the data directory of {node|this node} does not respond; check its storage and `dmesg`"},
    {AlertCode::disk_unwritable,
     "the server of {node|this node} cannot write to its disk[: {message}]; free disk space, or check whether the file "
     "system is read-only"},
    {AlertCode::answers_late,
     "{node|this node} responds slowly, even to its own agent; check its memory, CPU and disk load"},
    {AlertCode::packets_lost,
     "the network loses packets between {node|this node} and all others; check its interface with `ip -s link`"},
    {AlertCode::gave_way,
     "{node|a node} recently stepped down as primary because it was unhealthy; run `pgcm history` there for the cause"},
    {AlertCode::network_down,
     "the network of {node|this host} is down[: {message}]; check network.interface and network.arbiters"},
    {AlertCode::state_unwritable,
     "the state directory of {node|this node} is full or not writable[: {message}]; check the free space and "
     "permissions of state.dir"},
    {AlertCode::state_unreadable,
     "the state file of {node|this node} could not be read, so it is not elected before it has seen a primary; see "
     "`journalctl -u pgcm-watch` for the cause"},
    {AlertCode::guard_missing,
     "the guard of {node|this node} is not running, so nothing would stop the server if the agent froze; run "
     "`systemctl restart pgcm-watch` there"},
    {AlertCode::operation_failed,
     "{operation|an operation} failed on {node|this node}[: {message}]; run `pgcm history` there for details"},
    {AlertCode::paused,
     "the cluster is paused by {by|somebody}[, for {since_ms} now][, {left_ms} left][: {why}]; `pgcm resume` ends "
     "that"},
    {AlertCode::hook_failed,
     "the hook {hook|of the configuration} of {node|this node} failed[ on {event}][: {message}]; see `journalctl -u "
     "pgcm-watch` for its output"},
    {AlertCode::hook_vetoed,
     "the hook before_promote of {node|this node} forbids its promotion[: {message}]; solve the problem that the hook "
     "names, or remove the hook from the configuration and reload the agent"},
    {AlertCode::disk_full,
     "the data disk of {node|this node} is nearly full[: {free_bytes}][ of {size_bytes} free]; free disk space, and "
     "check pg_replication_slots and pg_stat_archiver for retained WAL"},
    {AlertCode::logical_slots_missing,
     "the logical slots of {node|the primary}[, {slots},] do not exist on {standbys|its standbys}, so their "
     "subscribers stop after a failover; recreate them on the new primary then, and drop the old ones, which retain "
     "WAL"},
    {AlertCode::agent_missing,
     "the agent of {node|a node} is not running or not responding, so that node takes no part in a failover; run "
     "`systemctl restart pgcm-watch` there"},
    {AlertCode::agent_status_hidden,
     "agents cannot exchange their status on {node|a node}, which slows a failover and hides alerts; run ALTER ROLE "
     "pgcm SET track_activities = on, keep track_activity_query_size at 512 or more, and reload the agents"},
    {AlertCode::hba_differs,
     "pg_hba.conf of {node|a standby} could lock clients out after a failover[: the rule in line {line} on {only_on} "
     "exists only there]; make the rules equal, and run SELECT pg_reload_conf()"},
    {AlertCode::binary_replaced,
     "the server of {node|a node} runs from a binary that was replaced or deleted; run `pgcm restart --rolling "
     "--pending`"},
    {AlertCode::wal_unarchived,
     "{node|a node} has saved WAL files that are missing in the archive[, in {path}]; archive them, then delete their "
     "directory, which `pgcm history` names there"},
    {AlertCode::wal_diverged,
     "{node|a node} had commits that the primary lacks, and their WAL was saved[ in {path}]; inspect it with "
     "pg_waldump, then delete its directory, which `pgcm history` names there"},
    {AlertCode::maintenance, "{node|a node} is in maintenance[ ({why})]; `pgcm resume NODE` ends that"},
    {AlertCode::operation_planned,
     "{title|an operation}[, requested by {by},] is {state|planned}[ for {not_before}][, at step {step}]"
     "[, which fails: {message}][; it goes on while the agent of {coordinator} runs][; `{rollback}` there undoes it]"
     "[; if it cannot go on, as when that host is lost, run `{abandon}` on each host]"
     "[, first on one with the old data, which loses {loses}][; `{cancel}` cancels it]"
     "[; `{wait}` follows it]; `pgcm operation` shows it"},
    {AlertCode::pooler_failed,
     "the agent of {node|a node} cannot control a pooler[: {message}]; run `pgcm pooler list` there"},
    {AlertCode::election_blocked,
     "{node|the best standby} is not promoted, because that could lose acknowledged commits: too few nodes can vouch "
     "for their WAL[, {able}][ with {needed} needed][; {holder} still renews a vote, so it is probably the primary, "
     "and only the link to it is down][; {starting} admits no login yet and may have more WAL: if its recovery stands "
     "still, choose that node, with `pg_ctl promote` first]; bring the missing nodes back, or make sure that they are "
     "down, accept "
     "the loss and run `pgcm promote --force` there"},
    {AlertCode::failover_impossible,
     "a failover may be impossible if the primary {node|of this cluster} is lost now[: {message}]; `pgcm elect "
     "--without {node|NODE}` explains it"},
    {AlertCode::commits_not_durable,
     "{setting|synchronous_commit} is {value|weakened}[ for {scope}] on {node|a node}, so a failover or a crash can "
     "lose acknowledged commits; turn it on with `pgcm settings`, ALTER ROLE or ALTER DATABASE"},
    {AlertCode::archive_failing,
     "{node|a node} has archived no WAL[ for {since_ms}] although some is ready, so pg_wal grows and backups are "
     "incomplete; see its server log for the error of archive_command"},
    {AlertCode::agent_cannot_connect,
     "the agent of {node|a node} is not connected to {server|a voter}, or gets no new login there, which a failover "
     "may need; run `pgcm probe` "
     "on the agent's host for the cause"},
    {AlertCode::replication_refused,
     "{node|a node} could not stream from another node after a failover[: {message}]; run `pgcm config check` there"},
    {AlertCode::server_exited,
     "the server of {node|a node} has exited with an error[: {message}]; correct that while its agent keeps starting "
     "it, or run `pgcm rebuild {node|NODE}` if its data is damaged"},
    {AlertCode::start_would_fail,
     "the server of {node|a node} would not start again[: {message}]; correct that file, undo a setting with `pgcm "
     "settings --reset SETTING`, or run `pgcm rebuild {node|NODE}`, on a primary after `pgcm switchover`"},
    {AlertCode::check_failed,
     "{node|a node} has a problem that would make a failover or a rejoin fail[: {message}]; run `pgcm config check` "
     "there"},
    {AlertCode::certificate_expires,
     "a certificate of {node|a node} needs renewal[: {message}]; replace it, and reload the server and the agent"},
    {AlertCode::configuration_rejected,
     "the agent of {node|a node} cannot use its configuration file[: {message}]; correct the file, and run "
     "`systemctl reload pgcm-watch` there"},
    {AlertCode::upgrade_unfinished,
     "a major upgrade is unfinished on {node|a node}, which keeps both copies of the data; run `pgcm upgrade "
     "--finish` when no rollback is needed"},
    {AlertCode::virtual_ip_failed,
     "the virtual IP address may not follow the primary[: {message}]; check network.virtual_ip and the log of the "
     "agent on {node|each node}"},
    {AlertCode::out_of_sync,
     "{node|the standby} is out of sync and is not promoted automatically: a forced promotion would lose the commits "
     "that {primary|the primary} has acknowledged alone[ since {since}][, after {lsn}][ ({lag_bytes} of WAL)]; start "
     "both nodes and their agents, and it catches up"},
    {AlertCode::archive_gap,
     "{node|a node} found that a former primary left WAL unarchived[: {message}]; repair the archive, or take a base "
     "backup"},
    {AlertCode::backup_failed,
     "backups do not work on {node|a node}[: {message}]; correct that, and run `pgcm backup now`"},
    {AlertCode::restore_unfinished,
     "{node|a node} keeps the data from before a restore; run `pgcm restore --finish` when no undo is needed"},
    {AlertCode::not_serving,
     "{node|a node} runs, but does not work[: {message}]; correct that, or run `pgcm rebuild {node|NODE}`, on a "
     "primary after `pgcm switchover`"},
    {AlertCode::wraparound,
     "{database|a database} on {node|the primary} has {left|few} {counter|transaction} IDs left, and without any every "
     "write fails[: VACUUM is held back by {holder}]; end what holds it back, and run VACUUM there"},
    {AlertCode::libraries_differ,
     "the libraries of {node|a node} do not match the data[: {message}]; install matching ones, or REINDEX and refresh "
     "the collation version once it is the primary"},
    {AlertCode::hba_restored,
     "pg_hba.conf of {node|a node} rejected the members, so pgcm restored its block; keep that block in configuration "
     "management"},
    {AlertCode::old_data_kept,
     "{node|a node} was cloned, but the primary may be the damaged node[: the old data is in {message}]; run "
     "pg_amcheck, then delete that directory"},
    {AlertCode::change_unfinished,
     "a change of the membership was interrupted; repeat that command, or the agent of {node|the primary} completes or "
     "undoes it after 30 s, unless the cluster is paused"},
    {AlertCode::not_routed,
     "clients cannot reach {node|a node} as the primary[: {message}]; correct that route, or run `pgcm alter "
     "{node|NODE} nofailover=true`"},
    {AlertCode::site_behind,
     "site {site|B} is behind the primary[ by {lag_bytes}][, for {lag_ms}][: {message}]; a takeover would lose those "
     "commits, so check the link and its nodes"},
    {AlertCode::site_awaited,
     "no node leads, because site {site|B} does not answer and may have taken over; if you are sure that it has not, "
     "run `pgcm resume --force`"},
    {AlertCode::commits_kept,
     "{node|a node} may have commits that the takeover has left behind[, up to {lsn}], and stays read-only; copy the "
     "rows that you need, then run `pgcm demote` on its host"},
    {AlertCode::site_split,
     "site {site|B} has both active and passive members; when they are up, run `pgcm switchover --site {active|NAME}`"},
});

constexpr auto actions = std::to_array<Sentence<ActionKind>>({
    {ActionKind::start, "start the server of {node|this node}"},
    {ActionKind::fence, "fence {node|this node}: stop all processes of its server"},
    {ActionKind::start_as_standby, "start the server of {node|this node} as a standby, without an upstream"},
    {ActionKind::promote, "promote {node|the local standby} to primary"},
    {ActionKind::mark, "write the promotion marker on {node|the primary}"},
    {ActionKind::detach, "detach {node|the local standby}, so that it confirms no more commits of the old primary"},
    {ActionKind::adopt,
     "point {node|the standby}, whose agent does not run, at this node, which is about to be promoted"},
    {ActionKind::follow, "point the local standby at {node|the primary}"},
    {ActionKind::rejoin, "turn the local server into a standby of {node|the primary}"},
    {ActionKind::set_sync_names, "set synchronous_standby_names of {node|the primary}[ to {value:q}]"},
    {ActionKind::set_retry_interval, "set wal_retrieve_retry_interval of {node|the local standby}[ to {value:q}]"},
    {ActionKind::set_replay_delay, "set recovery_min_apply_delay of {node|the local standby}[ to {value} ms]"},
    {ActionKind::give_way, "stop the unhealthy local primary, so that {node|a standby} takes over"},
    {ActionKind::switchover, "stop the local primary and hand over to {node|the standby}"},
    {ActionKind::decline_switchover, "decline the switchover to {node|the standby}[: {value}]"},
    {ActionKind::end_pause, "remove the pause from the catalog"},
    {ActionKind::restart, "restart the server of {node|this node}"},
    {ActionKind::sync_slots,
     "synchronize the failover slots of the primary to {node|the local standby}[, replacing its own {value}]"},
    {ActionKind::set_standby_slots, "set synchronized_standby_slots of {node|this node}[ to {value:q}]"},
    {ActionKind::stop, "stop the server of {node|this node}, which is stuck"},
    {ActionKind::verify_sync, "verify that commits wait for {node|the standby}, and that it has all earlier ones"},
});

// A sentence for each enumerator, in the enum's order: a new one without words does not compile.
template <class E, std::size_t n>
constexpr bool tells_all(const std::array<Sentence<E>, n>& sentences) {
    return std::equal(sentences.begin(), sentences.end(), enum_names<E>.begin(), enum_names<E>.end(),
                      [](const auto& sentence, const auto& name) { return sentence.first == name.first; });
}
static_assert(tells_all(rules));
static_assert(tells_all(alerts));
static_assert(tells_all(actions));
static_assert(std::all_of(alerts.begin(), alerts.end(), [](const auto& alert) {
    return alert.second.contains(';');  // what to do stands after it
}));

template <class E, std::size_t n>
std::string_view pattern_of(const std::array<Sentence<E>, n>& sentences, E which) {
    return sentences.at(static_cast<std::size_t>(which)).second;
}

// Where a host answers, neither it nor the network is the matter.
std::optional<std::string_view> special_advice(const Alert& alert) {
    const auto has = [&](const Fact& fact) { return std::ranges::contains(alert.facts, fact); };
    const auto has_reach = [&](Reach reach) { return has({"reach", std::string(name_of(reach))}); };
    if (has({"hosts_respond", true})) return "; their hosts respond, so see the other alerts for the cause";
    if (has({"login_failed", true}))
        return "; every server rejects this host's login, so the cluster may be healthy: check the password file here";
    if (has({"may_be_held", true})) return "; an unfinished operation may hold it: see `pgcm operation`";
    if (std::ranges::contains(alert.facts, "unready", &Fact::key))
        return "; their copies are not usable yet: let the subscribers run, and check the standbys' wal_level and logs";
    if (has({"starting", true}))
        return "; it is starting: see its log, and check hot_standby there and, on the primary, for a transaction with "
               "over 64 subtransactions";
    if (alert.code == AlertCode::node_unreachable && has_reach(Reach::refused))
        return "; its host responds, but the server is down: see its log and `pgcm history` there, and run `pgcm "
               "rebuild {node|NODE}` if its data is damaged";

    // Damage can look like anything, such as a wrong password or a start that does not end.
    constexpr auto too_many_connections = "53300";
    const bool may_be_damaged =
        std::ranges::contains(alert.facts, "sqlstate", &Fact::key) && !has({"sqlstate", too_many_connections});
    if (alert.code == AlertCode::node_unreachable && has_reach(Reach::rejecting) && may_be_damaged)
        return "; check its server log, and run `pgcm config check`, or `pgcm rebuild {node|NODE}` if it is a damaged "
               "standby";

    const bool of_reach = alert.code == AlertCode::node_unreachable || alert.code == AlertCode::witness_unreachable;
    if (of_reach && has_reach(Reach::rejecting)) return "; check its server log, and run `pgcm config check`";
    return std::nullopt;
}

// Removes that fact, and returns its text.
std::string take_fact(Facts& facts, std::string_view key) {
    const auto fact = std::ranges::find(facts, key, &Fact::key);
    if (fact == facts.end()) return {};
    const auto* text = std::get_if<std::string>(&fact->value);
    auto taken = text != nullptr ? *text : "";
    facts.erase(fact);
    return taken;
}

// failover_impossible carries a reason: its rule, the node that it is about, and its facts.
Facts facts_to_tell(const Alert& alert) {
    auto facts = alert.facts;
    take_fact(facts, "hosts_respond");
    take_fact(facts, "may_be_held");
    take_fact(facts, "login_failed");
    take_fact(facts, "unready");
    if (alert.code != AlertCode::failover_impossible) return facts;

    const auto rule = from_name<Rule>(take_fact(facts, "rule"));
    const auto about = NodeName::make(take_fact(facts, "about"));
    if (!rule) return facts;
    return {{"message", words(Reason{*rule, about ? std::optional{*about} : std::nullopt, facts})}};
}

}  // namespace

std::string words(const Reason& reason) {
    return fill(pattern_of(rules, reason.rule), reason.node, reason.facts);
}

std::string words(const Alert& alert) {
    // Facts that the sentence has no gap for stand before what to do.
    const auto pattern = pattern_of(alerts, alert.code);
    const auto semicolon = pattern.rfind(';');
    const auto advice = special_advice(alert).value_or(pattern.substr(semicolon));
    return fill(pattern.substr(0, semicolon), alert.node, facts_to_tell(alert)) +
           fill(hint_for_instance(std::string{advice}, alert.instance), alert.node, {});
}

std::string words(const Action& action) {
    // The id of a request, or the code of a cause.
    const bool is_internal =
        action.kind == ActionKind::switchover || action.kind == ActionKind::follow || action.kind == ActionKind::rejoin;
    const bool has_value = action.kind == ActionKind::set_sync_names || (!action.value.empty() && !is_internal);
    return fill(pattern_of(actions, action.kind), action.node, has_value ? Facts{{"value", action.value}} : Facts{});
}

std::string names_of(const std::vector<Action>& begun) {
    return joined(begun, [](const Action& action) { return name_of(action.kind); });
}

std::string words(Verdict verdict) {
    if (verdict == Verdict::many_primaries) return "more than one primary";
    return verdict == Verdict::no_primary ? "no primary" : std::string{name_of(verdict)};
}

}  // namespace pgcm::output
