// The old primary's part of a switchover: the steps of server/hand_over.cpp, with the time they take and the ways they
// go wrong.
#include "agent.hpp"
#include "failover/manual_checks.hpp"
#include "observe.hpp"

namespace pgcm::sim {
namespace {

const Error failed{ErrorCode::failed, "a step did not work", {}};
const Error refused{ErrorCode::refused, "it has become too late", {}};
const Error unknown{ErrorCode::timeout, "nobody knows whether it is being promoted", {}};
const Error interrupted{ErrorCode::interrupted, "a fence goes first", {}};
constexpr Time look_interval = 20ms;

}  // namespace

struct Agent::HandOver {
    int to;
    std::string request;
    WallTime until;
    std::function<void(const Error*)> done;
    milliseconds patience;
    BootTime stop_began{};
    std::size_t end = 0;  // of the WAL
    BootTime promoted_by{};
    bool kept_down = false;
    bool word_is_back = false;
    bool over = false;
};

void Agent::hand_over(const Action& action, std::function<void(const Error*)> done) {
    const auto* asked = world_.order_at(world_.server(node_), FaultKind::switchover);
    if (asked == nullptr || !asked->switchover || asked->switchover->id != action.value) return done(&failed);
    handing_over_ =
        std::make_shared<HandOver>(HandOver{number_of(*action.node), action.value, asked->switchover->until,
                                            std::move(done), failover::switchover_patience(failover_->policy())});
    // It is written down first, and a checkpoint made.
    const auto checkpoint_takes = world_.setting.checkpoint_takes + world_.dice.between(5ms, 60ms);
    after(world_.host(node_).disk_takes + checkpoint_takes, [this, running = handing_over_] {
        ask_target(
            running, now() + running->patience,
            [](Server& server) { return server.primary ? Came::rejected : Came::answer; },
            [this, running](Came came) {
                if (came != Came::answer) return end(running, &failed);
                stop_for(running);
            });
    });
}

// By the operation's own session, which waits for long: what the network loses is sent again.
void Agent::ask_target(const RunningHandOver& running, BootTime until, std::function<Came(Server&)> handle,
                       std::function<void(Came)> then) {
    call(running->to, handle, [this, running, until, handle, then = std::move(then)](Came came) {
        if (running->over) return;
        if (came == Came::nothing && now() < until) return ask_target(running, until, handle, then);
        then(came);
    });
}

void Agent::stop_for(const RunningHandOver& running) {
    if (running->over) return;
    if (date_of(world_, node_) >= running->until || !failover_->may_promote(now())) return end(running, &refused);
    const auto responds = [this](const NodeName& node) {
        return world_.agents[static_cast<std::size_t>(number_of(node))]->runs();
    };
    const auto needed =
        failover::agents_for_switchover(view(), failover_->state(), failover_->policy(), node_name(running->to));
    if (needed.missing(responds)) return end(running, &refused);

    running->stop_began = now();
    world_.shut_down(node_, mine([this, running] { see_where_it_ends(running); }));
    after(running->patience * 3 / 2, [this, running] {
        if (world_.server(node_).state != ServerState::down) end(running, &failed);
    });
}

void Agent::see_where_it_ends(const RunningHandOver& running) {
    after(4ms, [this, running] {
        auto& server = world_.server(node_);
        if (running->over) return;
        if (server.state != ServerState::down || world_.host(node_).disk_stuck) return end(running, &failed);
        // Whoever starts the server from here on gets a standby.
        server.standby_signal = running->kept_down = true;
        if (world_.host(node_).starts_fail) return end(running, &failed);  // its shutdown is not clean either
        running->end = server.position();
        wait_until_received(running);
    });
}

void Agent::wait_until_received(const RunningHandOver& running) {
    const auto there = std::make_shared<std::size_t>(0);
    ask_target(
        running, now() + running->patience,
        [there](Server& server) {
            *there = server.visible();
            return Came::answer;
        },
        [this, running, there](Came came) {
            if (came != Came::answer) return end(running, &failed);
            if (*there >= running->end) return give_word(running);
            if (now() >= running->stop_began + running->patience) return end(running, &failed);
            after(look_interval, [this, running] { wait_until_received(running); });
        });
}

void Agent::give_word(const RunningHandOver& running) {
    auto& own = world_.server(node_);
    if (own.state != ServerState::down || own.position() != running->end) return end(running, &failed);
    if (!failover_->may_promote(now())) return end(running, &refused);
    gave_word_to_ = running->to;
    running->promoted_by = std::min(running->stop_began + running->patience * 3 / 2,
                                    now() + failover::promotion_patience(failover_->policy()));
    learn(failover::HandsOver{node_name(running->to)});
    world_.note(node_name(node_).str() + " gives its word to " + node_name(running->to).str());
    ask_target(
        running, now() + running->patience,
        [word = Word{node_, running->request, running->end}](Server& server) {
            if (server.word_of(word.from) == nullptr) server.words.push_back(word);
            server.told = word;
            return Came::answer;
        },
        [this, running](Came came) {
            if (came != Came::answer) return end(running, &unknown);
            wait_for_primary(running);
        });
}

void Agent::wait_for_primary(const RunningHandOver& running) {
    if (!failover_->hands_over()) return end(running, &failed);
    const auto leads = std::make_shared<bool>(false);
    ask_target(
        running, now() + running->patience,
        [leads, running, from = node_](Server& server) {
            *leads = server.primary;
            const bool alive = running->word_is_back || server.word_of(from) != nullptr;
            return alive ? Came::answer : Came::refused;  // somebody ended the session
        },
        [this, running, leads](Came came) {
            if (came != Came::answer) return end(running, &unknown);
            if (*leads) return come_back(running);
            if (now() >= running->promoted_by && running->word_is_back) return end(running, &unknown);
            if (now() >= running->promoted_by) return take_word_back(running);
            after(look_interval, [this, running] { wait_for_primary(running); });
        });
}

// As a standby of the target, which has all of its WAL.
void Agent::come_back(const RunningHandOver& running) {
    after(world_.host(node_).disk_takes + world_.dice.between(30ms, 300ms), [this, running] {
        auto& own = world_.server(node_);
        if (running->over) return;
        if (own.state == ServerState::down && !world_.host(node_).disk_stuck) {
            own.upstream = running->to;
            own.promise_tag.clear();
            own.names_itself = true;
            own.slots.assign(own.slots.size(), false);
            world_.start_server(node_);
        }
        after(15ms, [this, running] { end(running, nullptr); });
    });
}

// Whoever is being promoted says so before it looks for the word. Then the word comes back too late.
void Agent::take_word_back(const RunningHandOver& running) {
    const auto promotes = std::make_shared<bool>(false);
    ask_target(
        running, now() + running->patience,
        [promotes, from = node_](Server& server) {
            *promotes = server.promoting || server.primary;
            std::erase_if(server.words, [from](const Word& word) { return word.from == from; });
            return Came::answer;
        },
        [this, running, promotes](Came came) {
            if (came != Came::answer) return end(running, &unknown);
            if (!*promotes) return end(running, &failed);
            constexpr Time command_timeout = 60s;
            running->word_is_back = true;
            running->promoted_by = now() + command_timeout;
            wait_for_primary(running);
        });
}

void Agent::end(const RunningHandOver& running, const Error* error) {
    if (std::exchange(running->over, true)) return;
    auto& server = world_.server(node_);
    if (running->kept_down && (error == &failed || error == &refused) && server.state == ServerState::down)
        server.standby_signal = false;
    handing_over_.reset();
    hang_up();
    running->done(error);
}

// Nothing comes before a fence.
void Agent::abandon_hand_over() {
    if (!handing_over_) return;
    after(0ns, [this, running = handing_over_] { end(running, &interrupted); });
}

// The session by which the word was given is closed, if the link carries that.
void Agent::hang_up() {
    if (!gave_word_to_) return;
    world_.send(node_, *gave_word_to_, [this, to = *gave_word_to_] {
        std::erase_if(world_.server(to).words, [this](const Word& word) { return word.from == node_; });
    });
    gave_word_to_.reset();
}

}  // namespace pgcm::sim
