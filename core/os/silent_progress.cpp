#include "os/silent_progress.hpp"

#include <filesystem>
#include <utility>

namespace pgcm {
namespace {

// Each entry adds one to the bytes, so that empty files count.
std::uintmax_t size_of_trees(const std::vector<std::string>& directories) {
    std::uintmax_t total = 0;
    for (const auto& directory : directories) {
        std::error_code error;
        std::filesystem::recursive_directory_iterator entry{
            directory, std::filesystem::directory_options::skip_permission_denied, error};
        for (; !error && entry != end(entry); entry.increment(error)) {
            std::error_code no_file;
            const auto size = entry->file_size(no_file);
            total += no_file ? 1 : size + 1;
        }
    }
    return total;
}

}  // namespace

asio::awaitable<bool> SilentProgress::measure(int pid, Invocation invocation) {
    const auto before = std::exchange(activity_, activity_of_tree(pid));
    if (shows_progress(before, activity_, invocation.silence)) co_return true;
    if (invocation.output_directories.empty()) co_return false;

    // In a child, because the disk may be what hangs.
    Invocation sizing;
    sizing.argv = {"pgcm"};
    sizing.function = [paths = invocation.output_directories] { return std::to_string(size_of_trees(paths)); };
    sizing.run_as = invocation.run_as;
    sizing.timeout = std::max(sizing.timeout, invocation.silence);
    const auto size = co_await run(std::move(sizing));
    if (!size || !size->ok()) co_return false;
    co_return std::exchange(output_size_, size->output) != size->output;
}

}  // namespace pgcm
