// `pgcm settings`: compares the parameters of all servers, and changes them on all servers or on none.
#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdlib>

#include "commands/cluster_wait.hpp"
#include "commands/deferred_settings.hpp"
#include "commands/node_settings.hpp"
#include "commands/planned/plans.hpp"
#include "commands/restart.hpp"
#include "monitor/observer.hpp"
#include "node/admin/key.hpp"
#include "operation/follow.hpp"
#include "operation/preconditions.hpp"
#include "os/blocking.hpp"
#include "os/invocation.hpp"

namespace pgcm::commands {
namespace {

// Changes that one node gets together, with at most one restart.
struct NodeChanges {
    NodeName node;
    std::vector<Parameter> changes;
    bool restart_requested = false;
    bool ends_round = false;  // a round has one part for each node
    bool is_canary = false;   // restarted before any other node has the changes
    bool was_rolled = false;  // of the first part of a round: its rolling restart has begun
};

Result<std::vector<Parameter>> parse_changes(const SettingsRequest& request) {
    std::vector<Result<Parameter>> parsed;
    std::ranges::transform(request.changes, std::back_inserter(parsed), parse_parameter);
    std::ranges::transform(request.resets, std::back_inserter(parsed), parse_reset);

    std::vector<Parameter> changes;
    for (auto& change : parsed) {
        if (!change) return fail(change.error());
        if (std::ranges::contains(changes, change->name, &Parameter::name))
            return fail(ErrorCode::usage, change->name + " is specified more than once");
        changes.push_back(std::move(*change));
    }
    return changes;
}

class SettingsCommand {
  public:
    SettingsCommand(const config::Config& config, const SettingsRequest& request, asio::io_context& io)
        : config_(config), request_(request), io_(io), observer_(io.get_executor(), config, clock_), signals_(io) {}

    asio::awaitable<Result<Settings>> run() {
        auto changes = parse_changes(request_);
        if (!changes) co_return fail(changes.error());

        result_.report = {"settings", request_.dry_run, {}};
        co_await observer_.look(false);
        if (auto found = find_nodes(observer_.view(), *changes); !found) co_return fail(found.error());
        if (auto read = co_await compare(); !read) co_return fail(read.error());
        if (changes->empty()) co_return result_;

        if (auto possible = choose_restart_method(); !possible) co_return fail(possible.error());
        warn_of_data_loss(*changes);
        if (request_.agree && !request_.dry_run)
            if (auto agreed = request_.agree(plan(*changes)); !agreed) co_return fail(agreed.error());
        note_values(*changes);
        if (auto ready = co_await prepare(*changes); !ready) co_return fail(ready.error());
        if (auto starts = co_await test_starts(*changes); !starts) co_return fail(starts.error());
        if (auto found = co_await find_reset_limits(*changes); !found) co_return fail(found.error());

        auto sequence = in_order(*changes);
        if (auto done = co_await apply_all(sequence); !done) co_return fail(done.error());
        if (auto read = co_await compare(); !read) co_return fail(read.error());
        co_return result_;
    }

  private:
    NodeSettings& at(const NodeName& node) {
        return nodes_.try_emplace(node, io_.get_executor(), observer_.resolver(), config_, node).first->second;
    }

    Result<void> find_nodes(const View& view, const std::vector<Parameter>& changes) {
        const auto serving = primaries(view, cluster_system(view));
        if (serving.size() == 1) result_.nodes.push_back(serving.front()->node);
        for (const auto* node : view.servers())
            if (accepts_as(Role::standby, *node)) result_.nodes.push_back(node->node);
        if (const auto error = operation::failed_login(view); error && result_.nodes.empty()) return fail(*error);
        if (changes.empty()) return {};

        // The file of a node that has joined lists the others.
        if (config_.nodes.size() == 1)
            if (auto known = operation::check_members_are_known(view, config_.policy); !known) return known;
        if (serving.size() > 1) return operation::many_primaries();
        if (serving.empty()) return operation::no_primary(view);
        for (const auto* node : view.servers()) {
            if (std::ranges::contains(result_.nodes, node->node)) continue;
            if (const auto possible = check_deferral(changes); !possible)
                return fail(ErrorCode::refused,
                            fmt::format("cannot change settings on all nodes: {} is unavailable: {}; {}",
                                        node->node.str(), node->message, possible.error().what),
                            "pgcm status");
            unavailable_.push_back(node->node);
        }
        return {};
    }

    // In a cluster that is not fully upgraded, this command restarts each server in place.
    Result<void> choose_restart_method() {
        if (!request_.restarts) return {};
        operation::BlockingCluster cluster{config_};
        cluster.probe();
        rolls_ = operation::check_operations_supported(cluster).has_value();
        if (!rolls_) return {};
        return plan_rolling_restart(cluster, false).transform([](const operation::PlannedOperation&) {});
    }

    Result<void> check_deferral(const std::vector<Parameter>& changes) const {
        if (request_.restarts) return fail("--restart needs all nodes");
        if (const auto key = node::read_admin_key(config_.state_dir); !key) return fail(key.error());
        return check_deferrable(changes);
    }

    // Changes nothing.
    asio::awaitable<Result<void>> prepare(const std::vector<Parameter>& changes) {
        for (const auto& node : result_.nodes)
            if (auto allowed = co_await at(node).check_privileges(changes); !allowed) co_return allowed;
        for (const auto& node : result_.nodes)
            if (auto ready = co_await at(node).prepare(changes); !ready) co_return ready;

        const auto& primary = result_.nodes.front();
        bool defers = !unavailable_.empty();
        if (!defers && node::read_admin_key(config_.state_dir)) {
            server::ServerConnection tables(io_.get_executor(), observer_.resolver(),
                                            operation::schema_conninfo(config_, primary), primary.str(),
                                            config_.command_timeout);
            defers = co_await were_deferred(tables, changes);
        }
        if (!defers) co_return Result<void>{};

        defer_sql_ = defer_sql(unavailable_, changes);
        const auto ready = co_await at(primary).admin().authenticate();
        if (!ready) co_return operation::failed_to("store the changes on " + primary.str(), ready.error());
        co_return ready;
    }

    void report(Step step) {
        result_.report.steps.push_back(std::move(step));
        if (request_.progress) request_.progress(result_.report.steps.back());
    }

    void note_values(const std::vector<Parameter>& changes) const {
        ValueChanges values;
        for (const auto& change : changes) {
            auto& value = values.emplace_back(ValueChange{change.name});
            for (const auto& [name, present] : on_primary_)
                if (boost::iequals(name, change.name)) value.before = present;
            if (!change.resets) value.after = change.value;
        }
        if (request_.note_values) request_.note_values(values);
    }

    void warn_of_data_loss(const std::vector<Parameter>& changes) {
        for (const auto& change : changes)
            if (weakens_durability(change))
                report(server::step_of("durability", "keep acknowledged commits safe", StepState::skipped,
                                       fmt::format("with {} = {}, a failover or a crash can lose acknowledged commits",
                                                   change.name, change.value)));
    }

    // A reload accepts some values with which the next start fails. Changes nothing.
    asio::awaitable<Result<void>> test_starts(const std::vector<Parameter>& changes) {
        const auto view = observer_.view();
        const auto key = node::read_admin_key(config_.state_dir);
        const auto can_ask = [&](const NodeName& node) {
            return key && has_session(*view.find(node), agent_session(node));
        };
        for (const auto& node : result_.nodes)
            if (can_ask(node)) (void)co_await at(node).admin().open();

        for (const auto& node : result_.nodes) {
            Result<std::string> error = fail(key ? "its agent is not running" : "this host has no admin key");
            if (can_ask(node)) error = co_await at(node).test_start(changes);
            if (error && !error->empty())
                co_return fail(
                    ErrorCode::failed,
                    fmt::format("the server of {} would not start with the new settings: {}; nothing was changed",
                                node.str(), *error),
                    "correct the value, or install the missing file on every node");

            const auto tested = request_.dry_run ? StepState::planned : StepState::done;
            report(server::step_of("test_start", "test that the server of " + node.str() + " would start",
                                   error ? tested : StepState::skipped, error ? "" : error.error().what));
        }
        co_return Result<void>{};
    }

    // The order of the nodes depends on whether a replay limit falls.
    asio::awaitable<Result<void>> find_reset_limits(std::vector<Parameter>& changes) {
        for (auto& change : changes) {
            if (!change.resets || !limits_replay(change.name)) continue;
            const auto value = co_await at(result_.nodes.front()).value_after_reset(change.name);
            if (!value) co_return fail(value.error());
            change.value = *value;
        }
        co_return Result<void>{};
    }

    asio::awaitable<Result<void>> store() {
        co_await observer_.look(false);  // a rolling restart has moved the primary
        const auto view = observer_.view();
        const auto serving = primaries(view, cluster_system(view));
        const auto primary = serving.size() == 1 ? serving.front()->node : result_.nodes.front();
        const auto stored = co_await at(primary).admin().query(defer_sql_);
        if (!stored) co_return operation::failed_to("store the changes on " + primary.str(), stored.error());
        co_return Result<void>{};
    }

    std::string deferral_text() const {
        std::string names;
        for (const auto& node : unavailable_)
            names += (names.empty() ? ", to be applied later on " : ", ") + node.str();
        return names;
    }

    asio::awaitable<Result<void>> compare() {
        result_.rows.clear();
        std::map<std::string, SettingRow> all;
        for (const auto& node : result_.nodes) {
            const auto seen = co_await at(node).read();
            if (!seen) co_return fail(seen.error());
            for (const auto& row : seen->rows) {
                auto& setting = all[row.at(0).value_or("")];
                setting.name = row.at(0).value_or("");
                setting.values.push_back(row.at(1).value_or(""));
                setting.waits.push_back(row.at(2) == "t");
            }
        }
        for (auto& [name, row] : all) {
            if (is_node_specific(name)) continue;
            if (row.values.size() < result_.nodes.size()) continue;  // versions differ, or a role has its own value
            on_primary_[name] = row.values.front();
            const bool same = std::ranges::count(row.values, row.values[0]) == std::ssize(row.values);
            if (same && !std::ranges::contains(row.waits, true)) continue;

            for (auto& value : row.values) value = without_secrets(value);
            result_.rows.push_back(std::move(row));
        }
        co_return Result<void>{};
    }

    std::string plan(const std::vector<Parameter>& changes) const {
        std::string text = "These settings will be changed on all nodes:";
        for (const auto& change : changes)
            text += " " + change.name + (change.resets ? " (reset)" : "=" + shown_value(change));
        text += deferral_text() + ".";
        if (request_.restarts)
            text += rolls_ ? " If needed, a rolling restart follows, which ends with a switchover."
                           : " Servers will be restarted if needed, including the primary.";
        for (const auto& warning : result_.report.steps) text += "\nWarning: " + warning.detail;
        return text;
    }

    bool lowers_replay_limit(const Parameter& change) const {
        const auto current = on_primary_.find(change.name);
        return limits_replay(change.name) && current != on_primary_.end() &&
               std::strtod(change.value.c_str(), nullptr) < std::strtod(current->second.c_str(), nullptr);
    }

    // The standbys come first, so that a bad value does not reach the primary. A lower replay limit is the exception.
    std::vector<NodeChanges> in_order(const std::vector<Parameter>& changes) const {
        std::vector<Parameter> lowered;
        std::vector<Parameter> others;
        for (const auto& change : changes) (lowers_replay_limit(change) ? lowered : others).push_back(change);
        auto primary_last = result_.nodes;
        std::rotate(primary_last.begin(), primary_last.begin() + 1, primary_last.end());

        std::vector<NodeChanges> sequence;
        if (!others.empty())
            for (const auto& node : primary_last) sequence.push_back({node, others});
        if (!lowered.empty())
            for (const auto& node : result_.nodes) sequence.push_back({node, lowered});

        const auto round = result_.nodes.size();
        for (auto last = round - 1; last < sequence.size(); last += round) sequence[last].ends_round = true;
        sequence.front().is_canary = !others.empty() && round > 1;
        return sequence;
    }

    // The first signal starts the rollback after the current node; a second one ends the process.
    void catch_signals() {
        signals_.add(SIGINT);
        signals_.add(SIGTERM);
        signals_.async_wait([this](const boost::system::error_code& cancelled, int) {
            if (cancelled) return;
            interrupted_ = true;
            signals_.clear();
        });
    }

    asio::awaitable<Result<void>> apply_all(std::vector<NodeChanges>& sequence) {
        catch_signals();
        auto done = co_await validate_last(sequence);
        for (std::size_t i = 0; i < sequence.size(); ++i) {
            auto& part = sequence[i];
            if (done && interrupted_) done = fail(ErrorCode::interrupted, "pgcm settings was interrupted");
            if (done) done = co_await apply(part);
            if (!done || !rolls_ || !part.ends_round) continue;

            sequence[i + 1 - result_.nodes.size()].was_rolled = true;
            done = restart_pending(true);
        }
        if (done && !defer_sql_.empty())
            done =
                co_await step("store", "store the changes in the cluster" + deferral_text(), [&] { return store(); });
        if (done) co_return done;

        const bool is_primary_lost = !interrupted_ && co_await was_primary_replaced();
        if (is_primary_lost) co_return co_await complete_without_primary(sequence);
        co_await roll_back(sequence, done.error());
        co_return done;
    }

    // Its host has failed, so the new values are not the cause. Waits for the failover.
    asio::awaitable<bool> was_primary_replaced() {
        constexpr milliseconds failover_timeout = 20s;
        const auto& former = result_.nodes.front();
        if (request_.dry_run || result_.nodes.size() == 1) co_return false;
        // A value that prevents new logins must be rolled back at once, by the session that is still open.
        if (const auto answer = co_await at(former).read(); answer) co_return false;

        bool is_replaced = false;
        const std::function is_decided = [&](const View& view) {
            const auto has_agent = [&](const Observation* server) {
                return has_session(*server, agent_session(former));
            };
            const bool is_back = view.find(former)->reach == Reach::accepting;
            is_replaced =
                !is_back && std::ranges::none_of(view.servers(), has_agent) && operation::require_primary(view);
            return is_back || is_replaced;
        };
        (void)co_await probe_until(config_, failover_timeout, is_decided);
        co_return is_replaced;
    }

    // A rollback would miss the lost node, and the new primary may already run with a higher replay limit. No server
    // is restarted, because the cluster needs all remaining votes.
    asio::awaitable<Result<void>> complete_without_primary(const std::vector<NodeChanges>& sequence) {
        const auto lost = result_.nodes.front();
        for (auto& [name, node] : nodes_) node.disconnect();

        std::vector<Parameter> changes;
        Result<void> done;
        for (const auto& part : sequence) {
            if (part.node == lost)
                std::ranges::copy(part.changes, std::back_inserter(changes));
            else if (done)
                done = co_await set_values(part);
        }
        unavailable_.push_back(lost);
        defer_sql_ = defer_sql(unavailable_, changes);
        if (done)
            done =
                co_await step("store", "store the changes in the cluster" + deferral_text(), [&] { return store(); });

        const auto what = "the primary " + lost.str() + " was lost";
        if (!done)
            co_return fail(what + ", and the nodes may differ: " + done.error().what,
                           "repeat the command when it is back");
        result_.nodes.erase(result_.nodes.begin());
        if (!request_.restarts) co_return done;
        co_return fail(what + "; all nodes get the new values, but their restarts are pending",
                       "when it is back: pgcm restart --rolling --pending");
    }

    // Finds an invalid value of the second round before the first round restarts the servers. Replay limits have no
    // effect without a restart, so it is safe to try them.
    asio::awaitable<Result<void>> validate_last(const std::vector<NodeChanges>& sequence) {
        const bool two_rounds = sequence.size() > result_.nodes.size();
        if (!two_rounds || request_.dry_run) co_return Result<void>{};

        const auto& last = sequence.back();
        for (const auto& change : last.changes)
            if (auto valid = co_await at(last.node).apply(change); !valid) co_return valid;
        co_return co_await at(last.node).undo(last.changes);
    }

    asio::awaitable<Result<void>> set_values(const NodeChanges& part) {
        for (const auto& change : part.changes) {
            auto what = change.resets
                            ? fmt::format("reset {} on {}", change.name, part.node.str())
                            : fmt::format("set {} = {} on {}", change.name, shown_value(change), part.node.str());
            auto done = co_await step("set", std::move(what), [&] { return at(part.node).apply(change); });
            if (!done) co_return done;
        }
        co_return Result<void>{};
    }

    asio::awaitable<Result<void>> apply(NodeChanges& part) {
        if (auto done = co_await set_values(part); !done) co_return done;
        if (!request_.restarts || (rolls_ && !part.is_canary)) co_return Result<void>{};
        co_return co_await restart_if_needed(part);
    }

    // The agents complete it even if this process is killed.
    Result<void> restart_pending(bool cancels_on_signal) {
        auto& steps = result_.report.steps;
        if (request_.dry_run) {
            steps.push_back(
                server::step_of("restart", "restart the other servers in turn, if needed", StepState::planned, ""));
            if (request_.progress) request_.progress(steps.back());
            return {};
        }

        operation::BlockingCluster cluster{config_};
        const auto done =
            plan_rolling_restart(cluster, true).and_then([&](const operation::PlannedOperation& operation) {
                return operation::run_operation(cluster, operation, {request_.progress, 0ms, cancels_on_signal});
            });
        if (!done || !done->steps.empty())
            for (auto& [name, node] : nodes_) node.disconnect();
        if (!done) return fail(done.error());
        std::ranges::copy(done->report().steps, std::back_inserter(steps));
        return request_.lock_again ? request_.lock_again() : Result<void>{};
    }

    asio::awaitable<Result<void>> restart_if_needed(NodeChanges& part) {
        if (!request_.dry_run) {
            const auto needed = co_await at(part.node).needs_restart();
            if (!needed) co_return fail(needed.error());
            if (!*needed) co_return Result<void>{};
        }
        auto what = "restart the server of " + part.node.str() + (request_.dry_run ? ", if needed" : "");
        co_return co_await step("restart", std::move(what), [&] { return restart(part); });
    }

    asio::awaitable<Result<void>> restart(NodeChanges& part) {
        co_await observer_.look(false);
        const auto before = observer_.view();
        const auto primary = primary_for_restart(before, part.node);
        if (!primary) co_return fail(primary.error());

        part.restart_requested = true;
        at(part.node).disconnect();
        auto done = co_await restart_server(config_, observer_.resolver(), part.node, *primary);
        if (done) done = co_await at(part.node).test_logins();
        if (done) done = co_await wait_for_replication(config_, before);
        co_return done;
    }

    // In reverse order, which also keeps the replay limits valid. Adds the outcome to `error`.
    asio::awaitable<void> roll_back(std::vector<NodeChanges>& sequence, Error& error) {
        std::string outcome = "; nothing was changed";
        std::string failures;
        std::string remedies;
        for (auto part = sequence.rbegin(); part != sequence.rend(); ++part) {
            auto& server = at(part->node);
            if (server.pending_undo(part->changes).empty()) continue;

            outcome = "; all changes were rolled back";
            auto undone = co_await step("roll_back", "restore the previous settings on " + part->node.str(),
                                        [&] { return server.undo(part->changes); });
            if (undone && part->was_rolled)
                undone = restart_pending(false);
            else if (undone && part->restart_requested)
                undone = co_await restart_if_needed(*part);
            if (undone) continue;

            failures += "; the rollback failed: " + undone.error().what;
            if (const auto sql = server.pending_undo(part->changes); !sql.empty())
                remedies += fmt::format(" on {}: {}", part->node.str(), sql);
            if (part->restart_requested) remedies += fmt::format(" pgcm restart {};", part->node.str());
            if (part->was_rolled) remedies += " pgcm restart --rolling --pending;";
        }
        error.what += failures.empty() ? outcome : failures;
        if (!failures.empty()) error = {ErrorCode::failed, error.what, "run" + remedies};
    }

    template <class Work>
    asio::awaitable<Result<void>> step(std::string name, std::string what, Work work) {
        return server::run_step(result_.report, request_.progress, std::move(name), std::move(what), std::move(work));
    }

    const config::Config& config_;
    const SettingsRequest& request_;
    asio::io_context& io_;
    SystemClock clock_;
    monitor::Observer observer_;
    asio::signal_set signals_;
    bool interrupted_ = false;
    bool rolls_ = false;  // the agents restart the servers, as a planned operation
    std::map<NodeName, NodeSettings> nodes_;
    std::map<std::string, std::string> on_primary_;
    std::vector<NodeName> unavailable_;
    std::string defer_sql_;  // empty: there is nothing to store
    Settings result_;
};

}  // namespace

Result<Settings> settings(config::Config config, const SettingsRequest& request) {
    asio::io_context io{1};
    SettingsCommand command(config, request, io);
    return block_on(io, command.run());
}

}  // namespace pgcm::commands
