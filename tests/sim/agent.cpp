#include "agent.hpp"

#include <algorithm>

#include "failover/decide.hpp"
#include "failover/membership/members.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/starting_standby.hpp"
#include "failover/update_state.hpp"
#include "observe.hpp"
#include "output/document.hpp"

namespace pgcm::sim {

NodeName node_name(int number) {
    static const std::vector<NodeName> names = [] {
        std::vector<NodeName> all;
        for (char c = 'a'; c <= 'h'; ++c) all.push_back(NodeName::make(std::string(1, c)).value());
        return all;
    }();
    return names[static_cast<std::size_t>(number)];
}

// As config/load.cpp does.
static void set_sites_and_copies(Policy& policy, const Setting& s, const Members& members) {
    for (int i = 0; i < s.nodes + s.witnesses && !members.passive.empty(); ++i)
        policy.site_members.push_back({.name = node_name(i),
                                       .site = s.site_of(i),
                                       .is_passive = Setting::has(members.passive, i),
                                       .is_witness = i >= s.nodes,
                                       .leads = i < s.nodes,
                                       .is_eligible = i < s.nodes});

    for (auto node : std::exchange(policy.nodes, {})) {
        const int number = node.name.str()[0] - 'a';
        if (s.has_sites()) node.site = s.site_of(number);
        node.votes = has_vote(s, members, number);
        if (!node.votes) node.nofailover = true, node.synchronous = false;
        if (Setting::has(s.cascaded, number)) node.follows = node_name(s.copies[0] - 'a');
        (node.votes ? policy.nodes : policy.copies).push_back(std::move(node));
    }
}

Policy policy_of(const Setting& s, int local, const Members& members) {
    Policy policy;
    policy.cluster = "sim";
    policy.local = node_name(local);
    for (int i = 0; i < s.nodes; ++i) {
        if (!members.has(i)) continue;
        policy.nodes.push_back(
            {node_name(i), 100, s.is_unpromotable(i), {{node_name(i).str(), 5432}}, Setting::has(members.counted, i)});
        if (Setting::has(s.maintenance, i)) policy.nodes.back().maintenance = "paused";
        if (members.transition && std::ranges::count(members.transition->unpromotable, node_name(i)) > 0)
            policy.nodes.back().nofailover = true;
    }
    policy.members = members.edition;
    for (int i = s.nodes; i < s.nodes + s.witnesses; ++i)
        if (has_vote(s, members, i)) policy.witnesses.push_back(node_name(i));
    policy.scan_period = s.scan_period;
    policy.probe_timeout = s.probe_timeout;
    policy.failover_after = s.failover_after;
    policy.suspect_after = s.suspect_after;
    policy.primary_start_timeout = s.primary_start_timeout;
    policy.conflict_after = 2s;
    policy.sick_after = 1500ms;
    if (s.default_patience) {
        policy.primary_start_timeout = Policy{}.primary_start_timeout;
        policy.sick_after = Policy{}.sick_after;
        policy.has_default_start_timeout = policy.has_default_sick_after = true;
    }
    policy.lease_ttl = s.ttl_of(local);
    policy.fence_margin = s.fence_margin;
    policy.trust_refused = s.trust_refused;
    policy.quorum = s.quorum;
    policy.on_crash = s.on_crash;
    policy.sync_mode = s.sync;
    policy.sync_strict = s.strict || Setting::has(s.strict_files, local);
    policy.sync_count = s.sync_count_of(local);
    // So that a strict standby often cannot tell where the last commits are.
    if (!s.strict_files.empty()) policy.sync_degrade_after = 300ms;
    if (const auto& rules = members.rules) {
        policy.sync_mode = rules->sync.mode;
        policy.sync_count = rules->sync.count;
        policy.sync_strict = rules->sync.strict;
        if (s.reconfigured == Reconfigured::durability) {
            policy.sync_strict = members.counted.size() >= 3;
            policy.sync_mode = policy.sync_strict ? SyncMode::quorum : SyncMode::automatic;
        }
        policy.sync_elsewhere = rules->elsewhere;
        for (auto& node : policy.nodes) node.site = std::to_string(node.name.str()[0] % 2);
        policy.sync_degrade_after = 300ms;  // an isolated primary acknowledges commits before its lease ends
        policy.lease_ttl = rules->ttl;
        policy.quorum = rules->quorum;
    }
    set_sites_and_copies(policy, s, members);
    const bool is_pair = policy.nodes.size() == 2 && !policy.witnesses.empty() &&
                         std::ranges::all_of(policy.nodes, &NodePolicy::synchronous);
    policy.sync_adaptive = (members.rules ? members.rules->sync.adaptive : s.adaptive) && policy.sync_strict && is_pair;
    if (members.transition) members.transition->apply_to(policy);
    return policy;
}

milliseconds idle_limit_of(const Setting& s) {
    Policy policy;
    policy.lease_ttl = s.ttl;
    policy.scan_period = s.scan_period;
    return failover::idle_limit(policy);
}

Agent::Agent(World& world, int node) : world_(world), node_(node), members_(first_members(world.setting)) {
    disk.members = members_;
}

int Agent::number_of(const NodeName& name) const {
    return name.str()[0] - 'a';
}

// --- the process

void Agent::run(std::function<void()> what) {
    if (!lives_) return;
    if (paused_ > 0)
        deferred_.push_back(mine(std::move(what)));
    else
        what();
}

std::function<void()> Agent::mine(std::function<void()> what) {
    return [this, life = life_, what = std::move(what)] {
        if (life == life_) run(what);
    };
}

void Agent::after(nanoseconds delay, std::function<void()> what) {
    world_.at(node_, now() + delay, mine(std::move(what)));
}

void Agent::start() {
    if (lives_ || world_.host(node_).lost || world_.host(node_).held || !disk.members.has(node_)) return;
    world_.guard_wakes(node_);  // a program takes longer to begin
    lives_ = true;
    woke_at_ = started_at_ = world_.schedule.now();
    const auto& server = world_.server(node_);
    starts_afresh_ = server.state == ServerState::down || server.stopped_at >= died_at_;
    ++life_;
    deferred_.clear();
    members_ = disk.members;
    reads_members_ = false;
    auto policy = policy_of(world_.setting, node_, members_);
    voters_.clear();
    for (const auto& voter : policy.voter_names()) voters_.push_back(number_of(voter));
    failover_ = std::make_unique<failover::Failover>(std::move(policy), disk.state, disk.record);
    const auto voters = static_cast<std::size_t>(world_.count());
    looks_.assign(voters, {});
    view_ = {};
    view_.cluster = "sim";
    view_.local = node_name(node_);
    view_.host.emplace();
    for (int i = 0; i < world_.count(); ++i) {
        Observation unseen;
        unseen.node = node_name(i);
        unseen.host = node_name(i).str();
        (i < world_.nodes() ? view_.nodes : view_.witnesses).push_back(std::move(unseen));
    }
    shown_ = view_;
    for (auto* group : {&shown_.nodes, &shown_.witnesses})
        std::erase_if(*group, [this](const Observation& node) { return !members_.has(number_of(node.node)); });
    set_non_voters_apart(shown_, world_.setting, members_);
    sessions_.assign(voters, 0);
    etcd_votes_.clear();
    heard_.assign(voters, std::nullopt);
    for (const auto* kept : {&disk.record.votes, &disk.record.unripe})
        for (const auto& vote : *kept)
            if (vote.heard) heard_[static_cast<std::size_t>(number_of(vote.voter))] = Time{0};
    wakes_at_.reset();
    written_by_ = {};
    writes_.clear();
    looking_at_host_ = fencing_ = at_work_ = false;
    gave_word_to_.reset();
    handing_over_.reset();
    world_.host(node_).guard.lives = failover_->policy().quorum == Quorum::majority;
    initial_lease_ = {};
    look_at_host();
    tick();
    beat();
    if (members_.proposed_witness) test_witness_login(*members_.proposed_witness);
}

void Agent::test_witness_login(int witness) {
    const auto log_in = [this, witness](Server& /*server*/) {
        world_.witness_logins[witness].push_back(node_name(node_));
        return Came::answer;
    };
    call(witness, log_in, [](Came /*came*/) {});
}

void Agent::kill() {
    if (!lives_) return;
    for (int v = 0; v < world_.count(); ++v)
        world_.send(node_, v, [this, v, session = sessions_[static_cast<std::size_t>(v)]] {
            auto& server = world_.server(v);
            std::erase_if(server.sessions, [&](const Session& s) { return s.id == session; });
            server.looks[static_cast<std::size_t>(node_)] = false;
        });
    hang_up();
    lives_ = false;
    died_at_ = world_.schedule.now();
    ++life_;
    deferred_.clear();
    auto& guard = world_.host(node_).guard;
    if (!guard.immediate_at) guard.lives = false;
}

void Agent::pause() {
    ++paused_;
}

void Agent::wake() {
    if (--paused_ > 0) return;
    woke_at_ = world_.schedule.now();
    auto waiting = std::move(deferred_);
    deferred_.clear();
    for (auto& what : waiting) what();
}

// --- what Failover is told, and what it wants

void Agent::tick() {
    for (std::size_t i = 0; i < looks_.size(); ++i) probe(i);
    if (view_.nodes[static_cast<std::size_t>(node_)].reach != Reach::accepting) look_at_host();
    learn(failover::ScanPeriodOver{});
    after(world_.setting.scan_period, [this] { tick(); });
}

const View& Agent::view() {
    view_.at = now();
    view_.taken_at = date_of(world_, node_);
    view_.host->resumed = world_.host(node_).resumed;
    view_.host->site_confirmed_at = world_.host(node_).site_confirmed_at;
    view_.host->disk_error = world_.host(node_).disk_full ? "no space is left" : "";
    view_.host->service_fault.reset();
    if (const auto& server = world_.server(node_); !server.serves())
        view_.host->service_fault = {view_.at, server.fails == Unnamed::silent_until_restart, "ZZ999",
                                     "nobody has listed this"};
    view_.operation.reset();
    if (const auto& server = world_.server(node_); server.has_unfinished_rejoin && !server.primary) {
        view_.operation.emplace().operation = name_of(ActionKind::rejoin);
        view_.operation->has_all_commits = true;
    }
    if (std::ssize(voters_) == world_.count()) return view_;
    shown_.at = view_.at;
    shown_.taken_at = view_.taken_at;
    shown_.host = view_.host;
    shown_.operation = view_.operation;
    return shown_;
}

void Agent::learn(failover::Learned learned) {
    const double random = Dice{world_.dice}.unit();  // thrown only where it is used
    const auto output = failover_->step({view(), random, std::move(learned)});
    if (output.turn) (void)world_.dice.unit();
    carry_out(output);
}

void Agent::carry_out(const failover::Output& output) {
    if (output.turn) tell(*output.turn);
    if (output.state) write(*output.state);
    if (output.lease_file) write(*output.lease_file);
    if (output.look_now) look_at_all();
    for (const auto& request : output.ask) world_.at(node_, now(), mine([this, request] { ask_voter(request); }));
    if (output.record) exchange_record(*output.record);
    for (const auto& holder : output.check_death) check_death(holder);
    wake_at(output.wake_at);
    const bool fences = output.begin && output.begin->kind == ActionKind::fence;
    if (fences) fence(*output.begin, *output.turn->guard);
    world_.check();
    if (output.begin && !fences) begin(*output.begin);
}

void Agent::wake_at(std::optional<BootTime> moment) {
    if (wakes_at_ == moment) return;
    wakes_at_ = moment;
    if (!moment) return;
    world_.at(node_, std::max(*moment, now()), mine([this, moment] {
                  if (wakes_at_ != moment) return;
                  wakes_at_.reset();
                  learn(failover::WokenUp{});
              }));
}

void Agent::tell(const failover::Turn& turn) {
    world_.arm_guard(node_, turn.guard ? std::optional(turn.guard->immediate_at) : std::nullopt,
                     turn.guard ? std::optional(turn.guard->kill_at) : std::nullopt);
    if (world_.telling) think(turn);
    if (world_.dice.chance(0.003)) check_repeatable(turn);
    const bool may_vote =
        turn.decision.says.repairing || failover::is_starting(turn.view, turn.state, failover_->policy());
    const auto vote =
        may_vote ? read_word(word_in(failover_->remark()), failover_->policy().voter_names()).proxy_vote : std::nullopt;
    if (std::exchange(proxy_vote_, vote) != vote && vote) world_.voted_by_proxy(node_, number_of(vote->to));
    world_.judged(node_, turn.view, turn.decision);
    if (members_.rules && lease() == nullptr)
        initial_lease_ = failover::initial_lease(turn.view, turn.state, failover_->policy()).value_or(initial_lease_);
    look_for_members(turn.view);
}

void Agent::look_for_members(const View& seen) {
    const auto* newest = failover::recovery_after(members_.edition, seen);
    if (newest == nullptr) newest = failover::newest_list(seen, failover_->policy());
    if (newest == nullptr || std::exchange(reads_members_, true)) return;
    const auto told = std::make_shared<Members>();
    call(
        number_of(newest->node),
        [this, told](Server& server) {
            *told = world_.members_at(server);
            return Came::answer;
        },
        [this, told](Came came) {
            reads_members_ = false;
            if (came != Came::answer || told->edition <= disk.members.edition) return;
            on_disk([this, told](bool written) {
                if (written) disk.members = *told;
                if (written) adopt_members();
            });
        });
}

// The next agent works by the new list. Of a removed node there is none.
void Agent::adopt_members() {
    if (at_work_ || fencing_) return after(20ms, [this] { adopt_members(); });
    world_.note(node_name(node_).str() + " works by the list " + to_string(disk.members.edition) + " " +
                disk.members.nodes);
    const int node = node_;
    if (lease() == nullptr) disk.record = initial_lease_;
    disk.record =
        failover::by_new_list(disk.record, failover_->policy(), policy_of(world_.setting, node_, disk.members));
    if (failover::recovered_between(members_.edition.term, disk.members.edition.term)) {
        disk.state = failover::state_after_recovery(failover_->state(), disk.members.edition);
        disk.record = {};
    }
    kill();
    world_.at(node, now() + 5ms, [this] { start(); });
}

// One thread writes, in the order in which it was asked.
void Agent::on_disk(std::function<void(bool written)> done) {
    const auto& host = world_.host(node_);
    const bool works = !host.disk_full && !host.disk_stuck;
    written_by_ = std::max<BootTime>(written_by_, now() + host.disk_takes);
    // One after the other, whatever becomes of the timers while the host stands.
    writes_.push_back([works, done = std::move(done)] { done(works); });
    after(written_by_ - now(), [this] {
        const auto next = std::move(writes_.front());
        writes_.pop_front();
        next();
    });
}

void Agent::write(const State& state) {
    on_disk([this, kept = failover::durable_part(state)](bool written) {
        if (written) disk.state = kept;
        learn(failover::StateWritten{written});
    });
}

void Agent::write(const failover::LeaseFile& file) {
    on_disk([this, file](bool written) {
        if (written) disk.record = file.record;
        if (file.awaited) learn(failover::LeaseFileWritten{written});
    });
}

namespace {

std::string told_facts(const Facts& facts) {
    std::string text;
    for (const auto& [name, value] : facts) {
        if (name != "names") text += text.empty() ? "" : ", ";
        if (const auto* number = std::get_if<std::int64_t>(&value)) text += name + " " + std::to_string(*number);
        if (const auto* word = std::get_if<std::string>(&value); word != nullptr && name != "names") text += *word;
    }
    return text;
}

}  // namespace

void Agent::think(const failover::Turn& turn) {
    std::string text;
    for (const auto& reason : turn.decision.reasons)
        text += std::string(text.empty() ? "" : ", ") + std::string(name_of(reason.rule)) +
                (reason.node ? " " + reason.node->str() : "") +
                (reason.rule == Rule::standbys_missing || reason.rule == Rule::diverged
                     ? " (" + told_facts(reason.facts) + ")"
                     : "");
    for (const auto& action : turn.decision.actions) text += " -> " + std::string(name_of(action.kind));
    if (turn.decision.records) text += " -> records " + std::string(name_of(turn.decision.records->state));
    text += " [" + std::string(name_of(turn.decision.wish.kind));
    for (const auto& vote : turn.view.lease ? turn.view.lease->votes : std::vector<OwnVote>{})
        text += " " + vote.voter.str() + (vote.held ? "+" : "-") +
                (vote.valid_until && turn.view.at < *vote.valid_until ? "!" : "");
    text += "] " + text_of(turn.decision.says);
    if (text == thoughts_) return;
    thoughts_ = text;
    if (world_.telling) world_.note("  " + node_name(node_).str() + ": " + text);
}

void Agent::check_repeatable(const failover::Turn& turn) {
    const auto line = output::write_record({turn.view, turn.state, failover_->policy(), 0, turn.decision, {}});
    if (world_.journal) world_.journal(line);
    const auto journal = output::read_record(line);
    if (!journal || failover::decide(journal->view, journal->state, journal->policy) != journal->decision)
        world_.violated("the decision of " + node_name(node_).str() + " cannot be repeated from the journal");
}

}  // namespace pgcm::sim
