// What an agent asks of the third voter, and which of its answers it trusts.
#include <deque>

#include "two_nodes.hpp"

namespace pgcm::failover::record_exchange_test {

struct RecordExchange : TwoNodes {
    std::optional<Failover> agent;
    Output last;
    const RecordRequest read{"", "", called("w")};
    const RecordRequest test_write{to_string(record(in_sync)), to_string(record(in_sync)), called("w")};

    RecordExchange() : TwoNodes("a") {
        view.lease.reset();
        view.host->looked_at = start;
    }
    void begin() {
        LeaseRecord lease{.term = mark.term, .postmaster_pid = 77, .votes = {}};
        for (const auto& voter : policy.voter_names()) lease.votes.push_back({voter, start + 1h});
        agent.emplace(policy, state, lease);
        learn(NodeSeen{});
    }
    const Output& learn(Learned learned) { return last = agent->step({view, 0.5, std::move(learned)}); }
    const Output& show(const SyncRecord& shown) { return learn(RecordReplied{to_string(shown)}); }
    const Output& accept() { return learn(RecordReplied{last.record.value().replacement}); }
    const Output& end_action(std::optional<Error> error = {}) {
        learn(ActionEnded{last.begin.value(), std::move(error)});
        pass(1ms);
        return learn(NodeSeen{});
    }
    RecordStatus status() const { return agent->state().record_status; }
    SyncRecord written() const {
        return parse_sync_record(last.record.value().replacement, policy.voter_names()).value();
    }
    bool begins(ActionKind kind) const { return last.begin && last.begin->kind == kind; }
};

TEST_F(RecordExchange, ReadsAtOnceAndThenWithEachScanButOneAtATime) {
    begin();
    EXPECT_EQ(last.record, read);
    EXPECT_FALSE(learn(ScanPeriodOver{}).record);
    EXPECT_TRUE(show(record(in_sync)).turn);
    EXPECT_FALSE(learn(NodeSeen{}).record);
    EXPECT_EQ(learn(ScanPeriodOver{}).record, test_write);
    EXPECT_FALSE(show(record(in_sync)).turn) << "nothing is new";
}

TEST_F(RecordExchange, TestsAWriteNowAndThenAndReportsEachFailure) {
    const auto fails = [&] {
        learn(NodeSeen{});
        return read_word(word_in(agent->remark()), {}).record_fails;
    };
    const auto after = [&](nanoseconds time, bool answers) {
        pass(time);
        auto request = learn(ScanPeriodOver{}).record;
        answers ? show(record(in_sync)) : learn(RecordReplied{});
        return request;
    };
    begin();
    show(record(in_sync));
    EXPECT_EQ(after(0s, true), test_write);
    EXPECT_EQ(after(1s, false), read);
    EXPECT_TRUE(fails());
    EXPECT_EQ(after(1s, true), read);
    EXPECT_EQ(after(8s - 1ms, true), read);
    EXPECT_FALSE(fails());

    EXPECT_EQ(after(1ms, false), test_write);
    EXPECT_EQ(after(1s, true), read);
    EXPECT_EQ(after(1s - 1ms, true), read);
    EXPECT_TRUE(fails()) << "a read proves no write";
    EXPECT_EQ(after(1ms, false), test_write);
    EXPECT_EQ(after(2s, true), read) << "the text may have changed";
    EXPECT_EQ(after(0s, true), test_write);
    EXPECT_FALSE(fails());
    EXPECT_EQ(read_word(word_in(agent->remark()), {}).keeper, "w");
}

TEST_F(RecordExchange, IgnoresTheAnswerOfAFormerKeeper) {
    policy.witnesses.push_back(called("etcd"));
    view.witnesses.push_back(standby("etcd"));
    begin();
    publish("b", record(in_sync), " keeper=w");
    learn(NodeSeen{});
    show(record(in_sync));
    EXPECT_EQ(status(), RecordStatus::unknown);
    EXPECT_EQ(learn(ScanPeriodOver{}).record.value().keeper, called("etcd"));
}

TEST_F(RecordExchange, AFormerPrimaryVoidsARecordThatWasSetBack) {
    a() = standby("a");
    lose(b());
    state.by_promises = false;
    const auto voids = [&](const SyncRecord& known, const SyncRecord& shown) {
        know(known);
        begin();
        return show(shown).record && written().state == unverified && written().term == known.term;
    };
    const auto older = record(in_sync, "a", 5, 2);
    EXPECT_TRUE(voids(record(unverified), older));
    EXPECT_TRUE(voids(record(out_of_sync), older));
    EXPECT_FALSE(learn(RecordReplied{}).record) << "it reads first";
    EXPECT_FALSE(voids(record(in_sync), older));
    EXPECT_FALSE(voids(record(out_of_sync, "b"), older));
    EXPECT_FALSE(voids(record(out_of_sync), record(unverified, "b", 5, 2)));
    EXPECT_FALSE(voids(record(out_of_sync), record(in_sync, "b", 6, 2)));
    EXPECT_FALSE(voids(record(out_of_sync), record(in_sync, "a", 5, 4)));
}

struct FailedPromotion : RecordExchange {
    Action promotion;

    // a is a standby, and b was the primary.
    void promote_after(const SyncRecord& before) {
        a() = standby("a");
        a().upstream.reset();
        a().vote.emplace();
        view.witnesses[0].vote.emplace();
        lose(b());
        view.host->process = Process::running;
        state.last_primary = called("b");
        know(before);
        agent.emplace(policy, state);
        learn(NodeSeen{});
        run_until_promotion(before, {last});
    }
    void run_until_promotion(const SyncRecord& before, std::deque<Output> outputs) {
        for (auto stored = to_string(before); !begins(ActionKind::promote); outputs.pop_front()) {
            ASSERT_FALSE(outputs.empty());
            answer(outputs.front(), stored, outputs);
        }
        promotion = *last.begin;
    }
    // As the disk, the voters and the server would.
    void answer(const Output& output, std::string& stored, std::deque<Output>& outputs) {
        const auto tell = [&](Learned learned) {
            if (!begins(ActionKind::promote)) outputs.push_back(learn(std::move(learned)));
        };
        if (output.record && !output.record->replacement.empty()) stored = output.record->replacement;
        if (output.record) tell(RecordReplied{stored});
        if (output.state) tell(StateWritten{});
        if (output.lease_file && output.lease_file->awaited) tell(LeaseFileWritten{});
        for (const auto& request : output.ask) {
            VoterAnswer vote;
            vote.held = true;
            vote.promised = request.ask.term;
            tell(VoterReplied{request, vote, {}, view.at});
        }
        if (output.begin) {
            a().synchronous_standby_names = output.begin->value;
            tell(ActionEnded{*output.begin});
        }
        if (!output.look_now) return;
        pass(1ms);
        tell(NodeSeen{});
    }
    void fail() {
        view.at += 1ms;
        learn(ActionEnded{promotion, Error{ErrorCode::timeout, "it has exited", {}}});
    }
    bool gives_back(Process process, DataDirectoryRole directory) {
        lose(a(), Reach::refused);
        view.host->process = process;
        view.host->directory_role = directory;
        return learn(NodeSeen{}).record && written().state == in_sync;
    }
};

TEST_F(FailedPromotion, LetsTheOtherNodeBeElectedOnceItIsProven) {
    promote_after(record(in_sync, "b"));
    pass(1ms);
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby)) << "it still runs";
    fail();
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby)) << "an old inspection";
    pass(0ms);
    EXPECT_FALSE(gives_back(Process::running, DataDirectoryRole::standby));
    ASSERT_TRUE(gives_back(Process::stopped, DataDirectoryRole::standby));
    EXPECT_FALSE(learn(RecordReplied{}).record);
    EXPECT_TRUE(show(*agent->state().sync_record).record) << "it tries again";
    EXPECT_FALSE(accept().record);
}

TEST_F(FailedPromotion, DoesNotIfTheServerMayHaveCommitted) {
    for (const auto process : {Process::stopped, Process::running}) {
        promote_after(record(in_sync, "b"));
        fail();
        pass(1ms);
        EXPECT_FALSE(gives_back(process, DataDirectoryRole::primary));
        if (last.begin) end_action();
        EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby));
    }

    promote_after(record(out_of_sync, "a"));
    fail();
    pass(1ms);
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby));
}

TEST_F(FailedPromotion, DoesNotIfTheServerWasSeenAsAPrimary) {
    promote_after(record(in_sync, "b"));
    a().role = Role::primary;
    learn(NodeSeen{});
    fail();
    pass(1ms);
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby));
}

TEST_F(FailedPromotion, DoesNotAfterAnotherAction) {
    promote_after(record(in_sync, "b"));
    fail();
    pass(1ms);
    view.host->directory_role = DataDirectoryRole::standby;
    a().synchronous_standby_names = "*";
    learn(NodeSeen{});
    ASSERT_TRUE(begins(ActionKind::set_sync_names));
    ASSERT_FALSE(last.record);
    view.at += 1ms;
    ASSERT_FALSE(learn(ActionEnded{*last.begin}).begin);
    pass(1ms);
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby));
}

TEST_F(FailedPromotion, LeavesTheRecordOfItsSuccessorAlone) {
    promote_after(record(in_sync, "b"));
    fail();
    pass(1ms);
    ASSERT_TRUE(gives_back(Process::stopped, DataDirectoryRole::standby));
    EXPECT_FALSE(show(record(out_of_sync, "b", 9, 9)).record);
}

TEST_F(FailedPromotion, DoesNotUndoWhatThisNodeRecordedAsThePrimary) {
    begin();
    std::deque unanswered{last};
    unanswered.front().record.reset();
    lose(b());
    unanswered.push_back(show(record(in_sync)));
    ASSERT_EQ(written().state, out_of_sync);
    pass(1ms);
    a() = standby("a");
    a().upstream.reset();
    a().vote.emplace();
    view.witnesses[0].vote.emplace();
    view.host->directory_role = DataDirectoryRole::standby;
    unanswered.push_back(learn(NodeSeen{}));
    ASSERT_NO_FATAL_FAILURE(run_until_promotion(record(in_sync), unanswered));
    fail();
    pass(1ms);
    EXPECT_FALSE(gives_back(Process::stopped, DataDirectoryRole::standby));
}

TEST_F(RecordExchange, PublishesWhenItsStallsAreForgotten) {
    state.stalled_at = view.at;
    begin();
    EXPECT_EQ(read_word(word_in(agent->remark()), {}).stalls_end, view.taken_at + 5min);
}

TEST_F(RecordExchange, IsNoneWithoutAdaptiveDurabilityOrANode) {
    policy.sync_adaptive = false;
    begin();
    EXPECT_FALSE(last.record);

    policy.sync_adaptive = true;
    b().reach = Reach::unknown;
    begin();
    EXPECT_FALSE(last.record) << "nothing can be decided yet";

    b().reach = Reach::accepting;
    policy.local = view.local = std::nullopt;
    begin();
    EXPECT_FALSE(last.record);
}

TEST_F(RecordExchange, ANewAgentReliesOnNoAnswerOrProofOfTheLast) {
    know(record(out_of_sync), RecordStatus::written);
    state.standby_verified = true;
    begin();
    EXPECT_EQ(status(), RecordStatus::unknown);
    EXPECT_FALSE(agent->state().standby_verified);
}

TEST_F(RecordExchange, ReplacesTheVersionThatItHasSeenAndThenStopsWaiting) {
    begin();
    show(record(in_sync));
    learn(ScanPeriodOver{});
    lose(b());
    EXPECT_FALSE(learn(NodeSeen{}).record) << "a read is under way";

    EXPECT_EQ(show(record(in_sync)).record.value().expected, to_string(record(in_sync)));
    auto expected = record(out_of_sync, "a", 5, 4);
    expected.since = view.taken_at;
    EXPECT_EQ(written(), expected);
    EXPECT_EQ(status(), RecordStatus::current);
    EXPECT_EQ(accept().begin, sets_names("").front());
}

TEST_F(RecordExchange, RecognizesAWriteWhoseAnswerWasLost) {
    begin();
    lose(b());
    show(record(in_sync));
    const auto sent = written();
    EXPECT_FALSE(learn(RecordReplied{}).record);
    EXPECT_EQ(status(), RecordStatus::unknown);

    learn(ScanPeriodOver{});
    EXPECT_EQ(show(sent).begin, sets_names("").front());
}

TEST_F(RecordExchange, IsFencedIfTheOtherNodeWasFirst) {
    begin();
    lose(b());
    show(record(in_sync));
    EXPECT_EQ(show(record(out_of_sync, "b", 6, 4)).begin, the_fence);
}

TEST_F(RecordExchange, ReplacesARecordThatIsGoneOlderOrAnother) {
    auto other = record(in_sync);
    other.id += 1;
    auto unverified_by_b = record(unverified, "b");
    unverified_by_b.id += 1;
    for (const auto& shown : {std::string{}, std::string{"damaged"}, to_string(record(in_sync, "a", 5, 2)),
                              to_string(other), to_string(unverified_by_b)}) {
        begin();
        EXPECT_EQ(learn(RecordReplied{shown}).record.value().expected, shown);
        EXPECT_EQ(status(), RecordStatus::lost);
        const auto fresh = written();
        EXPECT_EQ(fresh.state, unverified);
        EXPECT_EQ(fresh.id, 0x7FFFFFFF);

        accept();
        EXPECT_EQ(agent->state().sync_record, fresh);
    }

    state.sync_record.reset();
    begin();
    show(record(in_sync));
    EXPECT_EQ(status(), RecordStatus::lost);
}

TEST_F(RecordExchange, DistrustsItsOwnWriteIfALaterOneWasUndone) {
    note_sync_record(state, record(out_of_sync, "a", 5, 2), true);
    EXPECT_EQ(state.record_status, RecordStatus::lost);
}

TEST_F(RecordExchange, AWriteOfInSyncEndsTheRightToCommitAloneBeforeItIsAnswered) {
    begin();
    const auto standby = b();
    lose(b());
    show(record(in_sync));
    accept();
    b() = standby;
    end_action();
    ASSERT_TRUE(begins(ActionKind::verify_sync));
    EXPECT_EQ(status(), RecordStatus::written);

    end_action();
    EXPECT_EQ(written().state, in_sync);
    lose(b());
    EXPECT_FALSE(learn(NodeSeen{}).begin);
}

TEST_F(RecordExchange, AProofHoldsOnlyForTheVersionBeforeIt) {
    know(record(out_of_sync));
    begin();
    const auto verifying = show(record(out_of_sync));
    ASSERT_TRUE(begins(ActionKind::verify_sync));
    show(record(out_of_sync, "a", 5, 4));
    last = verifying;
    end_action();
    ASSERT_TRUE(begins(ActionKind::verify_sync));

    end_action();
    EXPECT_TRUE(agent->state().standby_verified);
    learn(RecordReplied{});
    show(record(out_of_sync, "a", 5, 4));
    EXPECT_EQ(written().state, in_sync);
    show(record(out_of_sync, "a", 5, 5));
    EXPECT_TRUE(begins(ActionKind::verify_sync));
}

TEST_F(RecordExchange, AnyOtherActionEndsAProofAndItsFailures) {
    know(record(out_of_sync));
    begin();
    show(record(out_of_sync));
    end_action();
    learn(RecordReplied{});
    a().synchronous_standby_names = "*";
    learn(NodeSeen{});
    ASSERT_TRUE(begins(ActionKind::set_sync_names));
    EXPECT_FALSE(agent->state().standby_verified);

    a().synchronous_standby_names = names_of_a;
    end_action();
    EXPECT_FALSE(agent->state().standby_verified);

    show(record(out_of_sync));
    end_action(Error{ErrorCode::timeout, "it has not caught up", {}});
    EXPECT_TRUE(agent->failures().contains("verify_sync"));
    a().synchronous_standby_names = "*";
    learn(NodeSeen{});
    end_action();
    EXPECT_FALSE(agent->failures().contains("verify_sync"));
}

TEST_F(RecordExchange, OnlyNewNamesEndTheFailuresOfAProof) {
    know(record(out_of_sync));
    begin();
    show(record(out_of_sync));
    ASSERT_TRUE(begins(ActionKind::verify_sync));
    end_action(Error{ErrorCode::timeout, "it has not caught up", {}});

    learn(ActionEnded{{ActionKind::mark, a().node, {}}, {}});
    EXPECT_TRUE(agent->failures().contains("verify_sync"));
}

TEST_F(RecordExchange, WritesNothingOnAProbeFromBeforeTheLastAction) {
    know(record(out_of_sync));
    begin();
    const auto action = show(record(out_of_sync)).begin.value();
    view.at += 1ms;
    learn(ActionEnded{action});
    EXPECT_FALSE(learn(NodeSeen{}).record);
}

TEST(SyncRecordText, IsReadBackWholeOrNotAtAll) {
    const std::vector nodes{called("a, */ b|c"), called("b")};
    const SyncRecord record{4'000'000'000, 2, SyncState::out_of_sync, 9, nodes[0], Lsn{0x1234}, WallTime{1234567us}};
    const auto text = to_string(record);
    EXPECT_EQ(parse_sync_record(text, nodes), record);
    EXPECT_EQ(read_word(text_of({.promise = {}, .reached = {}, .record = record}), nodes).record, record);
    EXPECT_EQ(text.find_first_of(" *|"), std::string::npos);

    EXPECT_FALSE(parse_sync_record(text, {called("b")}));
    for (std::size_t length = 0; length < text.size(); ++length)
        EXPECT_FALSE(parse_sync_record(text.substr(0, length), nodes));
}

}  // namespace pgcm::failover::record_exchange_test
