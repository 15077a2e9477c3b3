#pragma once
// A deadline for work whose duration grows with the database: it expires only for lack of progress.
#include <string>
#include <utility>

#include "model/time.hpp"

namespace pgcm::server {

class StallTimer {
  public:
    StallTimer(const Clock& clock, milliseconds timeout) : clock_(clock), timeout_(timeout), changed_at_(clock.now()) {}

    // Any change of `position` is progress.
    void observe(std::string position) {
        if (position != position_) changed_at_ = clock_.now();
        position_ = std::move(position);
    }
    nanoseconds stalled_for() const { return clock_.now() - changed_at_; }
    bool expired() const { return stalled_for() >= timeout_; }

  private:
    const Clock& clock_;
    milliseconds timeout_;
    BootTime changed_at_;
    std::string position_;
};

}  // namespace pgcm::server
