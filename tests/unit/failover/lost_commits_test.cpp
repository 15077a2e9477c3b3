// What becomes of the nodes that a takeover has left behind, and of their commits.
#include "failover/decision_context.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/sites.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

using LostCommits = TwoSites;

TEST_F(LostCommits, MayBeOnANodeThatShowsNoPosition) {
    a().mark = PromotionMark{"takeover", *a().timeline, recovery_term_step};
    d().detached = d().replays_own_wal = true;
    EXPECT_TRUE(may_keep_lost_commits(d(), view, policy));

    d().mark = a().mark;
    EXPECT_FALSE(may_keep_lost_commits(d(), view, policy));
}

// Site A has taken over, and a is its primary. d and e have returned with commits that it lacks. The local node is d.
struct LeftBehind : TwoSites {
    const PromotionMark old_mark{"old", Timeline{1}, 3};
    const Action checked_rejoin{ActionKind::rejoin, called("a"), std::string{unless_it_has_commits}};
    const Action saving_rejoin{ActionKind::rejoin, called("a"), std::string{lost_conflict}};

    LeftBehind() {
        be("d");
        policy.members = {recovery_term_step, 1};
        promote(a());
        a().mark = PromotionMark{"takeover", Timeline{2}, recovery_term_step};
        a().history = {TimelineSwitch{Timeline{1}, Lsn{0x4000}}};
        vote_for_a(recovery_term_step);
        for (auto* node : {&b(), &c(), &d(), &e()}) node->mark = old_mark;
        d().detached = e().detached = true;
        state.predates_recovery = state.has_lost_commits = true;
    }

    DecisionContext context() { return {view, state, policy, *view.local_node(), {&a()}, {}}; }
    // What becomes of the rejoin that another rule has decided on.
    std::vector<Action> actions(std::string_view cause = "") {
        auto deciding = context();
        deciding.act(ActionKind::rejoin, called("a"), std::string{cause});
        deciding.decision.says.repairing = true;
        keep_lost_commits(deciding);
        decision = deciding.decision;
        return decision.actions;
    }
    bool gives_way() { return actions() == std::vector{saving_rejoin}; }
};

TEST_F(LeftBehind, KeepsItsCommitsDespiteARequestedRebuild) {
    stop(e());
    EXPECT_EQ(std::ranges::count(actions(asked_anew), ActionKind::rejoin, &Action::kind), 0);
}

TEST_F(LeftBehind, RejoinsOnlyIfThatDiscardsNoCommit) {
    state.has_lost_commits = false;
    EXPECT_EQ(actions(), std::vector{checked_rejoin});
    EXPECT_EQ(actions(asked_anew), std::vector{checked_rejoin}) << "`pgcm rebuild` cannot check a stopped server";

    view.host->rewinding = true;
    EXPECT_EQ(actions().at(0).value, "");
    view.host->rewinding = false;
    state.predates_recovery = false;
    EXPECT_EQ(actions().at(0).value, "");
}

TEST_F(LeftBehind, StaysAStandbyWithoutAnUpstream) {
    stop(e());
    view.host->process = Process::stopped;  // from before its start
    EXPECT_TRUE(actions().empty());
    EXPECT_EQ(decision.reasons, (Reasons{{Rule::commits_kept, called("d"), {}}}));
    EXPECT_FALSE(decision.says.repairing);

    d().upstream = Address{"e", 5432};
    EXPECT_EQ(actions(), (std::vector{Action{ActionKind::detach, called("d"), ""}}));

    d().upstream.reset();
    stop(d());
    EXPECT_EQ(actions(), (std::vector{Action{ActionKind::start_as_standby, called("d"), ""}}));
    view.host->process = Process::running;
    EXPECT_TRUE(actions().empty());
}

TEST_F(LeftBehind, GivesWayToMoreWalOrAHigherName) {
    EXPECT_TRUE(gives_way());
    EXPECT_EQ(decision.reasons, (Reasons{{Rule::commits_kept, called("e"), {}}}));
    be("e");
    EXPECT_FALSE(gives_way());
    d().received = Lsn{0x5001};
    EXPECT_TRUE(gives_way());
}

TEST_F(LeftBehind, ComparesOnlyPositionsThatStay) {
    const auto gives_way_after = [this](const auto& change) {
        const auto before = view;
        change();
        const bool result = gives_way();
        view = before;
        return result;
    };
    EXPECT_FALSE(gives_way_after([this] { d().detached = false; }));
    EXPECT_FALSE(gives_way_after([this] { d().replays_own_wal = true; }));
    EXPECT_FALSE(gives_way_after([this] { d().reach = Reach::rejecting; }));
    EXPECT_FALSE(gives_way_after([this] { e().detached = false; }));
    EXPECT_FALSE(gives_way_after([this] { e().reach = Reach::silent; }));
    EXPECT_FALSE(gives_way_after([this] { a().system_identifier = 7, e().system_identifier = 8; }));
    EXPECT_FALSE(gives_way_after([this] { e().mark = a().mark; }));
    EXPECT_FALSE(gives_way_after([this] { e().mark->id = "another promotion"; }));
    EXPECT_FALSE(gives_way_after([this] { e().timeline = Timeline{2}; }));
    EXPECT_FALSE(gives_way_after([this] { e().mark->term = 4, e().replays_own_wal = true; }));
}

TEST_F(LeftBehind, GivesWayToALaterStrictTerm) {
    e().timeline = Timeline{2};
    e().mark = PromotionMark{"later", Timeline{2}, 4};
    e().received = e().replayed = Lsn{0x4800};
    EXPECT_TRUE(gives_way());

    policy.sync_strict = false;
    EXPECT_FALSE(gives_way());
    policy.sync_strict = true;
    d().timeline = Timeline{3};
    EXPECT_FALSE(gives_way()) << "its own promotion may be later still";
}

TEST_F(LeftBehind, GivesWayToATimelineThatContinuesItsWal) {
    e().timeline = Timeline{2};
    e().history = {TimelineSwitch{Timeline{1}, Lsn{0x5000}}};
    EXPECT_TRUE(gives_way());

    e().received = e().replayed = Lsn{0x4FFF};
    EXPECT_FALSE(gives_way());
    e().received = Lsn{0x6000};
    e().history->front().end = Lsn{0x4FFF};
    EXPECT_FALSE(gives_way());
    e().history->front().end = Lsn{0x5000};
    e().mark->id = "another promotion";
    EXPECT_FALSE(gives_way());

    e().mark = old_mark;
    d().timeline = Timeline{2};
    e().timeline = Timeline{3};
    e().history->push_back({Timeline{2}, Lsn{0x5000}});
    EXPECT_FALSE(gives_way()) << "without a marker, the number of its timeline proves nothing";
}

TEST_F(LeftBehind, DoesNotRelyOnAnActiveNode) {
    stop(e());
    b().detached = true;
    b().received = Lsn{0x6000};
    EXPECT_FALSE(gives_way());
}

TEST_F(LeftBehind, IsKeptInTheActiveSiteOnlyIfCommitsCanDoWithoutIt) {
    be("b");
    b().detached = true;
    b().received = Lsn{0x6000};
    stream(d(), a());
    EXPECT_TRUE(gives_way());
    EXPECT_TRUE(decision.reasons.empty());

    policy.sync_strict = false;
    EXPECT_FALSE(gives_way());
    policy.sync_strict = true;
    policy.nodes[1].synchronous = false;
    EXPECT_FALSE(gives_way());
    policy.nodes[1].synchronous = true;

    stream(c(), a());
    EXPECT_FALSE(gives_way());
    policy.nodes[2].synchronous = false;
    EXPECT_TRUE(gives_way());
}

TEST_F(LeftBehind, IsReportedUntilItsWalIsKnownToBeThePrimarys) {
    EXPECT_TRUE(may_keep_lost_commits(d(), view, policy));
    a().history->front().end = Lsn{0x5000};
    EXPECT_FALSE(may_keep_lost_commits(d(), view, policy));
    a().history.reset();
    EXPECT_TRUE(may_keep_lost_commits(d(), view, policy));

    promote(c());
    EXPECT_FALSE(may_keep_lost_commits(d(), view, policy));
    stop(c());
    policy.site_members.clear();
    EXPECT_FALSE(may_keep_lost_commits(d(), view, policy));
}

TEST_F(LeftBehind, IsForgottenOnceItHasTheMarkerOfTheTakeover) {
    d().mark = a().mark;
    stop(d());
    track_sites(state, view, policy);
    EXPECT_TRUE(state.predates_recovery && state.has_lost_commits);

    d().reach = Reach::accepting;
    track_sites(state, view, policy);
    EXPECT_FALSE(state.predates_recovery || state.has_lost_commits);

    d().mark = old_mark;
    track_sites(state, view, policy);
    EXPECT_TRUE(durable_part(state).predates_recovery);
    EXPECT_TRUE(state_after_recovery({}, policy.members).predates_recovery);
}

TEST_F(LeftBehind, RejoinsFromAHigherTimelineToo) {
    policy.sync_strict = false;
    state.has_lost_commits = false;
    d().timeline = Timeline{3};
    scan();
    EXPECT_EQ(scan(1min).decision.actions, std::vector{checked_rejoin});
}

TEST_F(LeftBehind, IsFencedAtOnceAsAPrimaryAlsoWithoutALease) {
    policy.quorum = Quorum::any;
    view.lease.reset();
    d().role = Role::primary;
    EXPECT_TRUE(scan().does(ActionKind::fence));
    EXPECT_TRUE(gives(Rule::members_changed));
    EXPECT_EQ(decision.fence_at, view.at);

    policy.managed = false;
    EXPECT_FALSE(scan().does(ActionKind::fence));
}

// The local node b has survived the takeover by a, whose lease is not valid yet.
struct AtTheLostSite : LeftBehind {
    AtTheLostSite() {
        be("b");
        b().upstream = Address{"d", 5432};
        b().vote.reset();
    }
    bool leaves() { return leaves_lost_site(context(), a()); }
};

TEST_F(AtTheLostSite, ASurvivorTurnsToTheNewPrimaryAtOnce) {
    for (auto& node : view.nodes) node.vote = Vote{};
    a().history->front().end = Lsn{0x5000};
    EXPECT_TRUE(scan().does(ActionKind::follow));
    b().upstream = Address{"c", 5432};
    EXPECT_FALSE(scan().does(ActionKind::follow));
}

TEST_F(AtTheLostSite, NotIfAnotherNodeMayHaveBeenElectedSince) {
    b().vote = Vote{called("a"), false, 0, {}};
    EXPECT_TRUE(leaves());
    b().vote->holder = called("c");
    EXPECT_FALSE(leaves());
    b().vote.reset();

    a().mark->term += 1;
    EXPECT_FALSE(leaves());
    a().mark->term -= 1;
    state.predates_recovery = false;
    EXPECT_FALSE(leaves());
}

}  // namespace
}  // namespace pgcm::failover
