#include "os/guard.hpp"

#include "os/guard_orders.hpp"
#include "os/server_processes.hpp"

namespace pgcm {

Guard::Guard(Guard&& other) noexcept {
    *this = std::move(other);
}

Guard& Guard::operator=(Guard&& other) noexcept {
    if (this == &other) return *this;
    release();
    orders_ = std::exchange(other.orders_, nullptr);
    wake_ = std::move(other.wake_);
    process_ = std::move(other.process_);
    pid_ = std::exchange(other.pid_, 0);
    start_ticks_ = std::exchange(other.start_ticks_, 0);
    told_ = other.told_;
    return *this;
}

Guard::~Guard() {
    release();
}

void Guard::order(std::uint64_t word) {
    const auto before = orders_->deadlines.exchange(word);
    if (word == deadlines::none) return;
    // Later than it plans to look: it will find that out by itself.
    if (before != deadlines::none && deadlines::immediate_at(word) >= deadlines::immediate_at(before) &&
        deadlines::kill_at(word) >= deadlines::kill_at(before))
        return;
    wake();
}

void Guard::arm(BootTime immediate_at, BootTime kill_at) {
    order(deadlines::pack(immediate_at, kill_at));
}
void Guard::disarm() {
    order(deadlines::none);
}

void Guard::watch(const ServedDirectory& directory) {
    orders_->device = directory.device;
    orders_->inode = directory.inode;
}

void Guard::record_stops_in(const std::string& state_dir, const std::string& node) {
    if (orders_->records != 0) return;
    state_dir.copy(orders_->state_dir.data(), orders_->state_dir.size() - 1);
    node.copy(orders_->node.data(), orders_->node.size() - 1);
    orders_->records = 1;
}

bool Guard::armed() const {
    return orders_->deadlines != deadlines::none;
}
std::uint32_t Guard::acted() const {
    return orders_->acted;
}
bool Guard::acted_anew() {
    const auto times = acted();
    return std::exchange(told_, times) != times;
}
std::uint32_t Guard::looks() const {
    return orders_->looks;
}
}  // namespace pgcm
