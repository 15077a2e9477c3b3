#include "server/recovery_progress.hpp"

#include <sstream>

#include "os/process_activity.hpp"

namespace pgcm::server {

asio::awaitable<bool> RecoveryProgress::advanced() {
    constexpr auto sample_interval = 500ms;
    if (clock_.now() < next_sample_) co_return false;
    next_sample_ = clock_.now() + sample_interval;

    // In a child, because it can hang with the server's disk.
    Invocation sample;
    sample.argv = {"pgcm"};
    sample.timeout = 5s;
    sample.function = [directory = directory_] {
        std::string lines;
        for (const int pid : server_processes(directory))
            for (const auto& item : work_items_of(pid)) lines += item + "\n";
        return lines;
    };
    const auto outcome = co_await run(std::move(sample));
    if (!outcome) co_return false;

    const auto before = seen_.size();
    std::istringstream items{outcome->output};
    for (std::string item; std::getline(items, item);) seen_.insert(std::hash<std::string>{}(item));
    co_return seen_.size() > before;
}

}  // namespace pgcm::server
