#pragma once
// Runs blocking code in the simulator. It has a stack of its own, and runs only while the simulator waits for it.
#include <ucontext.h>

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

#include <array>
#include <exception>
#include <functional>
#include <memory>
#include <utility>

namespace pgcm::sim {

class WorkerProcess {
  public:
    explicit WorkerProcess(std::function<void()> body) : body_(std::move(body)) {
        ::getcontext(&own_);
        own_.uc_stack = {.ss_sp = stack_.get(), .ss_flags = 0, .ss_size = sizeof(Stack)};
        own_.uc_link = &caller_;
        ::makecontext(&own_, enter, 0);
    }
    // Like kill -9: the body has no further effect.
    ~WorkerProcess() {
        is_killed_ = true;
        if (!has_ended_) switch_to_body();
    }
    WorkerProcess(const WorkerProcess&) = delete;
    WorkerProcess& operator=(const WorkerProcess&) = delete;

    // Until the body yields or ends. Throws what it has thrown.
    void resume() {
        switch_to_body();
        if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
    }
    // Called by the body.
    void yield() {
        leave_for(caller_stack_);
        ::swapcontext(&own_, &caller_);
        caller_stack_ = arrive();
        if (is_killed_) throw Killed{};
    }
    bool has_ended() const { return has_ended_; }

  private:
    struct Killed {};
    using Stack = std::array<char, std::size_t{1} << 20U>;

    // AddressSanitizer must know which stack an exception unwinds. arrive() returns the one that was left.
    using Extent = std::pair<const void*, std::size_t>;
#ifdef __SANITIZE_ADDRESS__
    static void leave_for(Extent stack) {
        __sanitizer_start_switch_fiber(&fake_stack, stack.first, stack.second);
    }
    static Extent arrive() {
        Extent left;
        __sanitizer_finish_switch_fiber(fake_stack, &left.first, &left.second);
        return left;
    }
    static inline void* fake_stack = nullptr;
#else
    static void leave_for(Extent /*stack*/) {}
    static Extent arrive() {
        return {};
    }
#endif

    void switch_to_body() {
        entered = this;
        leave_for({stack_.get(), sizeof(Stack)});
        ::swapcontext(&caller_, &own_);
        arrive();
    }
    static void enter() {
        auto& process = *entered;
        process.caller_stack_ = arrive();
        try {
            if (!process.is_killed_) process.body_();
        } catch (...) {
            process.thrown_ = std::current_exception();
        }
        process.has_ended_ = true;
        leave_for(process.caller_stack_);
    }

    static inline WorkerProcess* entered = nullptr;  // makecontext() passes no pointer
    std::function<void()> body_;
    std::unique_ptr<Stack> stack_ = std::make_unique_for_overwrite<Stack>();
    ucontext_t own_{}, caller_{};
    Extent caller_stack_;
    std::exception_ptr thrown_;
    bool is_killed_ = false, has_ended_ = false;
};

}  // namespace pgcm::sim
