// An agent's sessions at the voters: the real rules of the lease, on the locks of this world's servers.
#include <algorithm>

#include "agent.hpp"
#include "observe.hpp"

namespace pgcm::sim {
namespace {

// Its lock was renewed as a vote; a vote of an earlier session may be valid too while the new lock ripens.
bool counts_with_its_lock(const OwnVote& vote, milliseconds ttl) {
    return vote.counts_from && vote.valid_until > *vote.counts_from + ttl;
}

}  // namespace

void Agent::ask_voter(const failover::VoterRequest& request) {
    const auto v = static_cast<std::size_t>(voters_[request.voter]);
    if (world_.server(static_cast<int>(v)).etcd) return ask_etcd(request);
    const int session = sessions_[v];
    if (request.ask.kind == failover::QuestionKind::close) return close_session(v, session);
    const auto sent = now();
    const auto reply = std::make_shared<Reply>();
    const Question question{session, node_, request.ask, world_.schedule.now()};
    const bool counts = counts_with_its_lock(lease()->seen(sent).votes.at(request.voter), world_.setting.ttl_of(node_));
    call(
        static_cast<int>(v),
        [this, reply, question, counts](Server& server) {
            if (question.session == 0 && !world_.admits(server.number, node_)) return Came::rejected;
            const auto* before = server.session(question.session);
            const bool repeats_term = before != nullptr && before->promised == question.ask.term;
            if (!at_voter(world_, server, question, *reply)) return Came::refused;

            // Commands wait for the vote, and the guarantee counts it, by what the voter shows. In a new term the lock
            // counts only from this answer on, so only the next question can say so.
            const bool is_plain_renewal =
                reply->answer.held && question.ask.term != 0 && repeats_term && !question.ask.tell;
            if (counts && is_plain_renewal && server.session(reply->session)->ripens)
                world_.violated("a voter shows that its vote does not count yet, though it does");
            return Came::answer;
        },
        [this, request, v, session, sent, reply](Came came) {
            failover::VoterReplied replied{request, std::nullopt, "no answer", sent};
            if (came == Came::answer) {
                note_answer(v, *reply);
                replied.answer = reply->answer;
            } else {
                close_session(v, session);
            }
            learn(std::move(replied));
        });
}

// Our end is closed; the other end learns of it if the link carries it.
void Agent::close_session(std::size_t v, int session) {
    sessions_[v] = 0;
    const int to = static_cast<int>(v);
    world_.send(node_, to, [this, to, session] {
        std::erase_if(world_.server(to).sessions, [&](const Session& s) { return s.id == session; });
    });
}

void Agent::note_answer(std::size_t v, const Reply& reply) {
    sessions_[v] = reply.session;
    auto& host = world_.host(node_);
    // Of a suspension two answers tell together: one that was given before it and one that was given after it.
    if (!heard_[v]) heard_[v] = reply.given;
    const bool heard_before = *heard_[v] < host.clock_stood_from;
    if (static_cast<int>(v) != node_ && heard_before && !host.told_at && reply.given >= host.clock_stood_until)
        host.told_at = world_.schedule.now();
}

// What the voter's server does with a question; its SQL is in agent/voter.cpp. False: the session has ended.
bool Agent::at_voter(World& world, Server& server, const Question& question, Reply& reply) {
    const auto& [session, agent, ask, asked] = question;
    int id = session;
    const auto boot = world.boot(server.number);
    server.expire(boot, idle_limit_of(world.setting));
    // To log in takes answers: who has given up meanwhile asks nothing.
    if (id == 0 && world.schedule.now() - asked > world.setting.probe_timeout) return false;
    if (id == 0) {
        id = server.next_session++;
        server.sessions.push_back({id, agent, false, 0, std::nullopt, boot});
    }
    auto* own = server.session(id);
    if (own == nullptr) return false;
    own->last = boot;
    const bool had = own->lock;
    const auto favours_me = [&](const Session& s) { return s.id != id && s.favours == agent; };
    const auto favours_another = [&](const Session& s) { return s.id != id && s.favours && s.favours != agent; };
    const auto any = [&](auto&& is) { return std::any_of(server.sessions.begin(), server.sessions.end(), is); };
    switch (ask.kind) {
        case failover::QuestionKind::take: {
            own->favours.reset();
            const bool grants_to_own_only = !server.witness && server.primary && agent != server.number;
            const auto* holder = server.holder();
            const bool overruled = ask.overrules && holder != nullptr && holder->promised < std::max(ask.term, Term{1});
            if (holder != nullptr && holder->id != id && (holder->agent == agent || overruled)) {
                std::erase_if(server.sessions, [old = holder->id](const Session& s) { return s.id == old; });
                own = server.session(id);
            } else if (holder == nullptr && !grants_to_own_only && !any(favours_another)) {
                own->lock = true;
            }
            break;
        }
        case failover::QuestionKind::release:
            if (own->lock && ask.to) {
                own->favours = ask.to->str()[0] - 'a';
                world.handed_over(agent, asked);
            }
            own->lock = false;
            own->promised = 0;
            break;
        case failover::QuestionKind::renew:
        case failover::QuestionKind::close: break;
    }
    if (own->lock && ask.term != 0) own->promised = ask.term;
    if (own->lock && ask.tell) own->ttl = ask.tell->ttl, own->ripens = !ask.tell->counts;
    if (own->lock) world.voted(server.number, agent, ask.term, !had, asked);
    reply = {{own->lock,
              own->promised,
              own->lock && any(favours_me),
              {},
              wall_of(world, server.number),
              idle_limit_of(world.setting)},
             id,
             world.schedule.now()};
    reply.answer.members = server.witness ? world.witness_records[server.number] : world.members_at(server).edition;
    if (const auto* holder = server.holder(); holder != nullptr && holder->id != id) {
        reply.answer.seen.holder = node_name(holder->agent);
        reply.answer.seen.term = holder->promised;
        reply.answer.seen.ttl = holder->ttl;
    }
    return true;
}

void Agent::check_death(const NodeName& holder) {
    const int to = number_of(holder);
    const auto over = std::make_shared<bool>(false);
    const auto end = [this, holder, over, asked = now()](bool dead) {
        if (!std::exchange(*over, true)) learn(failover::DeathChecked{holder, asked, dead});
    };
    after(world_.setting.probe_timeout, [end] { end(false); });
    if (to >= world_.nodes()) return;
    world_.send(node_, to, [this, to, end, life = life_] {
        const auto& host = world_.host(to);
        const bool dead = host.forged || (world_.server(to).state == ServerState::down &&
                                          !world_.agents[static_cast<std::size_t>(to)]->lives());
        world_.send(to, node_, [this, life, end, dead, refused = world_.schedule.now()] {
            if (life != life_) return;
            run([this, end, dead, refused] {
                if (dead) world_.proven_dead(node_, refused);
                end(dead);
            });
        });
    });
}

}  // namespace pgcm::sim
