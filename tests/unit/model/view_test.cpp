#include "model/view.hpp"
#include "model/relay.hpp"

#include <gtest/gtest.h>

namespace pgcm {
namespace {

NodeName named(std::string_view text) {
    return NodeName::make(text).value();
}

Observation node(std::string_view name, Role role, std::uint32_t timeline, std::uint64_t lsn) {
    Observation seen;
    seen.node = named(name);
    seen.reach = Reach::accepting;
    seen.role = role;
    seen.timeline = Timeline{timeline};
    (role == Role::primary ? seen.written : seen.received) = Lsn{lsn};
    return seen;
}

Policy two_nodes() {
    Policy policy;
    policy.nodes = {{named("a"), 100, false, {{"a", 5432}, {"10.0.0.1", 5432}}},
                    {named("b"), 100, false, {{"b", 5433}}}};
    return policy;
}

TEST(Position, is_the_furthest_that_a_node_has) {
    auto standby = node("b", Role::standby, 1, 0x4000);
    EXPECT_EQ(position(standby), Lsn{0x4000});
    standby.replayed = Lsn{0x5000};  // received went back to the segment's start at a restart
    EXPECT_EQ(position(standby), Lsn{0x5000});
    standby.received = Lsn{0x6000};
    EXPECT_EQ(position(standby), Lsn{0x6000});
    standby.received.reset();
    EXPECT_EQ(position(standby), Lsn{0x5000});
    standby.replayed.reset();
    EXPECT_FALSE(position(standby));
}

TEST(Position, of_a_primary_is_what_it_wrote) {
    auto primary = node("a", Role::primary, 1, 0x4000);
    primary.replayed = Lsn{0x9000};  // of its time as a standby
    EXPECT_EQ(position(primary), Lsn{0x4000});
    primary.written.reset();
    EXPECT_FALSE(position(primary));
}

TEST(PointsAt, compares_host_and_port_with_all_addresses) {
    const auto policy = two_nodes();
    auto standby = node("b", Role::standby, 1, 0);
    EXPECT_FALSE(points_at(standby, policy.nodes[0])) << "unknown is no";
    EXPECT_EQ(upstream_of(standby, policy), nullptr);
    standby.upstream = Address{"10.0.0.1", 5432};
    EXPECT_TRUE(points_at(standby, policy.nodes[0]));
    EXPECT_EQ(upstream_of(standby, policy), &policy.nodes[0]);
    standby.upstream = Address{"a", 5433};
    EXPECT_FALSE(points_at(standby, policy.nodes[0])) << "another server on that host";
    EXPECT_EQ(upstream_of(standby, policy), nullptr);
}

TEST(Streams, is_seen_by_the_standby) {
    const auto policy = two_nodes();
    const auto primary = node("a", Role::primary, 1, 0);
    auto standby = node("b", Role::standby, 1, 0);
    standby.upstream = Address{"a", 5432};
    EXPECT_FALSE(streams(standby, primary, policy)) << "no walreceiver";
    standby.wal_receiver = WalReceiver{};
    standby.wal_receiver->status = "waiting";
    EXPECT_FALSE(streams(standby, primary, policy));
    standby.wal_receiver->status = "streaming";
    EXPECT_TRUE(streams(standby, primary, policy));
    standby.upstream = Address{"elsewhere", 5432};
    EXPECT_FALSE(streams(standby, primary, policy)) << "from somebody else";
}

TEST(Streams, not_by_the_walsender_from_before_a_reboot) {
    const auto policy = two_nodes();
    auto primary = node("a", Role::primary, 1, 0);
    primary.replicas = {{"b", {}, "streaming", {}, {}, {}, {}}};
    auto standby = node("b", Role::standby, 1, 0);
    standby.primary_conninfo = "host=a";
    EXPECT_FALSE(streams(standby, primary, policy));
    standby.wal_receiver.emplace().status = "streaming";
    EXPECT_FALSE(streams(standby, primary, policy)) << "it is about to be refused its slot";
    standby.wal_receiver->status = "connecting";
    EXPECT_FALSE(streams(standby, primary, policy)) << "the same on 19";
    standby.wal_receiver->status = "restarting";
    EXPECT_TRUE(streams(standby, primary, policy)) << "it is changing to the next timeline";
    standby.wal_receiver->status = "streaming";
    standby.wal_receiver->message_age = 0ms;
    EXPECT_TRUE(streams(standby, primary, policy));

    standby = node("b", Role::unknown, 1, 0);
    standby.reach = Reach::rejecting;
    standby.sqlstate = "57P03";
    EXPECT_FALSE(streams(standby, primary, policy)) << "it is starting";
    standby.sqlstate = "53300";
    EXPECT_TRUE(streams(standby, primary, policy)) << "it is only out of connections";
}

TEST(Streams, is_seen_by_the_primary) {
    const auto policy = two_nodes();
    auto primary = node("a", Role::primary, 1, 0);
    const auto standby = node("b", Role::standby, 1, 0);
    Replica replica;
    replica.application_name = "b";
    const auto with = [&](std::optional<std::string> state) {
        replica.state = std::move(state);
        primary.replicas = std::vector{replica};
        return streams(standby, primary, policy);
    };
    EXPECT_TRUE(with("streaming"));
    EXPECT_TRUE(with("catchup"));
    EXPECT_TRUE(with(std::nullopt)) << "a role that may not read the state sees the row all the same";
    EXPECT_FALSE(with("startup"));
    EXPECT_FALSE(with("backup")) << "a pg_basebackup under the standby's name is no stream";
    replica.application_name = "walreceiver";
    EXPECT_FALSE(with("streaming")) << "somebody else";
}

TEST(Streams, from_the_primary_by_another_of_its_names) {
    const auto policy = two_nodes();
    auto primary = node("a", Role::primary, 2, 0);
    auto standby = node("b", Role::standby, 2, 0);
    standby.upstream = Address{"db.example.org", 5432};
    standby.wal_receiver = WalReceiver{};
    standby.wal_receiver->status = "streaming";
    standby.wal_receiver->timeline = Timeline{2};
    Replica replica;
    replica.application_name = "walreceiver";
    replica.state = "streaming";
    primary.replicas = std::vector{replica};
    EXPECT_TRUE(streams(standby, primary, policy));
    EXPECT_FALSE(is_named(standby, primary));
    primary.replicas->front().application_name = "pg_receivewal";
    EXPECT_FALSE(streams(standby, primary, policy)) << "that is no standby";
    primary.replicas->front().application_name = "walreceiver";
    standby.wal_receiver->timeline = Timeline{1};
    EXPECT_FALSE(streams(standby, primary, policy)) << "another primary's";
}

// It connects again and again: each time its walreceiver says "streaming" and the primary's walsender "catchup".
TEST(Streams, not_by_a_slot_that_has_lost_wal) {
    const auto policy = two_nodes();
    auto primary = node("a", Role::primary, 1, 0x9000);
    auto standby = node("b", Role::standby, 1, 0x4000);
    standby.upstream = Address{"a", 5432};
    standby.wal_receiver.emplace();
    standby.wal_receiver->status = "streaming";
    primary.replicas = {{"b", {}, "catchup", {}, {}, {}, {}}};
    EXPECT_TRUE(streams(standby, primary, policy));
    primary.inventory.emplace();
    primary.inventory->slots = {{"pgcm_a", true, false, {}, {}, "lost"}, {"pgcm_b", true, false, {}, {}, "reserved"}};
    EXPECT_FALSE(slot_is_lost(standby, primary, policy));
    EXPECT_TRUE(streams(standby, primary, policy));
    primary.inventory->slots->back().wal_status = "lost";
    EXPECT_TRUE(slot_is_lost(standby, primary, policy));
    EXPECT_FALSE(streams(standby, primary, policy));
    primary.replicas->clear();
    EXPECT_FALSE(streams(standby, primary, policy));
    primary.replicas = {{"b", {}, "streaming", {}, {}, {}, {}}};
    EXPECT_TRUE(streams(standby, primary, policy)) << "without it, for it has all";
    primary.replicas->front().state.reset();
    EXPECT_TRUE(streams(standby, primary, policy)) << "what may not be seen is no proof";
}

TEST(Streams, not_by_a_slot_that_is_not_there) {
    const auto policy = two_nodes();
    auto primary = node("a", Role::primary, 1, 0x9000);
    auto standby = node("b", Role::standby, 1, 0x4000);
    standby.upstream = Address{"a", 5432};
    standby.wal_receiver.emplace();
    standby.wal_receiver->status = "streaming";
    primary.replicas.emplace();
    primary.inventory.emplace();
    primary.inventory->slots = {{"pgcm_a", true, false, {}, {}, {}}};
    EXPECT_TRUE(streams(standby, primary, policy)) << "it asks for none";
    standby.primary_slot_name = "pgcm_b";
    EXPECT_FALSE(streams(standby, primary, policy));
    primary.replicas = {{"b", {}, "catchup", {}, {}, {}, {}}};
    EXPECT_TRUE(streams(standby, primary, policy)) << "it was made since";
    primary.replicas->clear();
    primary.inventory->slots->push_back({"pgcm_b", true, false, {}, {}, {}});
    EXPECT_TRUE(streams(standby, primary, policy));
}

TEST(Diverged, compares_positions_with_the_fork) {
    auto primary = node("b", Role::primary, 3, 0x9000);
    primary.history = std::vector<TimelineSwitch>{{Timeline{1}, Lsn{0x5000}}, {Timeline{2}, Lsn{0x7000}}};
    EXPECT_EQ(diverged(node("c", Role::standby, 1, 0x5000), primary), false);
    EXPECT_EQ(diverged(node("c", Role::standby, 1, 0x5001), primary), true);
    EXPECT_EQ(diverged(node("c", Role::standby, 2, 0x7000), primary), false);
    EXPECT_EQ(diverged(node("c", Role::standby, 2, 0x7001), primary), true);
    EXPECT_EQ(diverged(node("c", Role::standby, 3, 0xA000), primary), false) << "the same timeline";
    EXPECT_EQ(diverged(node("c", Role::standby, 4, 0x1000), primary), true) << "a timeline of the future";
    primary.history = std::vector<TimelineSwitch>{{Timeline{2}, Lsn{0x7000}}};
    EXPECT_EQ(diverged(node("c", Role::standby, 1, 0x1000), primary), true) << "not among the ancestors";
}

TEST(Diverged, may_be_unknown) {
    auto primary = node("b", Role::primary, 2, 0x9000);
    auto standby = node("c", Role::standby, 1, 0x5000);
    EXPECT_EQ(diverged(standby, primary), std::nullopt) << "no history seen";
    primary.history.emplace();
    standby.received.reset();
    EXPECT_EQ(diverged(standby, primary), std::nullopt) << "no position";
    standby.received = Lsn{0x5000};
    standby.timeline.reset();
    EXPECT_EQ(diverged(standby, primary), std::nullopt) << "no timeline";
}

TEST(Primaries, are_accepting_and_of_this_cluster) {
    View view;
    view.nodes = {node("a", Role::primary, 1, 0), node("b", Role::primary, 1, 0), node("c", Role::standby, 1, 0),
                  node("d", Role::primary, 1, 0), node("e", Role::primary, 1, 0)};
    view.nodes[0].system_identifier = 7;
    view.nodes[1].system_identifier = 8;
    view.nodes[3].reach = Reach::rejecting;
    const auto serving = primaries(view, 7);
    ASSERT_EQ(serving.size(), 2u);
    EXPECT_EQ(serving[0]->node, named("a"));
    EXPECT_EQ(serving[1]->node, named("e")) << "an unknown identifier is no foreign one";
    EXPECT_EQ(primaries(view, std::nullopt).size(), 3u);
}

TEST(ClusterSystem, is_what_was_known_then_the_local_then_the_first) {
    View view;
    view.nodes = {node("a", Role::standby, 1, 0), node("b", Role::standby, 1, 0)};
    EXPECT_FALSE(cluster_system(view));
    view.nodes[0].system_identifier = 1;
    view.nodes[1].system_identifier = 2;
    EXPECT_EQ(cluster_system(view), 1u);
    view.local = named("b");
    EXPECT_EQ(cluster_system(view), 2u);
    view.host = LocalHost{};
    view.host->system_identifier = 3;
    EXPECT_EQ(cluster_system(view), 3u);
    EXPECT_EQ(cluster_system(view, 4), 4u);
}

// A standby of the primary a by its own name, or by another one.
Replica fed(std::string name, std::optional<std::string> state = "streaming") {
    Replica replica;
    replica.application_name = std::move(name);
    replica.state = std::move(state);
    return replica;
}

TEST(CanBeSynchronous, only_by_its_own_name_where_names_are_listed) {
    auto policy = two_nodes();
    auto primary = node("a", Role::primary, 1, 0);
    auto standby = node("b", Role::standby, 1, 0);
    standby.upstream = Address{"a", 5432};
    standby.wal_receiver.emplace();
    standby.wal_receiver->status = "streaming";
    primary.replicas = {fed("walreceiver")};
    const auto may = [&](SyncMode mode) {
        policy.sync_mode = mode;
        return can_be_synchronous(standby, primary, policy);
    };
    EXPECT_TRUE(may(SyncMode::automatic)) << "'*' means everybody";
    EXPECT_FALSE(may(SyncMode::quorum));
    EXPECT_FALSE(may(SyncMode::priority));
    primary.missing = {{"wal_bytes", "pg_monitor"}};
    EXPECT_FALSE(may(SyncMode::quorum));
    primary.missing = {{"replicas", "pg_monitor"}};
    EXPECT_TRUE(may(SyncMode::quorum)) << "its name cannot be read";
    primary.missing.clear();
    primary.replicas.reset();
    EXPECT_TRUE(may(SyncMode::priority)) << "nobody looked";
    primary.replicas = {fed("b")};
    EXPECT_TRUE(may(SyncMode::quorum));
    standby.reach = Reach::silent;
    EXPECT_FALSE(may(SyncMode::quorum));
}

TEST(CountsOnSilent, while_the_primary_feeds_somebody_who_does_not_answer) {
    const auto policy = two_nodes();
    View view;
    view.nodes = {node("a", Role::primary, 1, 0), node("b", Role::standby, 1, 0)};
    auto& primary = view.nodes[0];
    auto& standby = view.nodes[1];
    const auto counts = [&](Replica replica) {
        primary.replicas = {std::move(replica)};
        return counts_on_silent(primary, view, policy);
    };
    EXPECT_FALSE(counts(fed("b"))) << "it answers";
    standby.reach = Reach::silent;
    EXPECT_TRUE(counts(fed("b")));
    EXPECT_FALSE(counts(fed("b", "startup")));
    EXPECT_TRUE(counts(fed("walreceiver"))) << "that may be b";
    EXPECT_FALSE(counts(fed("walreceiver", "backup")));
    for (const auto* const copy : {"pg_basebackup", "pg_receivewal", "pgcm-clone/b"})
        EXPECT_FALSE(counts(fed(copy))) << copy;
    auto clone_with_slot = fed("pgcm-clone/b");
    clone_with_slot.flushed = Lsn{1};
    EXPECT_FALSE(counts(clone_with_slot));
    standby.reach = Reach::rejecting;
    EXPECT_FALSE(counts(fed("b"))) << "a server that says no is there";
}

TEST(PauseOf, is_what_the_primary_says_or_else_whoever_answers) {
    const Pause ours{"me", "", WallTime{1s}, {}}, theirs{"you", "", WallTime{2s}, {}}, known{"old", "", WallTime{}, {}};
    View view;
    view.nodes = {node("a", Role::primary, 1, 0), node("b", Role::standby, 1, 0), node("c", Role::standby, 1, 0)};
    auto &a = view.nodes[0], &b = view.nodes[1], &c = view.nodes[2];
    view.local = b.node;
    b.pause = ours;
    EXPECT_EQ(pause_of(view, known), std::nullopt) << "the primary knows of none";
    a.pause = theirs;
    EXPECT_EQ(pause_of(view, known), theirs);
    a.role = Role::standby;
    EXPECT_EQ(pause_of(view, known), ours) << "without a primary the local node tells";
    b.reach = Reach::refused;
    EXPECT_EQ(pause_of(view, known), theirs);
    view.host.emplace();
    view.host->system_identifier = 7;
    a.system_identifier = 8;
    EXPECT_EQ(pause_of(view, known), known) << "a is another cluster's, and c tells of none";
    c.pause = ours;
    EXPECT_EQ(pause_of(view, known), ours);
    c.reach = Reach::silent;
    EXPECT_EQ(pause_of(view), std::nullopt);
}

TEST(Holds, until_it_ends_or_was_ended_here) {
    View view;
    view.taken_at = WallTime{10s};
    Pause pause{"me", "", WallTime{1s}, {}};
    EXPECT_TRUE(holds(pause, view));
    pause.until = WallTime{10s};
    EXPECT_FALSE(holds(pause, view));
    pause.until = WallTime{11s};
    EXPECT_TRUE(holds(pause, view));
    view.host.emplace();
    EXPECT_TRUE(holds(pause, view));
    view.host->resumed = pause.since;
    EXPECT_FALSE(holds(pause, view));
}

TEST(Stands, until_it_is_answered_or_expires) {
    View view;
    view.taken_at = WallTime{10s};
    SwitchoverRequest request{"s1", named("a"), named("b"), Timeline{1}, "me", WallTime{1s}, WallTime{11s}, {}};
    EXPECT_TRUE(stands(request, view));
    request.until = WallTime{10s};
    EXPECT_FALSE(stands(request, view));
    request.until = WallTime{11s};
    request.declined = "not_streaming";
    EXPECT_FALSE(stands(request, view));
    request.declined.clear();
    request.to = request.from;
    EXPECT_FALSE(stands(request, view)) << "from a node to itself";
}

TEST(IsBeingPromoted, is_told_by_a_session_on_a_standby) {
    auto standby = node("b", Role::standby, 1, 0);
    EXPECT_FALSE(is_being_promoted(standby));
    standby.sessions = {agent_session(standby.node)};
    EXPECT_FALSE(is_being_promoted(standby));
    standby.sessions->push_back(promoting_session(handover_session("s1")));
    EXPECT_TRUE(is_being_promoted(standby));
    standby.role = Role::primary;
    EXPECT_FALSE(is_being_promoted(standby)) << "it was";
}

TEST(View, copies_have_the_data_and_mostly_a_vote) {
    View view;
    view.nodes = {node("a", Role::primary, 1, 1)};
    view.copies = {node("c", Role::standby, 1, 1), node("d", Role::standby, 1, 1)};
    view.copies[1].no_vote = true;
    view.witnesses.resize(1);
    view.witnesses[0].node = named("w");
    const auto names = [](const std::vector<const Observation*>& some) {
        std::string text;
        for (const auto* one : some) text += one->node.str();
        return text;
    };
    EXPECT_EQ(names(view.voters()), "awc");
    EXPECT_EQ(names(view.servers()), "acd");
    EXPECT_EQ(view.find(named("d")), &view.copies[1]);
}

TEST(Copy, streams_from_its_relay_while_that_is_a_standby_of_the_cluster) {
    View view;
    view.nodes = {node("a", Role::primary, 1, 1), node("b", Role::standby, 1, 1)};
    view.nodes[0].system_identifier = view.nodes[1].system_identifier = 5;
    const NodePolicy copy{named("c"), 100, true, {}, false, {}, true, named("b")};
    const auto source = [&] { return source_of(copy, view, view.nodes[0], Policy{}).node.str(); };
    EXPECT_EQ(source(), "b");
    view.nodes[1].system_identifier = 6;
    EXPECT_EQ(source(), "a");
}

TEST(Strangers, are_those_who_stream_and_are_no_standby) {
    auto policy = two_nodes();
    policy.copies = {{named("c"), 100, true, {}, false}};
    View view;
    view.nodes = {node("a", Role::primary, 1, 1), node("b", Role::standby, 1, 1)};
    auto& primary = view.nodes[0];
    const auto feed = [&](const std::string& name) {
        if (!primary.replicas) primary.replicas.emplace();
        primary.replicas->push_back(Replica{name, {}, "streaming", {}, {}, {}, {}});
    };
    feed("c");
    EXPECT_FALSE(feeds_strangers(primary, view, policy));
    feed("walreceiver");  // the standby b, made by pg_basebackup -R
    view.nodes[1].upstream = Address{"a", 5432};
    view.nodes[1].wal_receiver.emplace().status = "streaming";
    EXPECT_FALSE(feeds_strangers(primary, view, policy));
    feed("orders");
    EXPECT_TRUE(feeds_strangers(primary, view, policy));
}

TEST(Strangers, are_not_the_sessions_in_which_pgcm_reads_wal) {
    const auto policy = two_nodes();
    View view;
    view.nodes = {node("a", Role::primary, 1, 1), node("b", Role::standby, 1, 1)};
    view.nodes[1].reach = Reach::refused;
    auto& primary = view.nodes[0];
    for (const auto* name : {"pgcm/b", "pgcm/check", "pgcm login", "pgcm"}) {
        primary.replicas = {Replica{name, {}, "streaming", "async", {}, {}, {}}};
        EXPECT_FALSE(feeds_strangers(primary, view, policy)) << name;
        EXPECT_FALSE(counts_on_silent(primary, view, policy)) << name;
        primary.replicas->front().state.reset();  // without pg_monitor
        EXPECT_FALSE(feeds_strangers(primary, view, policy)) << name;
        primary.replicas->front().flushed = Lsn{1};
        EXPECT_TRUE(feeds_strangers(primary, view, policy)) << name << " confirms commits";
    }
    primary.replicas = {Replica{"pgcms", {}, "streaming", "async", {}, {}, {}}};
    EXPECT_TRUE(feeds_strangers(primary, view, policy));
}

TEST(OwnSessions, do_not_include_a_node_with_such_a_name) {
    auto policy = two_nodes();
    const Replica replica{"pgcm-2", {}, {}, {}, {}, {}, {}};
    EXPECT_TRUE(is_own_session(replica, policy));
    policy.nodes[1].name = named("pgcm-2");
    EXPECT_FALSE(is_own_session(replica, policy));
}

}  // namespace
}  // namespace pgcm
