// An agent's questions to a vote in etcd, as in agent/etcd_voter.cpp: a read, and then a transaction if EtcdVote wants
// one. Other agents may come between the two, and a transaction may arrive after its sender has given up.
#include "agent.hpp"
#include "observe.hpp"

namespace pgcm::sim {
namespace {

using failover::EtcdKey;
using failover::EtcdVote;

void fill_in(failover::VoterAnswer& answer, World& world, const Server& server) {
    if (server.number == world.nodes())
        answer.clock = std::chrono::floor<std::chrono::seconds>(wall_of(world, server.number));
    answer.members = world.witness_records[server.number];
}

}  // namespace

struct Agent::EtcdExchange {
    failover::VoterRequest request;
    int host;
    BootTime sent;
    Time asked;  // true time
    std::shared_ptr<EtcdVote> vote;
    EtcdKey key{};
    Reply reply{};
};

void Agent::ask_etcd(const failover::VoterRequest& request) {
    if (request.ask.kind == failover::QuestionKind::close) return;

    const int host = voters_[request.voter];
    auto& vote = etcd_votes_[host];
    if (!vote) vote = std::make_shared<EtcdVote>(node_name(node_), all_nodes(world_.setting));
    const auto exchange =
        std::make_shared<EtcdExchange>(EtcdExchange{request, host, now(), world_.schedule.now(), vote});

    const auto read = [this, exchange](Server& server) {
        if (world_.host(server.number).crowded) return Came::rejected;
        const auto boot = world_.boot(server.number);
        exchange->key = server.etcd->read(boot);
        if (exchange->vote->owns(exchange->key)) server.etcd->keep_alive(boot);
        if (exchange->vote->answer(exchange->key).held) world_.voted(server.number, node_, 0, false, exchange->asked);
        fill_in(exchange->reply.answer, world_, server);
        exchange->reply.given = world_.schedule.now();
        return Came::answer;
    };
    call(host, read, [this, exchange](Came came) {
        const auto write = exchange->vote->plan(exchange->request.ask, exchange->key);
        if (came == Came::answer && write)
            write_to_etcd(exchange, *write);
        else
            end_etcd_exchange(*exchange, came);
    });
}

void Agent::write_to_etcd(const std::shared_ptr<EtcdExchange>& exchange, const EtcdVote::Write& write) {
    const auto left = to_ms(exchange->sent + world_.setting.probe_timeout - now());
    if (left <= 0ms) return end_etcd_exchange(*exchange, Came::nothing);

    const auto succeeded = std::make_shared<bool>(false);
    const auto update = [this, exchange, write, succeeded](Server& server) {
        const auto boot = world_.boot(server.number);
        const auto before = server.etcd->read(boot);
        *succeeded = server.etcd->update(write, boot, idle_limit_of(world_.setting));
        exchange->key = server.etcd->read(boot);
        fill_in(exchange->reply.answer, world_, server);
        exchange->reply.given = world_.schedule.now();
        if (!*succeeded || !write.entry) return Came::answer;

        if (write.entry->favours) {
            world_.handed_over(node_, exchange->asked);
        } else {
            server.was_given = before.entry && before.entry->favours == node_name(node_);
            world_.voted(server.number, node_, exchange->request.ask.term, write.takes, exchange->asked);
        }
        return Came::answer;
    };
    const auto answered = [this, exchange, write, succeeded](Came came) {
        if (came == Came::answer && *succeeded) exchange->vote->written(write, exchange->key);
        end_etcd_exchange(*exchange, came);
    };
    call(exchange->host, update, answered, left);
}

void Agent::end_etcd_exchange(const EtcdExchange& exchange, Came came) {
    failover::VoterReplied replied{exchange.request, std::nullopt, "no answer", exchange.sent};
    if (came == Came::answer) {
        note_answer(static_cast<std::size_t>(exchange.host), exchange.reply);
        replied.answer = exchange.vote->answer(exchange.key);
        replied.answer->clock = exchange.reply.answer.clock;
        replied.answer->members = exchange.reply.answer.members;
    }
    learn(std::move(replied));
}

}  // namespace pgcm::sim
