// PROTOCOL.md, "Failover by promises", 3 to 5: how a node knows which promotion its WAL belongs to.
#include "strict_cluster.hpp"

namespace pgcm::failover::wal_term_test {

struct TheTermOfWal : StrictCluster {
    // Another promotion that also began timeline 2.
    const PromotionMark rival_mark{"rival", Timeline{2}, 7};

    std::optional<Term> wal_term() {
        const auto progress = progress_of(b(), state);
        return progress ? std::optional(progress->term) : std::nullopt;
    }
};

TEST_F(TheTermOfWal, ComesFromTheMarkerOfItsTimeline) {
    state.follows.reset();
    EXPECT_EQ(wal_term(), 5U);

    b().mark = earlier_mark;
    EXPECT_FALSE(wal_term());
}

TEST_F(TheTermOfWal, ComesFromTheFollowedPrimaryUntilTheMarkerIsReplayed) {
    b().mark = earlier_mark;
    EXPECT_EQ(wal_term(), 5U);

    b().timeline = Timeline{3};
    EXPECT_FALSE(wal_term());
}

TEST_F(TheTermOfWal, ComesFromAnAnnouncedPromotionOnlyOnALaterTimeline) {
    b().mark = state.follows = earlier_mark;
    state.promotes = Promoted{Timeline{2}, 7};
    EXPECT_FALSE(wal_term());

    b().timeline = Timeline{3};
    EXPECT_EQ(wal_term(), 7U);
}

TEST_F(TheTermOfWal, IsWrittenAsAMarkerOnlyByASolePrimary) {
    make_primary(b());
    b().mark.reset();
    hold_lease(6);
    EXPECT_TRUE(plans(ActionKind::mark));

    make_primary(a());
    EXPECT_FALSE(plans(ActionKind::mark));
}

using WalFromAPrimary = TheTermOfWal;

TEST_F(WalFromAPrimary, OnANewTimelineReplacesAnAnnouncedPromotion) {
    state.promotes = Promoted{Timeline{2}, 6};
    make_primary(c(), later_mark);
    EXPECT_EQ(update().follows, later_mark);
    EXPECT_FALSE(state.promotes);
}

TEST_F(WalFromAPrimary, HasNoTermBeforeThePrimaryHasWrittenItsMarker) {
    state.promotes = Promoted{Timeline{2}, 7};
    make_primary(c());
    c().timeline = Timeline{3};
    EXPECT_TRUE(update().promotes);
}

TEST_F(WalFromAPrimary, IsRecordedOnlyByStandbys) {
    make_primary(b());
    make_primary(c(), later_mark);
    EXPECT_EQ(update().follows, the_mark);
}

TEST_F(WalFromAPrimary, IsRecognizedByItsMarker) {
    state.follows.reset();
    make_primary(a());
    EXPECT_EQ(update().follows, the_mark);
}

TEST_F(WalFromAPrimary, IsRecognizedByTheStreamButNotByTheTimelineNumber) {
    b().mark = state.follows = earlier_mark;
    make_primary(a());
    EXPECT_EQ(update().follows, earlier_mark);

    stream(b(), "a");
    EXPECT_EQ(update().follows, the_mark);

    b().wal_receiver.reset();
    EXPECT_EQ(update().follows, the_mark) << "the WAL outlasts the stream";
}

struct WalOnAReusedTimeline : TheTermOfWal {
    WalOnAReusedTimeline() {
        b().mark = earlier_mark;
        make_primary(c(), rival_mark);
        update();
    }
    std::optional<Term> term_after_pointing_at(const std::string& node) {
        b().upstream = Address{node, 5432};
        update();
        return wal_term();
    }
};

TEST_F(WalOnAReusedTimeline, KeepsItsTermUntilTheStandbyPointsAtTheOtherPrimary) {
    EXPECT_EQ(term_after_pointing_at("a"), 5U);
    EXPECT_EQ(term_after_pointing_at("no member"), 5U);
    EXPECT_FALSE(term_after_pointing_at("c"));
}

TEST_F(WalOnAReusedTimeline, LosesItsTermEvenIfTheOtherPrimaryIsLostSince) {
    lose(c(), Reach::stalled);
    EXPECT_FALSE(term_after_pointing_at("c"));
}

TEST_F(WalOnAReusedTimeline, KeepsATermThatWasLearnedWithoutTheMarker) {
    state.follows = PromotionMark{{}, rival_mark.timeline, rival_mark.term};
    EXPECT_EQ(term_after_pointing_at("c"), rival_mark.term);
}

TEST_F(WalOnAReusedTimeline, KeepsATermThatIsLaterThanThatOfTheLastPrimary) {
    lose(c(), Reach::stalled);
    state.follows = PromotionMark{{}, rival_mark.timeline, 8};
    EXPECT_EQ(term_after_pointing_at("c"), 8U);
}

TEST_F(WalOnAReusedTimeline, DoesNotAffectTheTermOfAnotherTimeline) {
    lose(c(), Reach::stalled);
    state.last_mark = later_mark;
    EXPECT_EQ(term_after_pointing_at("c"), 5U);
}

// b has seen c as the primary of timeline 3, and has none of its WAL yet.
struct AnExpectedTimeline : TheTermOfWal {
    AnExpectedTimeline() {
        make_primary(c(), later_mark);
        update();
    }
    // a is promoted to another timeline 3, and has not written its marker.
    void replace_c_by_a() {
        lose(c(), Reach::stalled);
        make_primary(a());
        a().timeline = later_mark.timeline;
    }
    void receive_it_from(const std::string& node) {
        b().timeline = later_mark.timeline;
        stream(b(), node);
        lose(c(), Reach::stalled);
    }
};

TEST_F(AnExpectedTimeline, IsGivenUpWithItsPrimaryButStillBinds) {
    EXPECT_EQ(update().follows, later_mark);

    lose(c(), Reach::stalled);
    EXPECT_FALSE(update().follows);
    EXPECT_EQ(bound_by_wal(state), later_mark.term);
}

TEST_F(AnExpectedTimeline, OutlastsItsPrimaryWhileNoOtherNodeCanSendIt) {
    lose(c(), Reach::stalled);
    stream(b(), "c");
    EXPECT_EQ(update().follows, later_mark);

    b().upstream.reset();
    EXPECT_EQ(update().follows, later_mark);
}

TEST_F(AnExpectedTimeline, IsGivenUpWhenAnotherPrimaryTakesOver) {
    stream(b(), "c");
    replace_c_by_a();
    EXPECT_FALSE(update().follows);
}

TEST_F(AnExpectedTimeline, OfAStoppedStandbyIsGivenUpOnlyForAnotherPrimary) {
    lose(b(), Reach::refused);
    EXPECT_EQ(update().follows, later_mark);

    lose(c(), Reach::stalled);
    EXPECT_EQ(update().follows, later_mark) << "it may have arrived";

    replace_c_by_a();
    EXPECT_FALSE(update().follows);
}

TEST_F(AnExpectedTimeline, MayStillBeInTheWalOfARestartedStandby) {
    lose(c(), Reach::stalled);
    b().replays_own_wal = true;
    EXPECT_EQ(update().follows, later_mark);
}

TEST_F(AnExpectedTimeline, HasTheTermOfItsPrimaryIfItCameFromThere) {
    receive_it_from("c");
    update();
    EXPECT_EQ(wal_term(), later_mark.term);

    b().upstream.reset();
    update();
    EXPECT_EQ(wal_term(), later_mark.term) << "the end of the stream changes no WAL";

    state.promise = promise(8, "a");
    stream(b(), "a");
    update();
    EXPECT_EQ(wal_term(), later_mark.term) << "the agent itself has turned to a";
}

TEST_F(AnExpectedTimeline, HasNoTermIfItCameFromAnotherNode) {
    const auto expecting = state;
    receive_it_from("a");
    for (const auto& given : {std::optional<Promise>{}, std::optional{promise(later_mark.term, "c")}}) {
        state = expecting;
        state.promise = given;
        update();
        EXPECT_FALSE(wal_term());
    }
}

TEST_F(AnExpectedTimeline, MayComeFromAnotherNodeWithItsMarker) {
    receive_it_from("a");
    b().mark = later_mark;
    EXPECT_EQ(update().follows, later_mark);
}

// b was to be promoted with term 6, and has timeline 3 without a marker.
struct TheTimelineOfAnOwnPromotion : TheTermOfWal {
    TheTimelineOfAnOwnPromotion() {
        state.promotes = Promoted{Timeline{2}, 6, 77};
        b().timeline = Timeline{3};
    }
    std::optional<Term> term_after_update() {
        update();
        return wal_term();
    }
};

TEST_F(TheTimelineOfAnOwnPromotion, HasItsTermOnAStandbyWithoutAnUpstream) {
    b().upstream.reset();
    EXPECT_EQ(term_after_update(), 6U);
}

TEST_F(TheTimelineOfAnOwnPromotion, HasItsTermDuringAndAfterThePromotion) {
    state.operation = "promote";
    EXPECT_EQ(term_after_update(), 6U);

    state.operation.reset();
    b().role = Role::primary;
    b().written = wal_end;
    EXPECT_EQ(term_after_update(), 6U);
}

TEST_F(TheTimelineOfAnOwnPromotion, HasNoTermOnceItMayHaveBeenReceived) {
    EXPECT_FALSE(term_after_update());

    b().upstream.reset();
    EXPECT_FALSE(term_after_update());
    EXPECT_EQ(bound_by(state), 6U);
}

TEST_F(TheTimelineOfAnOwnPromotion, IsNotInDoubtWithAMarkerOrOnAnEarlierTimeline) {
    const auto planned = state.promotes;
    b().mark = PromotionMark{"own", Timeline{3}, 6};
    EXPECT_EQ(update().promotes, planned);

    b().timeline = Timeline{1};
    EXPECT_EQ(update().promotes, planned);
}

struct WalFromACandidate : TheTermOfWal {
    WalFromACandidate() { promise_term_7_to_c(); }
};

TEST_F(WalFromACandidate, TakesItsTermOnceItStreamsOnTheSameTimeline) {
    b().timeline = c().timeline = Timeline{4};
    says("c", "promises promise=7:c wal=6:0/5000");
    update();
    EXPECT_FALSE(wal_term());

    b().timeline = Timeline{3};
    stream(b(), "c");
    update();
    EXPECT_FALSE(wal_term());

    b().timeline = Timeline{4};
    update();
    EXPECT_EQ(wal_term(), 6U);
}

TEST_F(WalFromACandidate, DoesNotReplaceAKnownPromotion) {
    stream(b(), "c");
    EXPECT_EQ(update().follows, the_mark);
    EXPECT_FALSE(state.promotes) << "c has announced no promotion";
}

TEST_F(WalFromACandidate, IsExpectedOnlyByAStandbyThatPointsAtIt) {
    says("c", "promises promotes=7 promise=7:c wal=5:0/5000");
    EXPECT_FALSE(update().promotes);

    stream(b(), "c");
    EXPECT_EQ(update().promotes, (Promoted{Timeline{2}, 7}));
}

TEST_F(WalFromACandidate, IsNoLongerExpectedOnceItsTermIsReleased) {
    const Promoted announced{Timeline{2}, 7}, own{Timeline{2}, 7, 77};
    const auto after_release = [&](const Promoted& expected, const std::string& term) {
        state.promise = promise(7, "c");
        state.promotes = expected;
        says("c", "promises above=" + term + " free=" + term);
        return update().promotes;
    };
    EXPECT_FALSE(after_release(announced, "7"));
    EXPECT_EQ(after_release(announced, "8"), announced) << "it may have been promoted with 7";
    EXPECT_EQ(after_release(own, "7"), own);
}

TEST_F(WalFromACandidate, IsNotExpectedOnTopOfWalOfAnUnknownTerm) {
    says("c", "promises promotes=7 promise=7:c wal=5:0/5000");
    b().timeline = Timeline{3};
    stream(b(), "c");
    EXPECT_FALSE(update().promotes);
}

}  // namespace pgcm::failover::wal_term_test
