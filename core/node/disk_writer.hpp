#pragma once
// The thread that touches the state directory, so that the loop never waits for a disk it need not wait for.
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <thread>

#include "model/operation.hpp"

namespace pgcm::node {

class DiskWriter {
  public:
    DiskWriter();
    ~DiskWriter();  // what was submitted is written first, for at most a second; a hung disk is left behind
    DiskWriter(const DiskWriter&) = delete;
    DiskWriter& operator=(const DiskWriter&) = delete;

    // Runs the jobs in order in the writer's thread. False: the job is dropped, for 1000 wait, and the disk must hang.
    bool submit(std::function<void()> job);

    // From now on keeps the reserve of the state directory filled (os/reserve.hpp). Call it once.
    void maintain_reserve(std::string state_dir);
    // Whether the state directory was full at the last check, at most two seconds ago. Never blocks.
    bool is_full() const;

  private:
    struct Queue;
    std::shared_ptr<Queue> queue_;
    std::thread thread_;
};

// For jobs of another thread: lets functions run in the loop, as long as there is one.
class LoopPoster {
  public:
    explicit LoopPoster(boost::asio::io_context& io);
    ~LoopPoster();  // from here on post() does nothing
    LoopPoster(const LoopPoster&) = delete;
    LoopPoster& operator=(const LoopPoster&) = delete;

    using Post = std::function<void(std::function<void()>)>;
    Post post() const;  // may be called by any thread, and outlives this

  private:
    struct Target;
    std::shared_ptr<Target> target_;
};

// As write_file() of os/files.hpp, for files that the group may read.
Result<void> write_durably(const std::string& path, const std::string& text);
Result<std::string> read_file(const std::string& path);

// Tells who looks from outside how far a copy has come: <state_dir>/progress.json, by way of the disk's thread.
class ProgressFile {
  public:
    // The disk and the clock outlive it.
    ProgressFile(DiskWriter& disk, const Clock& clock, std::string state_dir);

    // Each step of an operation. Writes about once a second while a step copies, and never waits for the disk.
    void tell(const Step& step);

  private:
    void submit(std::function<void()> job);

    DiskWriter& disk_;
    const Clock& clock_;
    std::string state_dir_;
    bool there_ = true;              // one may be: an agent may have been killed over it
    std::optional<BootTime> began_;  // the copy
    std::optional<BootTime> written_;
    std::shared_ptr<std::atomic<bool>> busy_;
};

}  // namespace pgcm::node
