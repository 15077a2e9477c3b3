#include "os/process_tree.hpp"

#include "os/process_activity.hpp"

namespace pgcm {

std::vector<int> child_processes(int pid) {
    std::vector<int> children;
    for (const auto& link : all_processes())
        if (link.parent == pid) children.push_back(link.pid);
    return children;
}

}  // namespace pgcm
