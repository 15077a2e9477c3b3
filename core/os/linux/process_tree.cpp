#include "os/process_tree.hpp"

#include <fmt/format.h>

#include <fstream>
#include <iterator>

namespace pgcm {

std::vector<int> child_processes(int pid) {
    std::ifstream file{fmt::format("/proc/{0}/task/{0}/children", pid)};
    return {std::istream_iterator<int>{file}, std::istream_iterator<int>{}};
}

}  // namespace pgcm
