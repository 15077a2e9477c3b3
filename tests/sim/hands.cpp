// What agents do, with the time it takes and the ways it goes wrong.
#include <algorithm>

#include <utility>

#include "agent.hpp"
#include "failover/contact.hpp"
#include "failover/decide.hpp"
#include "failover/manual_checks.hpp"
#include "failover/sites.hpp"
#include "failover/sync_record.hpp"
#include "model/promise_tag.hpp"
#include "observe.hpp"

namespace pgcm::sim {

void Agent::begin(const Action& action) {
    if (world_.host(node_).runs_command())  // a command by hand goes first
        return after(world_.setting.scan_period, [this, action] { learn(failover::ActionEnded{action, {}, false}); });
    world_.note(node_name(node_).str() + " begins " + std::string(name_of(action.kind)) +
                (action.node ? " " + action.node->str() : ""));
    world_.begun(node_, action, view());
    ends_work_ = [this, action, work = ++work_](const Error* error) {
        if (work != work_) return;
        ++work_;
        at_work_ = false;
        failover::ActionEnded ended{action};
        if (error != nullptr) ended.error = *error;
        learn(std::move(ended));
        look_at_host();
    };
    at_work_ = true;
    perform(action, std::function(ends_work_));
}

void Agent::command(const Action& action, std::function<void()> done) {
    members_ = disk.members = world_.agents[static_cast<std::size_t>(node_)]->members();
    auto policy = policy_of(world_.setting, node_, members_);
    policy.quorum = Quorum::any;
    failover_ = std::make_unique<failover::Failover>(std::move(policy), State{});
    lives_ = true;
    ++life_;
    writes_.clear();
    perform(action, [done = std::move(done)](const Error*) { done(); });
}

// A fence goes first: what is under way is abandoned amid its step.
void Agent::abandon_work() {
    static const Error interrupted{ErrorCode::interrupted, "a fence goes first", {}};
    abandon_hand_over();
    if (ends_work_) after(0ns, [end = std::exchange(ends_work_, {})] { end(&interrupted); });
}

std::function<void()> Agent::of_this_work(std::function<void()> what) {
    return [this, work = work_, what = std::move(what)] {
        if (work == work_) what();
    };
}

void Agent::step(nanoseconds delay, std::function<void()> what) {
    after(delay, of_this_work(std::move(what)));
}

std::function<void(bool)> Agent::mine_told(std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::timeout, "the walreceiver did not end", {}};
    return [this, life = life_, done = std::move(done)](bool went) {
        if (life == life_) run([done, went] { done(went ? nullptr : &failed); });
    };
}

void Agent::perform(const Action& action, std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::failed, "it did not work", {}};
    const auto& host = world_.host(node_);
    const bool writes = action.kind != ActionKind::promote && action.kind != ActionKind::give_way;
    static const Error timed_out{ErrorCode::timeout, "the command did not end", {}};
    if (const auto hang = world_.server(node_).promotions_hang; action.kind == ActionKind::promote && hang > 0s)
        return step(hang, [done] { done(&timed_out); });
    if (action.kind == ActionKind::promote && world_.server(node_).promotions_fail)
        return step(5ms, [done] { done(&failed); });
    const bool starts_primary = action.kind == ActionKind::start && !world_.server(node_).standby_signal;
    if ((action.kind == ActionKind::promote || starts_primary) && world_.server(node_).promotions_crash)
        return step(50ms, [this, done] {
            world_.kill_server(node_);
            world_.server(node_).standby_signal = false;
            done(&failed);
        });
    const bool sets_names = action.kind == ActionKind::set_sync_names || action.kind == ActionKind::verify_sync;
    if (sets_names && host.refuses_settings) return step(5ms, [done] { done(&failed); });
    if (host.disk_stuck || (host.disk_full && writes)) {
        return step(world_.dice.between(200ms, 3s), [done] { done(&failed); });
    }
    switch (action.kind) {
        case ActionKind::start: return start_server(false, std::move(done));
        case ActionKind::start_as_standby: return start_server(true, std::move(done));
        case ActionKind::promote: return promote(std::move(done));
        case ActionKind::mark: return await_promotion(std::move(done), 0);
        case ActionKind::rejoin:
            if (action.value == failover::unless_it_has_commits)
                return rejoin_unless_ahead(number_of(*action.node), done);
            return rejoin(number_of(*action.node), action.value == failover::from_standby, std::move(done));
        case ActionKind::follow:
            if (action.value == failover::before_login) return follow_before_login(number_of(*action.node), done);
            if (!action.value.empty()) return follow(number_of(*action.node), false, done);
            return check_upstream(number_of(*action.node), world_.setting.follow_takes, done);
        case ActionKind::detach:
            if (action.value == failover::before_login) return restart_detached(std::move(done));
            return step(8ms, [this, done] {
                auto& server = world_.server(node_);
                if (server.state != ServerState::up || server.primary) return done(&failed);
                world_.point_at(node_, std::nullopt, mine_told(done));
            });
        case ActionKind::adopt:
            return step(8ms, [this, done, node = number_of(*action.node), tag = action.value] {
                auto& standby = world_.server(node);
                if (!world_.reaches(node_, node) || standby.state != ServerState::up || standby.primary)
                    return done(&failed);
                const bool is_taken = standby.upstream && standby.promise_tag != tag &&
                                      tagged_term(standby.promise_tag) >= tagged_term(tag);
                if (!tag.empty() && is_taken) return done(&failed);
                world_.server(node_).slots[static_cast<std::size_t>(node)] = true;
                world_.point_at(node, node_, mine_told(done));
                standby.promise_tag = tag;
                step(10s, [done] { done(&failed); });  // tcp_user_timeout, if the standby's host is lost meanwhile
            });
        case ActionKind::stop: return world_.stop_server(node_, false, mine(of_this_work([done] { done(nullptr); })));
        case ActionKind::restart: return restart(std::move(done));
        case ActionKind::give_way: return world_.shut_down(node_, mine(of_this_work([done] { done(nullptr); })));
        case ActionKind::set_sync_names:
            return step(5ms + host.disk_takes,
                        [this, done, value = action.value,
                         ends_alone = failover::ends_committing_alone(action, view_, failover_->policy())] {
                            auto& server = world_.server(node_);
                            if (server.state != ServerState::up || (ends_alone && !server.waits_by.empty()))
                                return done(&failed);
                            if (value.empty() && world_.setting.stays_synchronous)
                                world_.violated("commits stop waiting, though a standby streams");
                            server.sync_names = value;
                            world_.heed_names(node_);
                            done(nullptr);
                        });
        case ActionKind::verify_sync: return verify_sync(action, std::move(done));
        case ActionKind::switchover: return hand_over(action, std::move(done));
        case ActionKind::decline_switchover:
        case ActionKind::end_pause:
            return step(5ms + host.disk_takes, [this, done, action] {
                auto& server = world_.server(node_);
                if (!server.writable() || server.refuses_answers) return done(&failed);
                Order order;
                if (action.kind == ActionKind::decline_switchover) {
                    order.what = FaultKind::switchover;
                    if (const auto* asked = world_.order_at(server, order.what)) order.switchover = asked->switchover;
                    if (order.switchover) order.switchover->declined = action.value;
                }
                world_.keep(node_, std::move(order));
                done(nullptr);
            });
        case ActionKind::set_retry_interval:
        case ActionKind::set_replay_delay:
        case ActionKind::sync_slots:
        case ActionKind::set_standby_slots:
        case ActionKind::fence: return done(nullptr);
    }
}

// The logins and queries make progress only while the link is up, as over TCP.
void Agent::check_upstream(int to, Time remaining, const std::function<void(const Error*)>& done) {
    static const Error abandoned{ErrorCode::interrupted, "the upstream has stopped answering", {}};
    if (remaining <= 0ms) return follow(to, true, done);
    if (failover::has_stopped_answering(view_.find(node_name(to)), failover_->state(), failover_->policy(), now()))
        return done(&abandoned);

    constexpr Time poll_period = 100ms;
    if (world_.reaches(node_, to)) {
        remaining -= poll_period;
        world_.server(node_).compared_with = to;
        world_.server(node_).compared_until = world_.schedule.now() + poll_period;
    }
    step(poll_period, [this, to, remaining, done] { check_upstream(to, remaining, done); });
}

// It first waits for the recovery, which may end the start.
void Agent::follow_before_login(int to, const std::function<void(const Error*)>& done) {
    step(world_.dice.between(200ms, 2s), [this, to, done] {
        if (!world_.server(node_).awaits_snapshot) return done(nullptr);
        check_upstream(to, world_.setting.follow_takes, [this, done](const Error* error) {
            step(error == nullptr ? 1s : 0s, [done, error] { done(error); });
        });
    });
}

// The request is taken back on the primary first. The rules start the server again.
void Agent::restart(std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::failed, "the request cannot be taken back", {}};
    step(8ms, [this, done = std::move(done)] {
        const int primary = world_.primary_now();
        const auto& source = world_.server(primary);
        if (!world_.reaches(node_, primary) || !source.writable() || source.refuses_answers) return done(&failed);

        world_.keep(primary, {FaultKind::restart_node, {}, {}});
        world_.shut_down(node_, mine(of_this_work([done] { done(nullptr); })));
    });
}

void Agent::restart_detached(std::function<void(const Error*)> done) {
    world_.stop_server(node_, false, mine(of_this_work([this, done = std::move(done)] {
                           world_.server(node_).upstream.reset();
                           start_server(true, done);
                       })));
}

void Agent::follow(int to, bool compares, const std::function<void(const Error*)>& done) {
    static const Error failed{ErrorCode::failed, "it did not work", {}};
    step(8ms, [this, done, to, compares] {
        auto& server = world_.server(node_);
        if (server.state != ServerState::up || server.primary) return done(&failed);
        // The WAL of both is compared first.
        static const Error parted{ErrorCode::parted, "its WAL is not the primary's", {}};
        const auto& source = world_.server(to);
        const auto n = server.wal.size();
        const bool same =
            n <= source.wal.size() && n >= source.oldest_kept && (n == 0 || server.wal[n - 1] == source.wal[n - 1]);
        if (!world_.may_connect(node_, to) || world_.host(to).drops_wal) return done(&failed);
        // A source that is down has failed before the comparison.
        if (compares && !same) return done(source.state == ServerState::up ? &parted : &failed);
        world_.server(to).slots[static_cast<std::size_t>(node_)] = true;
        server.slots = server.attached;  // what other standbys had here and do not use is dropped
        if (const auto proof_takes = world_.setting.follow_takes; same && !compares && proof_takes > 0ms) {
            world_.point_at(node_, to, [](bool /*ended*/) {});
            return step(proof_takes, [done] { done(nullptr); });
        }
        if (same || compares) return world_.point_at(node_, to, mine_told(done));

        // Without a comparison it only shows that no stream begins.
        world_.point_at(node_, to, [](bool /*ended*/) {});
        step(500ms, [done] { done(&failed); });
    });
}

void Agent::start_server(bool as_standby, std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::failed, "it does not start", {}};
    step(10ms, [this, as_standby, done] {
        auto& server = world_.server(node_);
        if (server.state != ServerState::down || server.rewinding) return done(&failed);
        if (world_.host(node_).starts_fail) return done(&failed);
        if (as_standby && !server.standby_signal) {
            server.standby_signal = true;
            server.upstream.reset();
        }
        // The real agent does so for every standby.
        if (server.snapshot_overflowed) server.upstream.reset();
        if (!server.standby_signal) world_.start_asked(node_);
        world_.start_server(node_);
        step(15ms, [done] { done(nullptr); });
    });
}

void Agent::fence(const Action& action, const failover::GuardTimes& times) {
    world_.note(node_name(node_).str() + " fences");
    world_.begun(node_, action, view());
    fencing_ = true;
    abandon_work();
    const bool late = now() >= times.immediate_at;
    const auto finished = [this, action] {
        fencing_ = false;
        learn(failover::ActionEnded{action});
        look_at_host();
    };
    const auto over = std::make_shared<bool>(false);
    const auto end = [this, over, finished] {
        if (!std::exchange(*over, true)) run(finished);
    };
    world_.stop_server(node_, late, mine(end));
    const auto at = [&](BootTime moment, bool kill) {
        world_.at(node_, moment, mine([this, over, end, kill] {
                      if (*over) return;
                      if (kill) {
                          world_.kill_server(node_);
                          end();
                      } else {
                          world_.stop_server(node_, true, mine(end));
                      }
                  }));
    };
    at(times.immediate_at, false);
    at(times.kill_at, true);
}

void Agent::promote(std::function<void(const Error*)> done) {
    static const Error failed{ErrorCode::refused, "the lease is too old", {}};
    // The operation is written down first, and that takes a disk.
    const Time written = world_.host(node_).disk_takes;
    const Time decided = world_.schedule.now();
    // Without votes the old primary's word is all that keeps two from serving: it is looked for once more.
    const bool by_word = world_.setting.quorum == Quorum::any && !world_.server(node_).words.empty();
    const bool is_delayed = !world_.setting.loses && world_.dice.chance(0.15);  // a fault that no guarantee foresees
    const Time begun = written + world_.dice.between(0ms, is_delayed ? Time{2500ms} : Time{20ms});
    // Those who wait for it began earlier to do so.
    const Time patience = std::min<Time>(failover::promotion_patience(failover_->policy()), 2s) - 100ms;
    if (begun > patience) world_.host(node_).promoted_late_at = decided;
    step(begun, [=, this] {
        auto& server = world_.server(node_);
        if (!failover_->may_promote(now()) || server.state != ServerState::up || server.primary) return done(&failed);
        if (by_word && server.words.empty()) return done(&failed);
        const auto adopted_in = server.upstream ? tagged_term(server.promise_tag) : 0;
        if (failover_->lease() != nullptr && adopted_in >= std::max<Term>(failover_->promotion_term(now()), 1))
            return done(&failed);
        world_.promotion_asked(node_, decided);
        server.term = failover_->lease() != nullptr ? failover_->lease()->seen(now()).term : server.term;
        world_.promote_server(node_);
        await_promotion(done, 0);
    });
}

// The mark is written as soon as it is a primary, without waiting for standbys.
void Agent::await_promotion(std::function<void(const Error*)> done, int polls) {
    static const Error failed{ErrorCode::timeout, "it did not become primary", {}};
    step(10ms, [this, done, polls] {
        auto& server = world_.server(node_);
        if (server.writable()) {
            const auto number = static_cast<Record>(world_.marks.size());
            const bool by_hand = world_.commands[static_cast<std::size_t>(node_)].get() == this;
            const Term term = by_hand ? 0 : failover_->promotion_term(now());
            world_.marks.push_back({"m" + std::to_string(number), server.timeline, term});
            server.wal.push_back(-number - 1);
            server.slots.assign(server.slots.size(), true);
            const auto* asked = world_.order_at(server, FaultKind::switchover);
            if (asked != nullptr && asked->switchover) world_.keep(node_, {FaultKind::switchover, {}, {}});
            if (world_.is_restart_outdated(node_)) world_.keep(node_, {FaultKind::restart_node, {}, {}});
            return done(nullptr);
        }
        if (server.state != ServerState::up || polls > 1000) return done(&failed);
        await_promotion(done, polls + 1);
    });
}

}  // namespace pgcm::sim
