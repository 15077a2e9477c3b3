#pragma once
// Decides whether a program that has printed nothing for Invocation::silence is still working.
#include "os/process.hpp"
#include "os/process_activity.hpp"

namespace pgcm {

class SilentProgress {
  public:
    // True when the program did real work, or its output directories changed in size, since the last call.
    asio::awaitable<bool> measure(int pid, Invocation invocation);

  private:
    ProcessActivity activity_;
    std::string output_size_ = "0";
};

}  // namespace pgcm
