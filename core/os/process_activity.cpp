#include "os/process_activity.hpp"

#include <algorithm>

namespace pgcm {

ProcessActivity activity_of_tree(int pid) {
    const auto links = all_processes();
    std::vector<int> tree{pid};
    ProcessActivity sum;
    for (std::size_t next = 0; next < tree.size(); ++next) {
        const int member = tree[next];
        const auto activity = activity_of(member);
        sum.bytes += activity.bytes;
        sum.cpu += activity.cpu;

        // A reused pid can make the root look like a child of its own descendant.
        for (const auto& link : links)
            if (link.parent == member && link.pid != pid) tree.push_back(link.pid);
    }
    return sum;
}

bool shows_progress(const ProcessActivity& before, const ProcessActivity& after, milliseconds interval) {
    constexpr std::uint64_t idle_bytes_per_ms = 16;
    const auto idle_bytes = idle_bytes_per_ms * static_cast<std::uint64_t>(interval.count());
    const auto idle_cpu = std::max<milliseconds>(interval / 200, 20ms);
    return after.bytes > before.bytes + idle_bytes || after.cpu > before.cpu + idle_cpu;
}

}  // namespace pgcm
