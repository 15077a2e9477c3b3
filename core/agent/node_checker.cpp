#include "agent/node_checker.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <sstream>

#include "agent/library_check.hpp"
#include "agent/relation_check.hpp"
#include "config/subcommands.hpp"
#include "failover/decide.hpp"
#include "failover/service.hpp"
#include "failover/standby_repair.hpp"
#include "node/child_call.hpp"
#include "node/damage.hpp"
#include "preflight/checkup.hpp"
#include "preflight/findings.hpp"
#include "server/local_server.hpp"

namespace pgcm::agent {

namespace asio = boost::asio;

namespace {

// No check competes with a failover, or sees a change that is half made.
constexpr milliseconds steady_period = 3s;
constexpr milliseconds check_period = 30s, recheck_period = 5s;
// A test start costs as much processor time as the agent needs in half a minute. A reload of the server causes one too.
constexpr milliseconds host_audit_period = 5min, host_recheck_period = 15s;
constexpr milliseconds log_check_period = 2s;
constexpr milliseconds quick_check_period = 10s, quick_recheck_period = 1s;
// Long enough for the checks that would find the damage again.
constexpr milliseconds sound_period = 20s;
constexpr milliseconds library_check_delay = 300ms, library_check_period = 60s;

// The view has alerts of its own for these.
bool is_visible_to_probes(FindingCode code) {
    using enum FindingCode;
    return code == unreachable || code == system_differs || code == standby_setting_low || code == sync_count_high ||
           code == fsync_off;
}

// A server that is down, starts or stops has refused nobody.
bool is_refusal(const CheckResult& result, const View& view) {
    const auto has = [&](std::string_view sqlstate) {
        return std::ranges::contains(result.facts, Fact{"sqlstate", std::string{sqlstate}});
    };
    return !has(failover::cannot_connect_now) && view.find(*result.node)->reach == Reach::accepting;
}

bool deserves_alert(const CheckResult& result, const View& view) {
    if (result.code == FindingCode::replication_refused) return is_refusal(result, view);
    if (result.node != view.local || is_visible_to_probes(result.code)) return false;
    return result.severity == Severity::critical || result.code == FindingCode::certificate_expires;
}

Alert alert_for(const CheckResult& result, const NodeName& local) {
    const auto alert = [&](AlertCode code, std::string message) {
        return Alert{code, Severity::warning, local, {{"message", std::move(message)}}};
    };
    const auto what = preflight::told(result).what;
    switch (result.code) {
        case FindingCode::replication_refused:
            return alert(AlertCode::replication_refused, result.node->str() + ": " + what);
        case FindingCode::certificate_expires: return alert(AlertCode::certificate_expires, what);
        case FindingCode::start_would_fail:
            return {AlertCode::start_would_fail, Severity::warning, local, result.facts};
        case FindingCode::not_routed: return {AlertCode::not_routed, Severity::warning, local, result.facts};
        default: return alert(AlertCode::check_failed, what + " (" + std::string{name_of(result.code)} + ")");
    }
}

std::size_t most_wal_senders(const View& view) {
    std::size_t most = 0;
    for (const auto& node : view.nodes) most = std::max(most, node.replicas ? node.replicas->size() : 0);
    return most;
}

}  // namespace

NodeChecker::NodeChecker(asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                         monitor::Observer& observer, server::DataDirectory& data)
    : executor_(std::move(executor)),
      config_(config),
      clock_(clock),
      observer_(observer),
      data_(data),
      steady_since_(clock.now()) {}

void NodeChecker::observe(const View& view, const State& state, bool is_operation_running) {
    const auto reach = view.local_node()->reach;
    const bool is_up = reach == Reach::accepting;
    if (!is_up) down_at_ = view.at;
    if (!is_up || is_operation_running || primaries(view, cluster_system(view)).size() != 1) steady_since_ = view.at;
    // A standby may accept connections for a moment before its replay fails again.
    if (view.at >= down_at_ + steady_period) exit_error_.clear();
    if (!failover::is_beyond_restart(state)) replay_error_.reset();
    if (state.failing_since) failed_at_ = view.at;
    if (state.operation == name_of(ActionKind::rejoin)) missing_relation_.clear();
    if (!is_up) relations_checked_for_.clear();
    if (running_ || stopped_) return;

    const bool is_damaged = failover::shows_damage(view) || !missing_relation_.empty();
    const bool is_settled = is_damaged || view.at >= std::max(steady_since_, failed_at_) + sound_period;
    if (is_settled && is_marked_damaged_ != is_damaged && view.at >= marker_due_at_)
        return start(store_damage(is_damaged));

    if (reach == Reach::refused && view.at >= log_due_at_) return start(find_exit_error());
    if (failover::is_beyond_restart(state) && !replay_error_) return start(find_replay_error());

    // A restart loads new libraries, and a switchover may follow at once.
    const auto loaded = observer_.prober().configuration_time(*config_.local);
    if (view.at < steady_since_ + library_check_delay) return;
    if (std::exchange(libraries_checked_for_, loaded) != loaded || view.at >= libraries_due_at_)
        return start(compare_libraries());
    if (view.at < steady_since_ + steady_period) return;
    if (view.at >= quick_due_at_) return start(check_quickly(view.local_node()->role));
    const bool may_have_changed = quick_.relation_stamp != relations_checked_for_ || !missing_relation_.empty() ||
                                  view.at >= relations_not_before_ + host_audit_period;
    if (!quick_.relation_stamp.empty() && may_have_changed && view.at >= relations_not_before_)
        return start(check_relations());

    // More of them may leave none for this node.
    const auto senders = most_wal_senders(view);
    if (std::exchange(most_wal_senders_, senders) < senders) due_at_ = std::min(due_at_, view.at + recheck_period);

    const bool was_reloaded = std::exchange(configuration_time_, loaded) != loaded;
    if (was_reloaded || is_in_doubt()) host_.reset();
    if (was_reloaded || is_in_doubt() || view.at >= due_at_) start(check_node(view));
}

void NodeChecker::start(asio::awaitable<void> check) {
    running_ = true;
    const auto ended = [this](const std::exception_ptr& bug) {
        running_ = false;
        if (bug && !stopped_) std::rethrow_exception(bug);
    };
    asio::co_spawn(executor_, std::move(check), asio::bind_cancellation_slot(cancel_.slot(), ended));
}

void NodeChecker::stop() {
    stopped_ = true;
    if (running_) cancel_.emit(asio::cancellation_type::terminal);
}

asio::awaitable<void> NodeChecker::check_node(View view) {
    const bool has_problem = !suspected_.empty() || !of_files_.empty();
    if (view.at >= host_checked_at_ + (has_problem ? host_recheck_period : host_audit_period)) host_.reset();
    if (!host_) {
        host_checked_at_ = view.at;
        co_await check_files();
    }

    auto results = co_await preflight::check_local_node(config_, clock_, observer_.resolver(), view, host_);
    const auto after = observer_.view();
    std::erase_if(results, [&](const CheckResult& result) { return !deserves_alert(result, after); });

    // Another node may be about to admit this one, so its refusal counts only the second time.
    of_node_.clear();
    for (const auto& result : results) {
        const auto is_same = [&](const CheckResult& old) { return old.code == result.code && old.node == result.node; };
        if (result.node == config_.local || std::ranges::any_of(suspected_, is_same))
            of_node_.push_back(alert_for(result, *config_.local));
    }
    suspected_ = std::move(results);
    if (doubted_at_ <= view.at) doubted_at_.reset();
    due_at_ = clock_.now() + (suspected_.empty() && of_files_.empty() ? check_period : recheck_period);
}

asio::awaitable<void> NodeChecker::check_quickly(Role role) {
    auto found = co_await run_quick_check(config_, observer_.resolver(), data_, role);
    if (found.fingerprint != quick_.fingerprint) {
        host_.reset();
        due_at_ = {};
    }
    // pg_control may have been read while it was written.
    is_problem_confirmed_ = !found.problem.empty() && !quick_.problem.empty();
    const auto period = is_problem_confirmed_ ? recheck_period : quick_recheck_period;
    quick_due_at_ =
        clock_.now() + (found.problem.empty() && !found.is_checkpointer_suspended ? quick_check_period : period);
    quick_ = std::move(found);
}

asio::awaitable<void> NodeChecker::check_relations() {
    const auto began = clock_.now();
    auto missing = co_await find_missing_relation(config_, observer_.resolver());
    const auto period = std::clamp<nanoseconds>(50 * (clock_.now() - began), recheck_period, host_audit_period);
    relations_not_before_ = clock_.now() + period;
    if (!missing) co_return;

    // One that was dropped or rewritten meanwhile is not found twice.
    if (!missing->empty() && *missing != missing_relation_) {
        co_await server::pause_for(quick_recheck_period);
        const auto again = co_await find_missing_relation(config_, observer_.resolver());
        if (again.value_or("") != *missing) co_return;
    }
    missing_relation_ = std::move(*missing);
    relations_checked_for_ = quick_.relation_stamp;
}

asio::awaitable<void> NodeChecker::store_damage(bool is_damaged) {
    const auto stored = co_await node::store_damage(config_, is_damaged);
    if (stored)
        is_marked_damaged_ = is_damaged;
    else
        marker_due_at_ = clock_.now() + recheck_period;
}

// The programs and files that the configuration names.
asio::awaitable<void> NodeChecker::check_files() {
    const auto check = [this]() -> Result<std::string> {
        const bool may_be_in_container = !config_.server.commands.start.empty();
        for (const auto& finding : config::check(config_)) {
            if (may_be_in_container && finding.subject.starts_with("postgres.")) continue;
            if (finding.severity == Severity::critical) return finding.subject + ": " + finding.what;
        }
        return "";
    };
    const auto problem = co_await node::call_in_child("", check);
    of_files_.clear();
    if (problem && !problem->empty())
        of_files_.push_back({AlertCode::check_failed, Severity::warning, config_.local, {{"message", *problem}}});
}

// The agent keeps starting the server, so the log may end before the next error.
asio::awaitable<void> NodeChecker::find_exit_error() {
    log_due_at_ = clock_.now() + log_check_period;
    auto error = co_await data_.exit_error();
    if (!error.empty()) exit_error_ = std::move(error);
}

// Unreadable WAL is only a LOG message.
asio::awaitable<void> NodeChecker::find_replay_error() {
    const auto tail = co_await data_.log_tail();
    std::istringstream lines{tail.value_or("")};
    std::string error;
    for (std::string line; std::getline(lines, line);) {
        const auto has = [&](const char* words) { return line.contains(words); };
        if ((has("FATAL:") && !has("terminating")) || has(" record ") || has("invalid ")) error = ": " + line;
    }
    replay_error_ = "it does not stream, even after a restart" + error;
}

// It logs in to each database, so many of them are checked less often.
asio::awaitable<void> NodeChecker::compare_libraries() {
    const auto began = clock_.now();
    auto found = co_await check_libraries(config_, observer_.resolver());
    if (found) library_difference_ = std::move(*found);
    const nanoseconds period = found && library_difference_.empty() ? library_check_period : recheck_period;
    libraries_due_at_ = clock_.now() + std::clamp<nanoseconds>(100 * (clock_.now() - began), period, host_audit_period);
}

Alerts NodeChecker::alerts() const {
    Alerts alerts;
    if (!exit_error_.empty())
        alerts.push_back({AlertCode::server_exited, Severity::warning, config_.local, {{"message", exit_error_}}});
    if (const auto fault = replay_error_.value_or(missing_relation_); !fault.empty())
        alerts.push_back({AlertCode::not_serving, Severity::warning, config_.local, {{"message", fault}}});
    if (!library_difference_.empty())
        alerts.push_back(
            {AlertCode::libraries_differ, Severity::warning, config_.local, {{"message", library_difference_}}});

    if (is_problem_confirmed_)
        alerts.push_back(
            {AlertCode::start_would_fail, Severity::warning, config_.local, {{"message", quick_.problem}}});
    if (quick_.is_checkpointer_suspended)
        alerts.push_back({AlertCode::check_failed,
                          Severity::warning,
                          config_.local,
                          {{"message", "its checkpointer is suspended"}}});

    // One for each code, as the status message has.
    for (const auto* group : {&of_node_, &of_files_})
        for (const auto& alert : *group)
            if (!std::ranges::contains(alerts, alert.code, &Alert::code)) alerts.push_back(alert);
    return alerts;
}

}  // namespace pgcm::agent
