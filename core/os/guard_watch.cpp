#include "os/guard_watch.hpp"

#include <new>
#include <utility>

#include "os/guard.hpp"
#include "os/process.hpp"

namespace pgcm {

constexpr auto soon = 100ms;  // while it acts, should no process end before

GuardWatch::GuardWatch(ServedDirectory directory, GuardOrders& orders)
    : directory_(std::move(directory)), orders_(orders) {
    [[maybe_unused]] const auto first = find_server_processes(directory_, found_);
}

BootTime GuardWatch::look(BootTime now) {
    ++orders_.looks;
    first_ = 0;
    auto word = orders_.deadlines.load();
    if (word == deadlines::none || now < deadlines::immediate_at(word)) {
        acting_ = false;
        return word == deadlines::none ? never : deadlines::immediate_at(word);
    }
    if (const auto inode = orders_.inode.load(); inode != 0) {
        directory_.device = orders_.device;
        directory_.inode = inode;
    }
    const auto count = find_server_processes(directory_, found_);
    if (!count) return now + soon;
    if (*count == 0) {
        acting_ = false;
        // Unless a new order has come; that one is looked at now.
        return orders_.deadlines.compare_exchange_strong(word, deadlines::none) ? never : now;
    }
    if (!acting_) ++orders_.acted;
    acting_ = true;
    const std::span<const int> processes{found_.data(), std::min(*count, found_.size())};
    first_ = processes.front();
    if (now >= deadlines::kill_at(word)) {
        kill_server(processes, directory_);
        return now + soon;
    }
    quit_server(processes, directory_);
    return std::min(now + soon, deadlines::kill_at(word));
}

void GuardWatch::record_stop(const char* null_device) try {
    if (acting_ || orders_.records == 0 || recorded_ == orders_.acted) return;

    Invocation report;
    report.argv = {own_program(), std::string{guard_report_command}, orders_.state_dir.data(), orders_.node.data()};
    report.detached_children = true;
    report.log_file = null_device;
    if (launch(report)) recorded_ = orders_.acted;
} catch (const std::bad_alloc&) {
    return;  // the guard must survive; the next call tries again
}

}  // namespace pgcm
