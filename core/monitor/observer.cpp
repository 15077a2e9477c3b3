#include "monitor/observer.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "failover/alerts.hpp"
#include "failover/rules.hpp"
#include "monitor/etcd_probe.hpp"
#include "monitor/placement_probe.hpp"
#include "server/data_directory/operation_log.hpp"
#include "server/local_server.hpp"
#include "server/operation_files.hpp"

namespace pgcm::monitor {
namespace {

postgres::Conninfo reach(const config::Config& config, const config::Node& node, Observer::As as) {
    auto conninfo = config.reach(node);
    if (as == Observer::As::agent && config.local) conninfo.set("application_name", agent_session(*config.local));
    return conninfo;
}

// During an election every agent probes every node as often as it can. That load grows with the square of the nodes.
// The local server, which shows the status of all agents, gets a fraction of this interval.
milliseconds min_probe_interval(const config::Config& config) {
    return std::clamp<milliseconds>((std::ssize(config.nodes) - 3) * 40ms, 0ms, config.policy.scan_period / 4);
}

std::vector<Target> targets(const config::Config& config, const std::vector<NodeName>& only, Observer::As as) {
    const auto wanted = [&](const NodeName& name) {
        return only.empty() || std::find(only.begin(), only.end(), name) != only.end();
    };
    std::optional<LeaseLock> lock;
    if (config.policy.quorum == Quorum::majority) {
        lock.emplace(LeaseLock{postgres::lock_keys(config.cluster), {}});
        for (const auto& node : config.nodes) lock->nodes.push_back(node.name);
    }
    const auto remark = as == Observer::As::agent ? failover::rules_of(config.policy) : std::string{};
    const auto expiry = std::max(shortest_agent_expiry, 3 * (config.policy.scan_period + config.policy.probe_timeout));
    std::vector<Target> all;
    for (const auto& node : config.nodes)
        if (wanted(node.name))
            all.push_back({node.name, reach(config, node, as), false, node.is_voter() ? lock : std::nullopt, remark,
                           node.name == config.local, expiry,
                           min_probe_interval(config) / (node.name == config.local ? 8 : 1), !lock, node.passive});
    for (const auto& witness : config.witnesses)
        if (wanted(witness.name))
            all.push_back({witness.name, config.reach(witness), true, witness.passive ? std::nullopt : lock});
    return all;
}

asio::awaitable<void> watch_placement(PlacementProbe& probe) {
    for (;;) {
        co_await probe.observe();
        co_await server::pause_for(PlacementProbe::period);
    }
}

// An agent that reloads closes its sessions, and opens new ones a moment later.
bool may_be_reloading(const View& view, const Policy& policy) {
    const auto alerts = failover::assess(view, policy);
    return std::ranges::any_of(alerts, failover::is_caused_by_reload, &Alert::code);
}

}  // namespace

asio::awaitable<void> side_by_side(std::vector<asio::awaitable<void>> tasks) {
    const auto executor = co_await asio::this_coro::executor;
    std::size_t open = tasks.size();
    asio::steady_timer all_done(executor, asio::steady_timer::time_point::max());
    for (auto& task : tasks)
        asio::co_spawn(executor, std::move(task), [&](const std::exception_ptr& bug) {
            if (bug) std::rethrow_exception(bug);
            if (--open == 0) all_done.cancel();
        });
    while (open > 0) {
        boost::system::error_code ignored;
        co_await all_done.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
}

Prober::Prober(asio::any_io_executor executor, postgres::Resolver& resolver, const Clock& clock,
               std::vector<Target> targets, milliseconds timeout)
    : executor_(executor) {
    for (auto& target : targets)
        probes_.push_back(std::make_unique<NodeProbe>(executor, resolver, clock, std::move(target), timeout));
}

Prober::~Prober() = default;

void Prober::add(std::unique_ptr<EtcdProbe> etcd) {
    etcd_ = std::move(etcd);
}

void Prober::add(std::unique_ptr<PlacementProbe> placement) {
    placement_ = std::move(placement);
}

asio::awaitable<void> Prober::look_once(bool with_inventory) {
    std::vector<asio::awaitable<void>> looks;
    looks.reserve(probes_.size());
    for (const auto& probe : probes_) looks.push_back(probe->observe(with_inventory));
    if (etcd_) looks.push_back(etcd_->observe());
    if (placement_) looks.push_back(placement_->observe());
    co_await side_by_side(std::move(looks));
}

asio::awaitable<std::string> Prober::read_membership(NodeName node, milliseconds timeout) {
    for (const auto& probe : probes_)
        if (probe->latest().node == node) co_return co_await probe->read_membership(timeout);
    co_return "";
}

// To end the agent instead would leave a primary without one.
asio::awaitable<void> Prober::keep_on(std::function<asio::awaitable<void>()> looking) {
    for (asio::steady_timer pause(executor_); !stopped_;) {
        std::string bug;
        try {
            co_await looking();
        } catch (const std::exception& error) {
            bug = error.what();
        }
        if (stopped_) co_return;
        failed_(bug);
        pause.expires_after(1s);
        co_await pause.async_wait(asio::use_awaitable);
    }
}

void Prober::start(ScanSchedule scans, milliseconds inventory_period, std::function<void(std::size_t, bool)> looked,
                   std::function<void(const std::string&)> failed) {
    failed_ = std::move(failed);
    const auto spawn = [this](std::function<asio::awaitable<void>()> looking) {
        running_.push_back(std::make_unique<asio::cancellation_signal>());
        asio::co_spawn(executor_, keep_on(std::move(looking)),
                       asio::bind_cancellation_slot(running_.back()->slot(), asio::detached));
    };
    for (std::size_t i = 0; i < probes_.size(); ++i) {
        spawn([=, this] { return probes_[i]->watch(scans, [=](bool changed) { looked(i, changed); }); });
        if (probes_[i]->is_witness()) continue;
        spawn([=, this] { return probes_[i]->watch_inventory(inventory_period); });
        spawn([=, this] { return probes_[i]->watch_history(); });
    }
    if (placement_) spawn([this] { return watch_placement(*placement_); });
    if (etcd_)
        spawn([=, this] { return etcd_->watch(scans, [=, this](bool changed) { looked(probes_.size(), changed); }); });
}

void Prober::stop() {
    stopped_ = true;
    for (const auto& signal : running_) signal->emit(asio::cancellation_type::terminal);
}

std::map<NodeName, DetachedProbe> Prober::detach() {
    std::map<NodeName, DetachedProbe> detached;
    for (const auto& probe : probes_) detached.emplace(probe->latest().node, probe->detach());
    return detached;
}

void Prober::attach(std::map<NodeName, DetachedProbe> detached) {
    for (const auto& probe : probes_) probe->attach(std::move(detached[probe->latest().node]));
}

void Prober::request_membership(const NodeName& node, const std::function<void(const std::string&)>& read) {
    for (const auto& probe : probes_)
        if (probe->latest().node == node) probe->request_membership(read);
}

void Prober::kick() {
    for (const auto& probe : probes_) probe->kick();
    if (etcd_) etcd_->kick();
}

void Prober::kick(const NodeName& node) {
    for (const auto& probe : probes_)
        if (probe->latest().node == node) probe->kick();
}

std::string Prober::configuration_time(const NodeName& node) const {
    for (const auto& probe : probes_)
        if (probe->latest().node == node) return probe->configuration_time();
    return {};
}

void Prober::beat(std::optional<Heartbeat> heartbeat) {
    for (const auto& probe : probes_) probe->beat(heartbeat);
}

void Prober::watch_commits(bool wanted) {
    for (const auto& probe : probes_) probe->watch_commits(wanted);
}

void Prober::await_candidate(const std::optional<NodeName>& candidate) {
    for (const auto& probe : probes_) probe->await_candidate(candidate);
}

void Prober::say(const std::string& remark) {
    for (const auto& probe : probes_)
        if (!probe->is_witness()) probe->say(remark);
}

FailoverDelay Prober::added_patience() const {
    FailoverDelay longest;
    for (const auto& probe : probes_)
        longest = std::ranges::max(longest, probe->added_patience(), {}, &FailoverDelay::added);
    return longest;
}

Placement Prober::placement() const {
    return placement_ ? placement_->latest() : Placement{};
}

std::vector<Observation> Prober::witnesses() const {
    std::vector<Observation> some;
    for (const auto& probe : probes_)
        if (probe->is_witness()) some.push_back(probe->latest());
    if (etcd_) some.insert(some.end(), etcd_->latest().begin(), etcd_->latest().end());
    return some;
}

std::vector<Observation> Prober::nodes(const std::optional<NodeName>& local) const {
    std::vector<const NodeProbe*> nodes;
    for (const auto& probe : probes_)
        if (!probe->is_witness()) nodes.push_back(probe.get());
    auto in_order = nodes;
    std::stable_partition(in_order.begin(), in_order.end(),
                          [&](const NodeProbe* probe) { return probe->latest().node == local; });
    std::vector<Observation> some;
    some.reserve(nodes.size());
    for (const auto* probe : nodes) {
        const auto* owner = *std::find_if(in_order.begin(), in_order.end(), [&](const NodeProbe* other) {
            return other == probe || other->met_the_same_server(*probe);
        });
        some.push_back(owner == probe ? probe->latest() : probe->without_answer(owner->latest().node));
    }
    return some;
}

const Observation* Prober::latest(const NodeName& node) const {
    for (const auto& probe : probes_)
        if (probe->latest().node == node) return &probe->latest();
    return nullptr;
}

Observer::Observer(asio::any_io_executor executor, const config::Config& config, const Clock& clock,
                   const std::vector<NodeName>& only, As as)
    : config_(config),
      clock_(clock),
      as_(as),
      sees_all_(only.empty()),
      prober_(executor, resolver_, clock, targets(config, only, as), config.policy.probe_timeout) {
    auto votes = config::etcd_voters(config);
    std::erase_if(votes, [&](const NodeName& name) { return !only.empty() && !std::ranges::contains(only, name); });
    if (!votes.empty()) prober_.add(std::make_unique<EtcdProbe>(executor, resolver_, clock, config, votes));
    if (sees_all_) prober_.add(std::make_unique<PlacementProbe>(config, resolver_, clock));
}

asio::awaitable<void> Observer::look(bool with_inventory) {
    const auto began = clock_.now();
    const auto before = prober_.nodes(config_.local);
    const bool logs_in = std::ranges::count(before, Reach::unknown, &Observation::reach) == std::ssize(before);
    co_await prober_.look_once(with_inventory);

    // Across a slow link the login can use up the first probe. The next one continues it.
    co_await confirm(with_inventory, (logs_in ? clock_.now() : began) + 1s, clock_.now() - began);
}

asio::awaitable<void> Observer::confirm(bool with_inventory, BootTime until, nanoseconds first_probe) {
    while (clock_.now() < until &&
           std::ranges::contains(prober_.nodes(config_.local), Reach::stalled, &Observation::reach))
        co_await prober_.look_once(with_inventory);

    // An agent that reloads needs several logins in a row, each as slow as this command's. A node that does not answer
    // makes that time meaningless, and the cluster is degraded anyway.
    const auto nodes = prober_.nodes(config_.local);
    const bool all_answer = std::ranges::count(nodes, Reach::accepting, &Observation::reach) == std::ssize(nodes);
    constexpr nanoseconds shortest_reload = 300ms, longest_reload = 4s;
    const auto reloaded_by = all_answer ? clock_.now() + std::clamp(6 * first_probe, shortest_reload, longest_reload)
                                        : std::min<BootTime>(until, clock_.now() + shortest_reload);

    asio::steady_timer pause(co_await asio::this_coro::executor);
    while (clock_.now() < reloaded_by && sees_all_ && may_be_reloading(view(), config_.policy)) {
        pause.expires_after(100ms);
        co_await pause.async_wait(asio::use_awaitable);
        co_await prober_.look_once(false);
    }
}

View Observer::view(std::optional<LocalHost> host) const {
    View view;
    view.cluster = config_.cluster;
    view.local = config_.local;
    view.at = clock_.now();
    view.taken_at = clock_.wall();
    view.nodes.reserve(config_.nodes.size());
    for (auto& seen : prober_.nodes(config_.local)) {
        const auto* copy = config_.policy.find_copy(seen.node);
        seen.no_vote = copy != nullptr && !copy->votes;
        (copy != nullptr ? view.copies : view.nodes).push_back(std::move(seen));
    }
    for (auto& seen : prober_.witnesses())
        (config_.policy.is_passive(seen.node) ? view.passive_witnesses : view.witnesses).push_back(std::move(seen));
    view.placement = prober_.placement();
    view.host = std::move(host);
    if (as_ != As::command || !config_.local) return view;

    view.planned = server::read_recorded_operation(config_.state_dir).summary;
    if (auto file = server::read_operation(config_.state_dir)) view.operation = std::move(*file);
    if (view.operation) view.operation->copied = server::read_progress(config_.state_dir, *view.operation);
    return view;
}

View look_once(const config::Config& config, const Clock& clock, bool with_inventory,
               const std::vector<NodeName>& only) {
    asio::io_context io{1};
    Observer observer(io.get_executor(), config, clock, only);
    asio::co_spawn(io, observer.look(with_inventory), [](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
    });
    io.run();
    return observer.view();
}

}  // namespace pgcm::monitor
