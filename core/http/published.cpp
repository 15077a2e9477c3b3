#include "http/published.hpp"

#include "output/human.hpp"
#include "output/json.hpp"

namespace pgcm::http {
namespace {

using output::Layout;

constexpr std::size_t most_news = 256;

template <class T, class Make>
const T& once(std::optional<T>& place, const Make& make) {
    if (!place) place = make();
    return *place;
}

template <class T>
void push(std::deque<T>& queue, T item) {
    if (queue.size() >= most_news) queue.pop_front();
    queue.push_back(std::move(item));
}

template <class T>
std::vector<T> all_of(std::deque<T>& queue) {
    std::vector<T> all(std::make_move_iterator(queue.begin()), std::make_move_iterator(queue.end()));
    queue.clear();
    return all;
}

}  // namespace

milliseconds Published::age(BootTime now) const {
    return to_ms(std::max(now - seen_.turned_at, nanoseconds{0}));
}

const std::string& Published::view_json() const {
    return once(view_json_, [&] {
        View shown = seen_.view;
        for (auto* group : {&shown.nodes, &shown.copies})
            for (auto& server : *group) server.primary_conninfo.reset();
        return output::write_view(shown, Layout::line);
    });
}
const std::string& Published::status_json() const {
    return once(status_json_, [&] {
        const auto status =
            output::status_json(seen_.view, seen_.alerts, seen_.verdict, view_json(), Layout::line, seen_.policy.get());
        return guarantee() ? output::with_guarantee(status, *guarantee(), Layout::line) : status;
    });
}
const std::optional<output::Guarantee>& Published::guarantee() const {
    if (seen_.policy && !guarantee_) guarantee_ = output::guarantee_of(*seen_.policy, seen_.view);
    return guarantee_;
}
const std::string& Published::decision_json() const {
    return once(decision_json_, [&] { return output::decision_json(seen_.decision, seen_.view.at, Layout::line); });
}
const std::string& Published::alerts_json() const {
    return once(alerts_json_, [&] {
        return output::alerts_json(output::known_alerts(seen_.alerts, seen_.view, seen_.verdict), Layout::line);
    });
}
const std::vector<output::StatusRow>& Published::rows() const {
    return once(rows_, [&] { return output::status_rows(seen_.view); });
}

const Observation* LocalStatus::local() const {
    if (!fresh() || !snapshot_->seen().view.local) return nullptr;
    const auto& seen = snapshot_->seen();
    const auto* node = seen.view.find(*seen.view.local);
    if (node == nullptr || node->reach != Reach::accepting || now_ - node->asked_at >= seen.valid_for) return nullptr;
    constexpr std::string_view login_unanswered = "08001";
    return node->sqlstate == login_unanswered ? nullptr : node;
}

namespace {

// An agent that finds a running primary waits lease.ttl for its locks to count, longer than load balancers wait before
// they disconnect all clients. Meanwhile no other node can get the lease, and one that still had it would be a primary.
bool is_undisputed_primary(const TurnSnapshot& seen, const Observation& local, BootTime now) {
    const auto& lease = seen.view.lease;
    if (!lease || lease->valid_until || lease->slept || lease->higher_term != 0) return false;

    const bool withholds_lease = lease->withheld_until > now;
    const bool is_fenced = std::ranges::contains(seen.decision.actions, ActionKind::fence, &Action::kind);
    return withholds_lease && !is_fenced && std::ranges::all_of(seen.view.nodes, [&](const Observation& node) {
               return &node == &local || (node.reach == Reach::accepting && node.role == Role::standby);
           });
}

// As after an initdb on this host. A system that all nodes have is the cluster's, whatever the agent remembers.
bool has_foreign_data(const TurnSnapshot& seen, const Observation& local) {
    return other_system(local, seen.known_system) && std::ranges::any_of(seen.view.nodes, [&](const Observation& node) {
               return node.system_identifier != local.system_identifier;
           });
}

}  // namespace

std::optional<nanoseconds> LocalStatus::lease_left() const {
    if (!fresh()) return std::nullopt;
    const auto& lease = snapshot_->seen().view.lease;
    if (!lease || lease->slept || !lease->valid_until || now_ >= *lease->valid_until) return std::nullopt;
    return *lease->valid_until - now_;
}

bool LocalStatus::leads() const {
    const auto* node = local();
    if (node == nullptr || node->role != Role::primary) return false;
    const auto& seen = snapshot_->seen();
    if (has_foreign_data(seen, *node)) return false;
    if (seen.leased) return lease_left().has_value() || is_undisputed_primary(seen, *node, now_);
    return std::ranges::all_of(output::primaries_of(seen.view), [&](const Observation* other) {
        return other == node || (node->timeline && other->timeline && *node->timeline > *other->timeline);
    });
}

bool LocalStatus::is_standby() const {
    const auto* node = local();
    return node != nullptr && node->role == Role::standby && !has_foreign_data(snapshot_->seen(), *node);
}

const output::StatusRow* LocalStatus::row() const {
    const auto* node = local();
    return node == nullptr ? nullptr : &*std::ranges::find(snapshot_->rows(), node->node, &output::StatusRow::name);
}

std::string_view LocalStatus::sync_state() const {
    const auto* own = row();
    return own == nullptr ? std::string_view{} : own->sync;
}

bool LocalStatus::streams() const {
    const auto* own = row();
    return own != nullptr && own->summary.streaming;
}

std::optional<std::uint64_t> LocalStatus::lag(bool received) const {
    if (!is_standby()) return std::nullopt;
    const auto reached = received ? position(*local()) : local()->replayed;
    const auto& seen = snapshot_->seen();
    const auto serving = output::primaries_of(seen.view);
    const auto written = serving.size() == 1 && serving.front()->written ? serving.front()->written : seen.last_lsn;
    if (!reached || !written) return std::nullopt;
    return bytes_between(*reached, *written);
}

void Publisher::publish(TurnSnapshot seen) {
    std::shared_ptr<const Published> next = std::make_shared<const Published>(std::move(seen));
    const std::lock_guard hold(mutex_);
    latest_.swap(next);  // the former one is let go after the lock
    if (!wake_) return;
    push(turns_, latest_);
    wake_();
}

void Publisher::tell(Step step) {
    const std::lock_guard hold(mutex_);
    if (!wake_) return;
    push(steps_, std::move(step));
    wake_();
}

std::shared_ptr<const Published> Publisher::read() const {
    const std::lock_guard hold(mutex_);
    return latest_;
}

void Publisher::subscribe(std::function<void()> wake) {
    const std::lock_guard hold(mutex_);
    wake_ = std::move(wake);
    turns_.clear();
    steps_.clear();
    if (wake_ && latest_) push(turns_, latest_);
}

Publisher::News Publisher::take_news() {
    const std::lock_guard hold(mutex_);
    return {all_of(turns_), all_of(steps_)};
}

}  // namespace pgcm::http
