#include "node/disk_writer.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <future>
#include <mutex>

#include "os/files.hpp"
#include "os/reserve.hpp"
#include "server/data_directory/operation_log.hpp"

namespace pgcm::node {

// Outlives the writer where the disk hangs.
struct DiskWriter::Queue {
    boost::asio::io_context io{1};
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> open{io.get_executor()};
    std::atomic<std::size_t> jobs = 0;
    std::promise<void> finished;

    boost::asio::steady_timer next_check{io};
    bool closing = false;
    std::atomic<bool> full = false;

    void check_reserve(const std::string& state_dir) {
        if (closing) return;
        // The files in server/ may belong to another user, so it has its own reserve. It is created on first use.
        const auto of_server = state_dir + "/server";
        full = !replenish_reserve(state_dir) || (exists(of_server).value_or(false) && !replenish_reserve(of_server));

        next_check.expires_after(2s);
        next_check.async_wait([this, state_dir](const boost::system::error_code&) { check_reserve(state_dir); });
    }
};

namespace {

constexpr std::size_t most_jobs = 1000;

}  // namespace

DiskWriter::DiskWriter() : queue_(std::make_shared<Queue>()) {
    thread_ = std::thread([queue = queue_] {
        queue->io.run();
        queue->finished.set_value();
    });
}

DiskWriter::~DiskWriter() {
    boost::asio::post(queue_->io, [queue = queue_.get()] {
        queue->closing = true;
        queue->next_check.cancel();
    });
    queue_->open.reset();
    if (queue_->finished.get_future().wait_for(std::chrono::seconds{1}) == std::future_status::ready)
        thread_.join();
    else
        thread_.detach();
}

bool DiskWriter::submit(std::function<void()> job) {
    if (queue_->jobs >= most_jobs) return false;
    ++queue_->jobs;
    boost::asio::post(queue_->io, [queue = queue_.get(), job = std::move(job)] {
        job();
        --queue->jobs;
    });
    return true;
}

void DiskWriter::maintain_reserve(std::string state_dir) {
    submit([queue = queue_.get(), directory = std::move(state_dir)] { queue->check_reserve(directory); });
}

bool DiskWriter::is_full() const {
    return queue_->full;
}

Result<void> write_durably(const std::string& path, const std::string& text) {
    return write_file(path, text, std::nullopt, 0640);
}

Result<std::string> read_file(const std::string& path) {
    auto text = pgcm::read_file(path);
    if (!text) return fail(text.error());
    if (!*text) return fail("could not read " + path + ": No such file or directory");
    return std::move(**text);
}

struct LoopPoster::Target {
    std::mutex mutex;
    boost::asio::io_context* io;
};

LoopPoster::LoopPoster(boost::asio::io_context& io) : target_(std::make_shared<Target>()) {
    target_->io = &io;
}

LoopPoster::~LoopPoster() {
    const std::lock_guard lock(target_->mutex);
    target_->io = nullptr;
}

LoopPoster::Post LoopPoster::post() const {
    return [target = target_](std::function<void()> what) {
        const std::lock_guard lock(target->mutex);
        if (target->io != nullptr) boost::asio::post(*target->io, std::move(what));
    };
}

// --- progress.json

ProgressFile::ProgressFile(DiskWriter& disk, const Clock& clock, std::string state_dir)
    : disk_(disk), clock_(clock), state_dir_(std::move(state_dir)), busy_(std::make_shared<std::atomic<bool>>(false)) {}

void ProgressFile::submit(std::function<void()> job) {
    *busy_ = true;
    const bool submitted = disk_.submit([job = std::move(job), busy = busy_] {
        job();
        *busy = false;
    });
    if (!submitted) *busy_ = false;
}

void ProgressFile::tell(const Step& step) {
    constexpr milliseconds pace = 900ms;  // the tools tell once a second
    const auto now = clock_.now();
    if (step.state != StepState::running || !step.done_bytes || !step.total_bytes) {
        began_.reset();
        written_.reset();
        if (std::exchange(there_, false)) submit([directory = state_dir_] { server::remove_progress(directory); });
        return;
    }
    if (!began_) began_ = now;
    if (*busy_ || (written_ && now - *written_ < pace)) return;
    written_ = now;
    there_ = true;
    const Copied copied{*step.done_bytes, *step.total_bytes, to_ms(now - *began_), clock_.wall()};
    submit([directory = state_dir_, name = step.name, copied] {
        (void)server::write_progress(directory, name, copied);  // nothing rests on it
    });
}

}  // namespace pgcm::node
