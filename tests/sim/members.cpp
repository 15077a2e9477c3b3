// Runs failover::MembershipChange as commands/members.cpp does, with the time that takes and the ways it goes wrong.
#include "failover/membership/members.hpp"

#include <algorithm>

#include "agent.hpp"
#include "failover/membership/change.hpp"
#include "failover/membership/change_checks.hpp"
#include "failover/membership/etcd_vote_change.hpp"
#include "observe.hpp"

namespace pgcm::sim {
namespace {

constexpr milliseconds between_looks = 200ms, patience = 10s;

void erase(std::string& nodes, int node) {
    std::erase(nodes, static_cast<char>('a' + node));
}

void add(std::string& nodes, int node) {
    erase(nodes, node);
    nodes += static_cast<char>('a' + node);
    std::sort(nodes.begin(), nodes.end());
}

int number_of_member(const NodeName& name) {
    return name.str()[0] - 'a';
}

// Without the temporary edits of an interrupted change.
Members intended(Members members) {
    members.proposed_witness.reset();
    if (const auto unfinished = std::exchange(members.transition, std::nullopt))
        for (const auto& name : unfinished->asynchronous) add(members.counted, number_of_member(name));
    return members;
}

Members with_node(Members members, int node, bool present) {
    for (auto* nodes : {&members.nodes, &members.counted}) (present ? add : erase)(*nodes, node);
    return members;
}

// A cluster without a lease gets one with its third voter, and loses it again.
Members with_witness(Members members, int witness, bool present, const Setting& setting) {
    (present ? add : erase)(members.witnesses, witness);
    if (setting.quorum == Quorum::any) members.rules->quorum = present ? Quorum::majority : Quorum::any;
    return members;
}

Members with_rule_switched(Members members, RuleChange change, const Setting& setting) {
    auto& [sync, elsewhere, ttl, quorum] = *members.rules;
    switch (change) {
        case RuleChange::strict: sync.strict = !sync.strict; break;
        case RuleChange::adaptive: sync.adaptive = !sync.adaptive; break;
        case RuleChange::count: sync.count = 3 - sync.count; break;
        case RuleChange::mode:
            sync.mode = sync.mode == SyncMode::quorum ? SyncMode::automatic : SyncMode::quorum;
            break;
        case RuleChange::elsewhere: elsewhere = !elsewhere; break;
        case RuleChange::ttl: ttl = ttl == setting.ttl ? setting.ttl_of(0) : setting.ttl; break;
        case RuleChange::quorum: quorum = quorum == Quorum::any ? Quorum::majority : Quorum::any; break;
    }
    return members;
}

// As the validation of the configuration requires.
bool has_enough_standbys(const Members& members) {
    const auto nodes = std::ssize(members.nodes);
    return !members.rules || members.rules->sync.count <= (members.rules->elsewhere ? nodes / 2 : nodes - 1);
}

}  // namespace

Members first_members(const Setting& setting) {
    Members members;
    for (int host = 0; host < setting.nodes + setting.witnesses; ++host)
        if (!Setting::has(setting.outside, host)) add(host < setting.nodes ? members.nodes : members.witnesses, host);
    members.counted = members.nodes;
    members.passive = setting.second_site;
    if (setting.reconfigured != Reconfigured::nothing)
        members.rules = {
            {setting.sync, 1, setting.strict, false, setting.adaptive}, false, setting.ttl, setting.quorum};
    return members;
}

bool has_vote(const Setting& setting, const Members& members, int host) {
    return members.has(host) && !Setting::has(members.passive, host) && !Setting::has(setting.copies, host);
}

struct World::Change {
    Fault order;
    int host = 0, node = 0;  // where the command runs, and who comes or goes
    bool adds = false;
    bool of_witness = false;
    bool killed = false;
    bool has_stored = false, is_undoing = false;
    Members list;  // the newest version
    Members original, target;
    Members requested;  // differs from the target while etcd's votes change
    std::optional<failover::EtcdVoteChange> etcd_votes;
    int primary = 0;
    unsigned life = 0;  // of the primary: with it the command's session ends
    std::optional<failover::MembershipChange> machine;

    // Makes this the change of one vote in etcd, if that comes next. Returns false when the command is done.
    bool follow_etcd_votes(const World& world, const View& view) {
        using Votes = failover::EtcdVoteChange;
        const auto present = static_cast<int>(list.witnesses.size());
        if (!etcd_votes) etcd_votes.emplace(present, static_cast<int>(requested.nodes.size()) - 1, view);

        const auto instruction = etcd_votes->advance(present, view);
        if (const auto* wanted = std::get_if<Votes::SetVotes>(&instruction)) {
            of_witness = true;
            adds = wanted->votes > present;
            node = world.nodes() + std::min(wanted->votes, present);
            target = with_witness(original, node, adds, world.setting);
        }
        return !std::holds_alternative<Votes::Done>(instruction);
    }

    // Returns false if the command leaves what it has stored.
    bool plan_undo(const World& world) {
        const bool has_same_voters =
            list.nodes == original.nodes && list.witnesses == original.witnesses && list.passive == original.passive;
        if (!has_stored || !list.transition || !has_same_voters || std::exchange(is_undoing, true)) return false;

        target = std::exchange(original, intended(list));
        etcd_votes.reset();
        machine.emplace(failover::ChangeRequest{.current = policy(world),
                                                .target = policy_of(world.setting, host, target),
                                                .primary = node_name(primary),
                                                .unfinished = list.transition,
                                                .timeout = patience});
        return true;
    }

    Policy policy(const World& world) const {
        auto plain = list;
        plain.transition.reset();
        return policy_of(world.setting, host, plain);
    }

    Members version(const failover::MembershipChange::Store& store) const {
        using Base = failover::MembersVersion::Base;
        const auto& [base, transition, proposes_witness] = store.version;
        auto members = base == Base::stored ? list : base == Base::target ? target : original;
        members.edition = store.edition;
        members.proposed_witness = proposes_witness ? std::optional(node) : std::nullopt;
        if (!transition) return members;

        members.transition = transition;
        for (const auto& name : transition->asynchronous) erase(members.counted, number_of_member(name));
        return members;
    }
};

const Members& World::members_at(const Server& s) const {
    const auto* order = order_at(s, FaultKind::change_members);
    return order != nullptr ? *order->members : first_list;
}

Members World::newest_members() const {
    const auto* newest = &first_list;
    for (const auto& s : servers)
        if (const auto& there = members_at(s); there.edition > newest->edition) newest = &there;
    return *newest;
}

// On the command's host, as long as that runs. Its turn ends with it.
void World::at_command(const Changing& change, Time delay, std::function<void(const Changing&)> what) {
    later(change->host, delay,
          [this, change, what = std::move(what)] { on_host(change->host, [change, what] { what(change); }); });
}

bool World::strike_members(const Fault& fault, int node) {
    if (fault.kind == FaultKind::kill_command)
        kill_change(fault.lasts);
    else if (fault.kind == FaultKind::change_members || fault.kind == FaultKind::change_rules)
        start_change(fault, node, std::nullopt);
    else
        return false;
    return true;
}

void World::kill_change(Time repeat_after) {
    for (const auto& [primary, holder] : turns_) {
        const auto change = holder.lock();
        if (!change) continue;
        change->killed = true;
        if (change->order.kind == FaultKind::switch_site) continue;  // the agent starts its worker again
        schedule.after(repeat_after, [this, order = change->order, node = change->host, target = change->requested] {
            if (!healed_) start_change(order, node, target);
        });
    }
}

// `interrupted` is the target of the same command, when it is run again or continues with its `etcd_votes`.
void World::start_change(const Fault& fault, int node, const std::optional<Members>& interrupted,
                         const std::optional<failover::EtcdVoteChange>& etcd_votes) {
    if (node >= nodes() || !host(node).on || host(node).paused > 0 || host(node).lost) return;
    const auto change = std::make_shared<Change>();
    auto& c = *change;
    c.order = fault;
    c.host = node;
    c.node = fault.other;
    c.list = agents[static_cast<std::size_t>(node)]->disk.members;
    const auto seen = look_around(*this, node, c.list);
    if (const auto* newest = failover::newest_list(seen, c.policy(*this)))
        c.list = members_at(server(number_of_member(newest->node)));

    c.original = intended(c.list);
    const bool changes_voters = fault.kind == FaultKind::change_members;
    c.of_witness = changes_voters && c.node >= nodes();
    if (changes_voters) {
        c.adds = interrupted ? interrupted->has(c.node) : !c.list.has(c.node);
        c.target =
            c.of_witness ? with_witness(c.original, c.node, c.adds, setting) : with_node(c.original, c.node, c.adds);
        const bool needs_lease = setting.quorum == Quorum::majority;
        if (!c.adds && ((needs_lease && voters(c.target) < 3) || c.target.nodes.size() < 2)) return;
    } else if (fault.kind == FaultKind::switch_site) {
        c.target = c.original;
        c.target.passive = interrupted->passive;
    } else {
        c.target = with_rule_switched(c.original, static_cast<RuleChange>(fault.other), setting);
        if (interrupted) c.target.rules = interrupted->rules;
    }

    const auto view = look_around(*this, node, c.list);
    const auto serving = primaries(view, the_system);
    if (serving.size() != 1 || !has_enough_standbys(c.target)) return;
    c.primary = number_of_member(serving.front()->node);
    c.life = server(c.primary).life;
    if (changes_voters && c.primary == c.node) return;
    if (const auto other = turns_[c.primary].lock(); other && other->life == c.life) return;  // busy

    c.requested = c.target;
    c.etcd_votes = etcd_votes;
    if (setting.etcd && changes_voters && !c.of_witness && !c.follow_etcd_votes(*this, view)) return;
    turns_[c.primary] = change;
    begin_change(change);
}

void World::begin_change(const Changing& change) {
    auto& c = *change;
    const auto& fault = c.order;
    const int node = c.host;
    const bool changes_voters = fault.kind == FaultKind::change_members;
    const bool adds_witness = c.of_witness && c.adds && !c.etcd_votes;
    const auto view = look_around(*this, node, c.list);
    const bool lacks_standby =
        !failover::against_replication(*view.find(node_name(c.primary)), c.policy(*this), Lsn{}, view).empty();

    // As in commands/members.cpp: a witness that becomes active is no new one.
    const bool has_no_new_voter = c.etcd_votes || fault.kind == FaultKind::switch_site;
    c.machine.emplace(failover::ChangeRequest{.current = c.policy(*this),
                                              .target = policy_of(setting, node, c.target),
                                              .primary = node_name(c.primary),
                                              .unfinished = c.list.transition,
                                              .needs_upgraded_agents = !changes_voters || adds_witness,
                                              .drops_slot = changes_voters && !c.of_witness && !c.adds,
                                              .timeout = patience,
                                              .tests_logins = has_no_new_voter ? std::optional{false} : std::nullopt,
                                              .lacks_standby = lacks_standby});
    if (fault.kind == FaultKind::switch_site)
        note(name_of_host(node) + " makes passive: " + c.target.passive);
    else
        note("by hand " + name_of_host(node) +
             (changes_voters ? (c.adds ? " adds " : " removes ") + name_of_host(c.node)
                             : " changes " + std::string{name_of(static_cast<RuleChange>(fault.other))}));
    if (!c.adds || (c.of_witness && (!adds_witness || c.list.has(c.node))))
        advance(change);
    else if (c.of_witness)
        prepare_witness(change);
    else
        prepare_copy(change);
}

// The command connects to a new witness, and replaces the record of an earlier membership there.
void World::prepare_witness(const Changing& change) {
    send(change->host, change->node, [this, change] {
        if (server(change->node).state != ServerState::up) return;
        witness_records.erase(change->node);
        witness_logins.erase(change->node);
        send(change->node, change->host, [this, change] { advance(change); });
    });
}

// Whoever joins has the data first, and streams.
void World::prepare_copy(const Changing& change) {
    auto& own = server(change->node);
    if (own.streams_from == change->primary) return advance(change);
    if (!host(change->node).on || host(change->node).lost || host(change->node).runs_command()) return finish(change);
    host(change->node).command_since = host(change->node).boots;
    commands[static_cast<std::size_t>(change->node)]->command(
        {ActionKind::rejoin, node_name(change->primary), {}}, [this, change] {
            host(change->node).command_since = 0;
            at_command(change, 500ms, [this](const Changing& it) {
                return server(it->node).streams_from == it->primary ? advance(it) : finish(it);
            });
        });
}

void World::advance(const Changing& change) {
    using Machine = failover::MembershipChange;
    auto& c = *change;
    if (c.killed || c.machine->is_done()) return finish(change);

    const auto instruction = c.machine->advance(look_around(*this, c.host, c.list), c.policy(*this));
    if (const auto* store = std::get_if<Machine::Store>(&instruction)) return write_list(change, c.version(*store));
    if (const auto* record = std::get_if<Machine::RecordOnWitness>(&instruction))
        return record_on_witness(change, number_of_member(record->witness));
    if (const auto* error = std::get_if<Error>(&instruction)) {
        note("the change fails: " + error->what);
        return c.plan_undo(*this) ? advance(change) : finish(change);
    }
    if (std::holds_alternative<Machine::DropSlot>(instruction))
        server(c.primary).slots[static_cast<std::size_t>(c.node)] = false;
    const bool reads_logins = std::holds_alternative<Machine::ReadWitnessLogins>(instruction);
    if (reads_logins && linked(c.host, c.node) && server(c.node).state == ServerState::up)
        c.machine->witness_logins(witness_logins[c.node]);
    if (std::holds_alternative<Machine::TestCommit>(instruction)) {
        const auto& primary = server(c.primary);
        if (primary.life != c.life || !primary.writable() || !reaches(c.host, c.primary)) return finish(change);
        if (primary.waits_by.empty())
            return at_command(change, between_looks, [this](const Changing& it) { advance(it); });
        c.machine->commit_waited();
    }
    if (!reads_logins && !std::holds_alternative<Machine::Wait>(instruction)) return advance(change);
    at_command(change, between_looks, [this](const Changing& it) { advance(it); });
}

void World::write_list(const Changing& change, const Members& list) {
    at_command(change, dice.between(1ms, 30ms), [this, list](const Changing& it) {
        send(it->host, it->primary, [this, it, list] {
            const auto& primary = server(it->primary);
            if (primary.life != it->life || !primary.writable()) return finish(it);
            note("the list " + to_string(list.edition) + " is " + list.nodes + list.witnesses +
                 (list.passive.empty() ? "" : " with passive " + list.passive) + ", and commits may wait for " +
                 list.counted + (list.transition ? ", in transition" : ""));
            keep(it->primary, {FaultKind::change_members, {}, {}, list});
            if (!policy_of(setting, it->primary, list).sync_strict) setting.strict = false;
            mended_at_ = std::max(mended_at_, schedule.now() + 1s);  // all agents begin anew
            send(it->primary, it->host, [this, it, list] {
                it->list = list;
                it->has_stored = true;
                advance(it);
            });
        });
    });
}

void World::record_on_witness(const Changing& change, int witness) {
    send(change->host, witness, [this, change, witness] {
        const auto edition = change->list.edition;
        if (server(witness).state == ServerState::up && witness_records[witness] <= edition) {
            note(name_of_host(witness) + " records the list " + to_string(edition));
            witness_records[witness] = edition;
            change->machine->witness_recorded(node_name(witness));
        }
        send(witness, change->host, [this, change] { advance(change); });
    });
}

void World::finish(const Changing& change) {
    const bool succeeded = change->machine->is_done();
    if (succeeded) note("the change is complete");
    if (switch_ && !succeeded && !change->killed) switch_->is_given_up = true;
    const bool adds_node = change->adds && !change->of_witness;
    if (adds_node && change->list.has(change->node) && (succeeded || dice.chance(0.5))) begin_agent(change->node);
    if (succeeded && change->etcd_votes)
        later(change->host, 1ms,
              [this, order = change->order, host = change->host, requested = change->requested,
               votes = change->etcd_votes] { start_change(order, host, requested, votes); });
    if (!succeeded || setting.strict || !change->policy(*this).sync_strict) return;

    // The guarantee begins, and covers all earlier commits that the primary has.
    setting.strict = true;
    const auto& primary = server(change->primary);
    std::erase_if(acknowledged_,
                  [&](const Acknowledged& one) { return std::ranges::count(primary.wal, one.row) == 0; });
    for (auto& one : acknowledged_) one.term = std::min(one.term, primary.term);
}

// Its file is of the time when it was invited, and its agent learns the present list at once.
void World::begin_agent(int node) {
    auto& agent = *agents[static_cast<std::size_t>(node)];
    if (agent.disk.members.has(node) || !host(node).on) return;
    agent.disk = {};
    agent.disk.members = first_list;
    add(agent.disk.members.nodes, node);
    agent.start();
}

// Where pgcm join did not come to its end, somebody runs it again.
void World::finish_joins() {
    const auto members = newest_members();
    for (int node = 0; node < nodes(); ++node)
        if (members.has(node)) begin_agent(node);
}

}  // namespace pgcm::sim
