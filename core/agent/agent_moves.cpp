// The agent's part in `pgcm alter --addresses`: it admits the new addresses at once, and connects to each only after
// verifying it. That can be long after the command, when the other host has been given the addresses too.
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>

#include "agent/agent.hpp"
#include "node/move_check.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds move_check_interval = 1s;

node::NodeHosts hosts_to_admit(const config::Moves& moves) {
    node::NodeHosts hosts;
    for (const auto& move : moves)
        for (const auto& host : move.admitted) hosts.emplace(move.node.str(), host);
    return hosts;
}

}  // namespace

void Agent::check_for_moves() {
    if (!options_.for_real() || checks_moves_ || around_.clock.now() < moves_due_at_) return;
    moves_due_at_ = around_.clock.now() + move_check_interval;

    // The job may outlive this agent.
    const auto host = std::make_shared<config::Config>();
    host->path = config_.path;
    host->cluster = config_.cluster;
    host->state_dir = config_.state_dir;
    checks_moves_ =
        around_.disk.submit([this, host, had_moves = had_moves_, now = around_.clock.wall(), post = poster_.post()] {
            const auto written = config::read_moves(host->state_dir);
            const auto stored =
                written.empty() && !had_moves ? fail("no moves") : config::load_stored_membership(*host);
            const auto moves = stored ? config::current_moves(written, stored->config, now) : config::Moves{};

            // A lapsed move would apply again if its node returned to the old address. A failure is retried.
            const auto prune = [&](config::Moves& all) { all = config::current_moves(all, stored->config, now); };
            if (stored && moves != written) (void)config::update_moves(host->state_dir, prune);

            post([this, stored, moves] {
                checks_moves_ = false;
                had_moves_ = !moves.empty();
                hba_updater_.admit(hosts_to_admit(moves));
                if (stored && !stopping_) follow_moves(*stored, moves);
            });
        });
}

void Agent::follow_moves(const config::StoredMembership& stored, const config::Moves& moves) {
    if (stored.members.edition != config_.policy.members) return;  // a reload is under way

    // A move was verified or taken back. The configuration is reloaded with those that are verified now.
    for (const auto& member : stored.config.nodes) {
        const auto move = std::ranges::find(moves, member.name, &config::Move::node);
        const auto& wanted = move != moves.end() && move->is_verified ? move->to : member.conninfo;
        const auto* node = config_.find(member.name);
        if (node != nullptr && node->conninfo.addresses() != wanted.addresses())
            return around_.take_members(stored.members);
    }
    if (std::ranges::none_of(moves, &config::Move::is_pending)) return;

    checks_moves_ = true;
    const auto checked = [this](const std::exception_ptr& bug, const std::vector<node::MoveCheck>& checks) {
        if (stopping_) return;
        if (bug) std::rethrow_exception(bug);
        checks_moves_ = false;
        record_verified_moves(checks);
    };
    asio::co_spawn(io_, node::check_moves(stored.config, moves),
                   asio::bind_cancellation_slot(cancel_move_check_.slot(), checked));
}

void Agent::record_verified_moves(const std::vector<node::MoveCheck>& checks) {
    config::Moves verified;
    for (const auto& [move, verdict, why] : checks) {
        const auto subject = "the new address of " + move.node.str();
        const auto text =
            verdict == node::MoveVerdict::verified ? "verified " + subject : subject + " is not used: " + why;
        if (std::exchange(move_messages_[move.node], text) != text)
            around_.log.say(verdict == node::MoveVerdict::wrong ? node::Level::error : node::Level::info, "addresses",
                            text);
        if (verdict == node::MoveVerdict::verified) verified.push_back(move);
    }
    if (verified.empty()) return;

    // All or none: a command may have replaced one meanwhile, and the others were checked against it.
    const auto mark = [verified](config::Moves& all) {
        if (!std::ranges::all_of(verified, [&](const auto& move) { return std::ranges::contains(all, move); })) return;
        for (auto& move : all)
            if (std::ranges::contains(verified, move)) move.is_verified = true;
    };
    moves_due_at_ = {};
    around_.disk.submit([this, mark, directory = config_.state_dir, post = poster_.post()] {
        if (const auto stored = config::update_moves(directory, mark); !stored)
            post([this, stored] { around_.log.say(node::Level::error, "addresses", stored.error().what); });
    });
}

}  // namespace pgcm::agent
