#include "commands/addresses.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/load.hpp"
#include "failover/membership/recovery.hpp"
#include "node/move_check.hpp"
#include "operation/blocking_cluster.hpp"

namespace pgcm::commands {
namespace {

using node::MoveVerdict;

class AddressesCommand {
  public:
    AddressesCommand(config::Config config, const AddressesRequest& request)
        : cluster_(std::move(config)), config_(cluster_.config()), request_(request) {}

    Result<CommandResult> run() {
        result_.action = "alter addresses";
        result_.report = {"addresses", request_.dry_run, {}};

        auto done = plan();
        if (done) done = check_addresses(requested_);
        if (done && !request_.dry_run) done = hand_to_agent();
        if (!done) return fail(done.error());

        for (const auto& move : requested_) report(move);
        if (done = store_in_membership(); !done) return fail(done.error());
        return result_;
    }

  private:
    // Until then a host that is down can still be given the addresses, without another command on this one.
    static constexpr milliseconds request_lifetime = 24h;
    static constexpr milliseconds agent_timeout = 30s, poll_interval = 500ms;

    void add_step(std::string name, std::string what, StepState state, std::string detail) {
        if (request_.dry_run && state == StepState::done) state = StepState::planned;
        result_.report.steps.push_back(server::step_of(std::move(name), std::move(what), state, std::move(detail)));
        if (request_.progress) request_.progress(result_.report.steps.back());
    }

    Result<void> plan() {
        auto stored = config::load_stored_membership(config_);
        if (!stored) return fail(stored.error());
        stored_ = std::move(stored->config);

        const auto now = std::chrono::floor<milliseconds>(cluster_.clock().wall());
        auto moves = config::parse_moves(request_.addresses, stored_, now + request_lifetime);
        if (!moves) return fail(moves.error());
        requested_ = std::move(*moves);
        return {};
    }

    config::Moves read_moves() const {
        return config::current_moves(config::read_moves(config_.state_dir), stored_, cluster_.clock().wall());
    }

    Result<void> check_addresses(config::Moves moves) {
        checks_ = cluster_.run(node::check_moves(stored_, std::move(moves)));
        for (const auto& [move, verdict, why] : checks_)
            if (verdict == MoveVerdict::wrong && is_requested(move))
                return fail(ErrorCode::refused,
                            fmt::format("cannot use {} for {}: {}", move.admitted.front(), move.node.str(), why),
                            "correct the address, and run the command again");
        return {};
    }

    bool is_requested(const config::Move& move) const {
        return std::ranges::contains(requested_, move.node, &config::Move::node);
    }

    const node::MoveCheck* check_of(const NodeName& node) const {
        const auto found = std::ranges::find_if(checks_, [&](const auto& check) { return check.move.node == node; });
        return found == checks_.end() ? nullptr : &*found;
    }

    // The agent has the file locked only for a moment.
    Result<void> update(const std::function<void(config::Moves&)>& change) {
        auto done = config::update_moves(config_.state_dir, change);
        for (int retries = 0; retries < 10 && !done && done.error().code == ErrorCode::busy; ++retries) {
            cluster_.sleep(poll_interval);
            done = config::update_moves(config_.state_dir, change);
        }
        return done;
    }

    Result<void> hand_to_agent() {
        config::Moves added, replaced;
        auto done = update([&](config::Moves& moves) {
            for (auto move : requested_) {
                const auto old = std::ranges::find(moves, move.node, &config::Move::node);
                const bool is_repeated = old != moves.end() && old->from == move.from && old->to == move.to;
                move.is_verified = is_repeated && old->is_verified;
                if (old != moves.end() && !is_repeated) replaced.push_back(*old);
                if (old != moves.end()) moves.erase(old);
                if (!is_repeated) added.push_back(move);
                moves.push_back(std::move(move));
            }
        });
        if (done) done = wait_for_agent();
        if (done) return done;

        // pg_hba.conf must not go on admitting a mistyped address. A refusal also takes back the addresses that the
        // agent has verified meanwhile. The first error is the one to report.
        const bool is_refused = done.error().code == ErrorCode::refused;
        (void)update([&](config::Moves& moves) {
            std::erase_if(moves, [&](const config::Move& move) {
                const bool is_new = std::ranges::contains(added, move.node, &config::Move::node);
                return is_new && (is_refused || !move.is_verified);
            });
            if (is_refused) moves.insert(moves.end(), replaced.begin(), replaced.end());
        });
        return done;
    }

    // Until the agent has verified all that can be verified now. The local node's new address is among that, as soon
    // as the agent has updated pg_hba.conf.
    Result<void> wait_for_agent() {
        const auto deadline = cluster_.clock().now() + std::min(agent_timeout, config_.command_timeout);
        for (;; cluster_.sleep(poll_interval)) {
            if (auto checked = check_addresses(read_moves()); !checked) return checked;

            const auto* local = check_of(*config_.local);
            const bool lacks_local = local != nullptr && local->verdict == MoveVerdict::unproven;
            const bool agent_lags = std::ranges::contains(checks_, MoveVerdict::verified, &node::MoveCheck::verdict);
            if (!lacks_local && !agent_lags) return {};
            if (cluster_.clock().now() < deadline) continue;

            return fail(ErrorCode::timeout,
                        lacks_local ? "could not verify the new address of " + config_.local->str() + ": " + local->why
                                    : "the agent did not take the new addresses",
                        "check the address and listen_addresses, and that this host's agent runs and is upgraded");
        }
    }

    void report(const config::Move& move) {
        const auto what = fmt::format("connect to {} at {}", move.node.str(), move.admitted.front());
        const auto* check = check_of(move.node);
        if (check == nullptr || request_.dry_run) return add_step("address", what, StepState::done, "");

        const std::string next = check->verdict == MoveVerdict::held_back
                                     ? "give the new addresses of all nodes, on all hosts"
                                     : "run this command on " + move.node.str() + " too";
        add_step("address", what, StepState::skipped,
                 fmt::format("not yet: {}; {}, and this host's agent will continue", check->why, next));
    }

    // Every change of the membership stores the verified addresses, also one that alters nothing else.
    Result<void> store_in_membership() {
        const std::string what = "store the new addresses in the membership";
        if (request_.dry_run) {
            add_step("store", what, StepState::planned, "");
            return {};
        }
        if (std::ranges::none_of(read_moves(), &config::Move::is_verified)) return {};

        auto moved = config::load(config_.path);
        if (!moved) return fail(moved.error());
        moved->command_timeout = config_.command_timeout;
        if (!failover::reaches_majority(operation::BlockingCluster{*moved}.probe())) {
            add_step("store", what, StepState::skipped, "no majority is in reach yet; the next host's command does it");
            return {};
        }

        if (request_.progress) request_.progress(server::step_of("store", what, StepState::running, ""));
        const auto stored = store_when_possible(*moved);
        if (!stored)
            return fail(stored.error().code,
                        "this host uses the new addresses, but could not store them: " + stored.error().what,
                        "run this command on the remaining hosts; when there is a primary, run it once more");
        result_.view = stored->view;
        add_step("store", what, StepState::done, "");
        return {};
    }

    // The agents need a moment to elect a primary, and the command on another host may hold the membership lock.
    Result<CommandResult> store_when_possible(const config::Config& moved) {
        const auto deadline = cluster_.clock().now() + config_.command_timeout;
        const MembersRequest unchanged{.alters = MembersRequest::Alteration{*config_.local, {}}};
        for (;; cluster_.sleep(poll_interval)) {
            auto stored = change_members(moved, unchanged);
            if (stored || stored.error().code == ErrorCode::usage || cluster_.clock().now() >= deadline) return stored;
        }
    }

    operation::BlockingCluster cluster_;
    const config::Config& config_;
    const AddressesRequest& request_;
    config::Config stored_;  // by the membership alone
    config::Moves requested_;
    std::vector<node::MoveCheck> checks_;  // of the moves that were pending at the last check
    CommandResult result_;
};

}  // namespace

Result<CommandResult> change_addresses(config::Config config, const AddressesRequest& request) {
    return AddressesCommand{std::move(config), request}.run();
}

}  // namespace pgcm::commands
