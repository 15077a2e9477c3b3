#pragma once
// One watch a node, and one operation at a time: flock on files of the state directory.

#include "descriptor.hpp"  // of this system
#include "model/error.hpp"

namespace pgcm {

// Held until destroyed; the kernel lets go when the process dies, however it dies.
class FileLock {
  public:
    // Never waits. Error: busy, naming the holder ("watch, pid 4711"), when another process holds it. `who` is what
    // the others will read. Opens a file, so it may block on a hung disk: not for the loop.
    static Result<FileLock> take(const std::string& path, const std::string& who);
    // The same for a directory; it cannot name the holder. Not available on Windows.
    static Result<FileLock> take_directory(const std::string& path);

    // For the loop: the file is opened once, the lock itself waits for no disk.
    static Result<FileLock> open(const std::string& path);
    bool try_lock(const std::string& who);
    void unlock();

  private:
    Descriptor file_;
};

}  // namespace pgcm
