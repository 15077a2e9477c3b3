#include "os/file_transfer.hpp"

#include <filesystem>

namespace pgcm {

Result<void> clone_file_unsynced(const std::string& from, const std::string& /*to*/) {
    return fail("could not clone " + from + ": not supported on Windows");
}

std::uint64_t file_system_of(const std::string& path) {
    return std::filesystem::hash_value(std::filesystem::path{path}.root_name());
}

}  // namespace pgcm
