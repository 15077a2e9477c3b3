// How an agent repairs its node: by pg_rewind or a clone.
#include "agent.hpp"
#include "failover/promises.hpp"
#include "failover/repair.hpp"

namespace pgcm::sim {
namespace {

const Error source_lost{ErrorCode::failed, "the source did not answer", {}};

// Until the keepalives of pg_rewind or pg_basebackup end a connection to a host that is gone.
constexpr Time keepalive_timeout = 25s;

bool lacks_only_recycled_wal(const Server& standby, const Server& source) {
    const auto end = standby.wal.size();
    return standby.state == ServerState::up && !standby.primary && end < source.oldest_kept &&
           (end == 0 || standby.wal[end - 1] == source.wal[end - 1]);
}

bool have_other_wal(const Server& one, const Server& other) {
    const auto common = std::min(one.wal.size(), other.wal.size());
    return common > 0 && one.wal[common - 1] != other.wal[common - 1];
}

}  // namespace

bool Agent::can_be_copied(const Server& source) const {
    if (source.upgraded != world_.server(node_).upgraded) return false;
    return source.writable() || (rejoins_standby_ && source.state == ServerState::up);
}

void Agent::rejoin(int to, bool accepts_standby, std::function<void(const Error*)> done) {
    rejoins_standby_ = accepts_standby;
    // Nothing is touched before the source has answered.
    const auto& source = world_.server(to);
    if (!world_.linked(node_, to) || !world_.linked(to, node_) || !world_.may_connect(node_, to) ||
        !can_be_copied(source))
        return step(20ms, [done] { done(&source_lost); });

    const auto& own = world_.server(node_);
    const bool by_hand = world_.commands[static_cast<std::size_t>(node_)].get() == this;
    const auto mark =
        source.mark() && !by_hand ? world_.marks[static_cast<std::size_t>(*source.mark())] : PromotionMark{};
    const auto wal_term = by_hand ? std::nullopt : failover::term_of(*view().local_node());
    const bool number_reused = own.timeline == source.timeline && (!own.standby_signal || have_other_wal(own, source));
    const auto rewind = [this, to, mark, history = source.history, wal_term, number_reused, done] {
        // A second attempt keeps the note of the first.
        if (auto& server = world_.server(node_); !server.rewinding)
            server.acknowledged =
                failover::acknowledged_limit(mark, history, {server.timeline, wal_term, number_reused, server.history});
        rewind_in_place(to, done);
    };
    if (own.state == ServerState::down) return step(5ms, rewind);
    if (lacks_only_recycled_wal(own, source)) return clone_beside(to, std::move(done));

    if (!own.primary && !by_hand && !accepts_standby) world_.rebuild_asked(node_, to);
    world_.stop_server(node_, false, mine(of_this_work(rewind)));
}

// Each record is a commit.
void Agent::rejoin_unless_ahead(int to, const std::function<void(const Error*)>& done) {
    static const Error parted{ErrorCode::parted, "it has commits that the primary lacks", {}};
    const auto& own = world_.server(node_).wal;
    const auto& source = world_.server(to);
    const bool is_ahead = std::ranges::mismatch(own, source.wal).in1 != own.end();
    if (is_ahead && world_.reaches(node_, to) && can_be_copied(source)) return step(20ms, [done] { done(&parted); });
    if (is_ahead) return step(20ms, [done] { done(&source_lost); });
    rejoin(to, false, done);
}

// Calls `copied` if the source has served the whole copy, and otherwise `done`.
void Agent::copy_from(int to, const std::function<void(const Error*)>& done, std::function<void()> copied) {
    const auto longest = world_.setting.repair_takes;
    const bool is_slow = longest > 0ms;
    const Time takes = world_.dice.between(50ms, is_slow ? longest : 800ms);
    step(takes, [this, to, done, is_slow, life = world_.server(to).life, copied = std::move(copied)] {
        const auto& source = world_.server(to);
        if (is_slow && !world_.reaches(node_, to)) return step(keepalive_timeout, [done] { done(&source_lost); });

        const bool restarted = is_slow && source.life != life;
        if (!world_.reaches(node_, to) || !can_be_copied(source) || restarted) return done(&source_lost);
        copied();
    });
}

// The old data are gone before the new ones are whole.
void Agent::rewind_in_place(int to, const std::function<void(const Error*)>& done) {
    auto& own = world_.server(node_);
    if (own.state != ServerState::down) return done(&source_lost);

    own.rewinding = true;
    copy_from(to, done, [this, to, done] { start_copy_of(to, done); });
}

// The standby runs until the clone is complete.
void Agent::clone_beside(int to, std::function<void(const Error*)> done) {
    copy_from(to, done, [this, to, done] {
        world_.kill_server(node_);
        start_copy_of(to, done);
    });
}

void Agent::start_copy_of(int to, const std::function<void(const Error*)>& done) {
    auto& own = world_.server(node_);
    auto& source = world_.server(to);
    if (own.state != ServerState::down) return done(&source_lost);

    own.wal = source.wal;
    own.lineage = source.lineage;
    own.oldest_kept = source.oldest_kept;
    own.timeline = source.timeline;
    own.history = source.history;
    own.replayed = own.wal.size();
    own.standby_signal = true;
    own.rewinding = own.damaged = own.has_unfinished_rejoin = false;
    if (own.fails != Unnamed::replicates) own.fails.reset();
    own.upstream = to;
    own.promise_tag.clear();
    own.names_itself = true;
    own.slots.assign(own.slots.size(), false);  // neither pg_rewind nor a clone leaves any
    source.slots[static_cast<std::size_t>(node_)] = true;
    source.slot_at[static_cast<std::size_t>(node_)] = own.wal.size();
    world_.start_server(node_);
    step(15ms, [done] { done(nullptr); });
}

}  // namespace pgcm::sim
