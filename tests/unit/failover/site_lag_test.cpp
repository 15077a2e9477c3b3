// What the loss of the active site would cost, and the alerts about the passive one.
#include "failover/site_lag.hpp"
#include "model/agent_status.hpp"
#include "two_sites.hpp"

namespace pgcm::failover {
namespace {

struct CostOfTakeover : TwoSites {
    SiteLag lag() const { return site_lags(view, policy).at(0); }
    void keep_wal(const char* slot, std::optional<Lsn> from) { a().slots.push_back({slot, true, false, from, {}, {}}); }
};

TEST_F(CostOfTakeover, IsThatOfTheBestNode) {
    receive(d(), a());
    a().written = Lsn{0x5400};
    e().received = Lsn{0x5300};
    EXPECT_EQ(site_lags(view, policy).at(0).bytes, 0x100U);
    EXPECT_TRUE(assess_sites(view, policy, 0x100).empty());
    EXPECT_EQ(assess_sites(view, policy, 0xFF).at(0).code, AlertCode::site_behind);
}

TEST_F(CostOfTakeover, GrowsWhileTheSiteIsSilent) {
    be("a");
    receive(d(), a());
    SiteLagMeter meter;
    view.taken_at = WallTime{1h};
    meter.observe(view, policy);

    lose_site_b();
    a().written = Lsn{0x5400};
    view.taken_at += 40s;
    EXPECT_EQ(site_lags(view, policy), (std::vector<SiteLag>{{"B"}}));
    meter.observe(view, policy);
    a().rules[agent_session(called("a"))] = meter.with_report(rules_of(policy));
    EXPECT_EQ(site_lags(view, policy).at(0).time, 40s);
    EXPECT_EQ(assess_sites(view, policy, 1U << 20U).at(0).code, AlertCode::site_behind);
}

TEST_F(CostOfTakeover, IgnoresTheActiveSiteAndOtherHistories) {
    a().written = b().received = Lsn{0x5400};
    receive(b(), a());
    d().timeline = Timeline{2};
    d().received = e().received = Lsn{0x5300};
    e().reach = Reach::silent;
    EXPECT_EQ(lag(), (SiteLag{"B", false, 0x400}));
}

TEST_F(CostOfTakeover, GoesByTheOldestSlotOfASilentSite) {
    lose_site_b();
    keep_wal("pgcm_b", Lsn{0x1000});
    keep_wal("pgcm_d", Lsn{0x4000});
    keep_wal("pgcm_e", Lsn{0x4800});
    keep_wal("pgcm_f", {});
    EXPECT_EQ(lag().bytes, 0x1000U);
}

TEST_F(CostOfTakeover, InTimeIsTheLeastOfTheUpperLimits) {
    for (auto* node : {&d(), &e(), &f()}) receive(*node, a());
    EXPECT_EQ(lag().time, 0ms);
    a().written = Lsn{0x5400};
    EXPECT_EQ(lag().time, 3 * policy.scan_period) << "or the primary's agent would report more";
    d().replay_age = 1s;
    e().replay_age = 2s;
    EXPECT_EQ(lag().time, 1s);

    d().replay_age = e().replay_age = 1h;
    EXPECT_EQ(lag().time, 3 * policy.scan_period);
    a().sessions->clear();
    EXPECT_EQ(lag().time, 1h);
}

TEST_F(CostOfTakeover, CountsNoStreamOfANodeThatRejectsTheProbe) {
    receive(d(), a());
    d().reach = Reach::rejecting;
    EXPECT_FALSE(lag().streams);
}

TEST_F(CostOfTakeover, IsOfOtherSitesWithPassiveNodesBesideOnePrimary) {
    add_witness("w", "C");
    policy.site_members[2].is_passive = true;
    EXPECT_EQ(site_lags(view, policy).size(), 1U);
    promote(b());
    EXPECT_TRUE(site_lags(view, policy).empty());

    stop(b());
    for (auto& member : policy.site_members) member.is_passive = member.is_witness;
    EXPECT_TRUE(site_lags(view, policy).empty());
}

TEST_F(CostOfTakeover, RaisesAnAlertWithTheFiguresThatAreKnown) {
    const auto facts = [this] { return assess_sites(view, policy, 0x400).at(0).facts; };
    receive(d(), a());
    a().sessions->clear();
    a().written = Lsn{0x5400};
    d().replay_age = 9999ms;
    EXPECT_TRUE(assess_sites(view, policy, 0x400).empty());
    d().replay_age = 10s;
    EXPECT_EQ(facts(), (Facts{{"site", "B"}, {"lag_bytes", 0x400}, {"lag_ms", 10'000}}));

    lose_site_b();
    EXPECT_EQ(facts(), (Facts{{"site", "B"}, {"message", "none of its nodes is seen to stream"}}));
}

TEST_F(CostOfTakeover, APassiveWitnessThatDoesNotAnswerIsReported) {
    receive(d(), a());
    auto& witness = add_witness("w", "B");
    EXPECT_TRUE(assess_sites(view, policy, 0).empty());
    witness.reach = Reach::accepting;
    EXPECT_TRUE(assess_sites(view, policy, 0).empty());
    witness.reach = Reach::silent;
    EXPECT_EQ(assess_sites(view, policy, 0).at(0).code, AlertCode::witness_unreachable);
}

// The agent of the primary measures, from the second 3600 on.
struct LagMeter : TwoSites {
    SiteLagMeter meter;

    LagMeter() {
        be("a");
        view.taken_at = WallTime{1h};
        a().asked_at = view.at;
    }
    // What it reports after so long, with the primary and the best passive node at these positions.
    std::string report(milliseconds after, std::uint64_t written, std::uint64_t received) {
        view.taken_at += after;
        a().written = Lsn{written};
        d().received = Lsn{received};
        meter.observe(view, policy);
        const auto message = meter.with_report(rules_of(policy));
        publish(b(), "a", message);
        return std::string{status_value(message, "site_has")};
    }
};

TEST_F(LagMeter, ReportsSinceWhenCommitsAreMissing) {
    EXPECT_EQ(report(0s, 0x5000, 0x5000), "");
    EXPECT_EQ(report(3s, 0x5100, 0x5000), "");
    EXPECT_EQ(report(1ms, 0x5200, 0x5000), "3600");
    EXPECT_FALSE(last_contact(called("a"), view));
    EXPECT_EQ(report(10s, 0x5300, 0x5200), "3603");
    EXPECT_EQ(report(10s, 0x5400, 0x52FF), "3603");
    EXPECT_EQ(report(10s, 0x5500, 0x5300), "3613");
    receive(d(), a());
    EXPECT_EQ(site_lags(view, policy).at(0).time, 20'001ms);
    EXPECT_EQ(report(10s, 0x5500, 0x5500), "");
}

TEST_F(LagMeter, ReportsNothingBeforeAPositionHasArrived) {
    EXPECT_EQ(report(0s, 0x5100, 0x5000), "");
    EXPECT_EQ(report(1min, 0x5200, 0x5000), "");
    EXPECT_EQ(report(1min, 0x5200, 0x5100), "3600");
}

TEST_F(LagMeter, IsReportedByThePrimarysAgentOnly) {
    be("b");
    report(0s, 0x5000, 0x5000);
    EXPECT_EQ(report(1min, 0x5100, 0x5000), "");
}

TEST_F(LagMeter, ReportsTheLastContactOnceThePrimaryIsLost) {
    a().slots = {{"logical", false, false, {}, {}, {}}, {"physical", true, false, {}, {}, {}}};
    report(0s, 0x5000, 0x5000);
    lose_primary();
    report(1min, 0x5000, 0x5000);
    const auto contact = last_contact(called("a"), view).value();
    EXPECT_EQ(contact.at, WallTime{1h});
    EXPECT_EQ(contact.logical_slots, 1);
}

}  // namespace
}  // namespace pgcm::failover
