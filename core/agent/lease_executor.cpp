#include "agent/lease_executor.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>

namespace pgcm::agent {
namespace {

// A dry run writes no record. And a third voter that does not answer the probes is not read: each further client of an
// overloaded etcd begins logins of its own, which keep it overloaded.
bool is_skipped(const failover::Output& output, bool dry_run) {
    if (!output.record->replacement.empty()) return dry_run;
    if (!output.turn) return false;

    const auto reach = output.turn->view.find_voter(output.record->keeper)->reach;
    return reach != Reach::accepting && reach != Reach::unknown;
}

}  // namespace

LeaseExecutor::LeaseExecutor(asio::io_context& io, const config::Config& config, const AgentContext& around,
                             bool dry_run, postgres::Resolver& resolver, const failover::Failover& failover,
                             std::function<void(failover::Learned)> tell)
    : io_(io),
      config_(config),
      around_(around),
      dry_run_(dry_run),
      failover_(failover),
      tell_(std::move(tell)),
      poster_(io),
      voters_(io.get_executor(), config, resolver, around_.clock, dry_run,
              [this](std::size_t voter, const failover::VoterQuestion& ask, Result<failover::VoterAnswer> answer,
                     BootTime sent) {
                  failover::VoterReplied reply{{voter, ask}, std::nullopt, {}, sent};
                  if (answer)
                      reply.answer = std::move(*answer);
                  else
                      reply.trouble = std::move(answer.error().what);
                  tell_(std::move(reply));
              }),
      resolver_(resolver) {}

Result<void> LeaseExecutor::start() {
    if (around_.guard != nullptr) around_.guard->record_stops_in(config_.state_dir, config_.local->str());
    if (config_.lease.trust_refused && !dry_run_) {
        auto port =
            open_agent_port(io_.get_executor(), config_.find(*config_.local)->conninfo.addresses(), config_.lease.port);
        if (!port) return fail(port.error());
        port_ = std::move(*port);
    }
    voters_.start();
    return {};
}

void LeaseExecutor::stop(bool keeps_sessions) {
    stopping_ = true;
    cancel_record_.emit(asio::cancellation_type::terminal);
    voters_.stop(keeps_sessions);
    port_.clear();
}

void LeaseExecutor::carry_out(const failover::Output& output) {
    if (output.turn) guard(output.turn->guard);
    if (output.turn) feed(failover_.state().serving_since.has_value());
    if (output.lease_file) write(*output.lease_file);
    for (const auto& [voter, ask] : output.ask) voters_.ask(voter, ask);
    if (output.record && is_skipped(output, dry_run_)) {
        record_trouble_.clear();
        asio::post(io_, [this] { tell_(failover::RecordReplied{}); });
    } else if (output.record) {
        exchange(*output.record);
    }
    for (const auto& node : output.check_death)
        voters_.check_death(node, [this, node](BootTime asked, bool dead) {
            tell_(failover::DeathChecked{node, asked, dead});
        });
}

void LeaseExecutor::exchange(failover::RecordRequest request) {
    const auto ended = [this](const std::exception_ptr& bug, const Result<std::string>& record) {
        if (stopping_) return;
        if (bug) std::rethrow_exception(bug);

        if (!failover_.state().record_fails) record_trouble_.clear();
        if (!record && std::exchange(record_trouble_, record.error().what) != record.error().what)
            around_.log.say(node::Level::warning, "lease", record_trouble_);
        // The next request may begin at once: only when this coroutine has left the cancellation signal.
        const failover::RecordReplied reply{record ? std::optional{*record} : std::nullopt};
        asio::post(io_, [this, reply] { tell_(reply); });
    };
    auto& store = record_stores_[request.keeper];
    if (!store) store = RecordStore::open(io_.get_executor(), config_, resolver_, around_.clock, request.keeper);
    asio::co_spawn(io_, store->exchange(std::move(request)),
                   asio::bind_cancellation_slot(cancel_record_.slot(), ended));
}

void LeaseExecutor::warm_up(const NodeName& except) {
    const auto voters = config_.policy.voter_names();
    for (std::size_t voter = 0; voter < voters.size(); ++voter)
        if (voters[voter] != except) voters_.warm_up(voter);
}

void LeaseExecutor::guard(const std::optional<failover::GuardTimes>& times) {
    if (around_.guard == nullptr) return;
    if (times)
        around_.guard->arm(times->immediate_at, times->kill_at);
    else
        around_.guard->disarm();
    if (around_.guard->acted_anew())
        around_.log.say(node::Level::error, "guard",
                        "the guard stopped the local server: the lease was not renewed in time",
                        {{"node", config_.local->str()}});
}

void LeaseExecutor::write(const failover::LeaseFile& file) {
    const auto done = [this, post = poster_.post(), awaited = file.awaited](bool stored) {
        if (awaited) post([this, stored] { tell_(failover::LeaseFileWritten{stored}); });
    };
    if (dry_run_) return done(true);
    node::LeaseFileContent content{file.record, 0, 0};
    if (around_.guard != nullptr) content = {file.record, around_.guard->pid(), around_.guard->start_ticks()};
    const bool submitted = around_.disk.submit(
        [directory = config_.state_dir, text = node::lease_document(content, around_.boot), &log = around_.log, done] {
            const auto stored = node::store_lease_file(directory, text);
            if (!stored) log.say(node::Level::error, "lease", stored.error().what);
            done(stored.has_value());
        });
    if (!submitted) return done(false);

    // After a boot, only this file says that another agent counts its votes for longer than our own ttl.
    const bool is_new_ttl = std::exchange(written_ttl_, file.record.ttl) != file.record.ttl;
    if (!is_new_ttl || file.record.ttl <= config_.policy.lease_ttl) return;
    around_.disk.submit([directory = config_.state_dir, &log = around_.log] {
        if (const auto synced = node::sync_lease_file(directory); !synced)
            log.say(node::Level::error, "lease", synced.error().what);
    });
}

// The device is fed by the holder of the lease only, and let go once the local server does not serve (FACTS.md 8).
void LeaseExecutor::feed(bool serves) {
    if (config_.lease.watchdog.empty() || dry_run_) return;
    const auto tell = [&](const Error& error) {
        if (std::exchange(watchdog_trouble_, error.what) != error.what)
            around_.log.say(node::Level::error, "watchdog", error.what, {{"hint", error.hint}});
    };
    if (!serves) {
        if (!watchdog_) return;
        if (const auto released = watchdog_->release(); !released) tell(released.error());
        watchdog_.reset();
        return;
    }
    if (!failover_.has_lease(around_.clock.now())) return;  // without a lease the device may bite
    if (!watchdog_) {
        auto opened = Watchdog::open(config_.lease.watchdog);
        if (!opened) return tell(opened.error());
        watchdog_.emplace(std::move(*opened));
    }
    if (const auto fed = watchdog_->feed(); !fed) tell(fed.error());
}

Result<Guard> begin_guard(const std::string& real_data_dir, const node::LeaseFileContent& left, const Policy& policy,
                          BootTime now) {
    auto guard = Guard::start(real_data_dir);
    if (!guard) return fail(guard.error());
    // Until the new agent knows better, what the last one had to keep goes on. What is over, its guard has seen to.
    if (const auto until = failover::QuorumLease::end_of(left.record, policy.voters()); until && now < *until)
        guard->arm(*until - policy.fence_margin / 2, *until - policy.fence_margin / 4);
    if (left.guard_pid == 0) return guard;
    if (const auto retired = retire_guard(left.guard_pid, left.guard_start_ticks); !retired) {
        guard->disarm();  // the previous one keeps the deadline, and no later agent would know of this one
        return fail(retired.error());
    }
    return guard;
}

}  // namespace pgcm::agent
