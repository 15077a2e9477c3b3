#include "os/process_tree.hpp"

#include <fmt/format.h>

#include <fstream>
#include <iterator>
#include <string>

namespace pgcm {

std::vector<int> child_processes(int pid) {
    std::ifstream file{fmt::format("/proc/{0}/task/{0}/children", pid)};
    return {std::istream_iterator<int>{file}, std::istream_iterator<int>{}};
}

std::uint64_t io_bytes(int pid) {
    std::ifstream file{fmt::format("/proc/{}/io", pid)};
    std::uint64_t total = 0, value = 0;
    for (std::string name; file >> name >> value;)
        if (name == "rchar:" || name == "wchar:") total += value;
    return total;
}

}  // namespace pgcm
