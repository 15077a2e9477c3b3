#include "agent/data_directory_lock.hpp"

#include <array>
#include <filesystem>

#include "os/files.hpp"

namespace pgcm::agent {

std::string agent_lock_file(const std::string& data_dir) {
    const auto directory = std::filesystem::path{real_place(data_dir)}.lexically_normal().string();
    return parent_of(directory) + "/." + base_name(directory) + ".agent.lock";
}

Result<std::vector<FileLock>> lock_data_directory(const std::string& data_dir) {
    std::vector<FileLock> locks;
    if (data_dir.empty()) return locks;

    std::array attempts{FileLock::take(agent_lock_file(data_dir), "watch"),
                        FileLock::take_directory(real_place(data_dir))};
    for (auto& lock : attempts) {
        if (lock)
            locks.push_back(std::move(*lock));
        else if (lock.error().code == ErrorCode::busy)
            return fail(ErrorCode::busy, "could not lock data directory " + data_dir + ": " + lock.error().what,
                        "stop the other agent, or correct postgres.data_dir");
    }
    return locks;
}

}  // namespace pgcm::agent
