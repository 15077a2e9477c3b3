#pragma once
// How the guard judges its orders. Allocates nothing to stop a server.
#include <array>

#include "os/guard_orders.hpp"
#include "os/server_processes.hpp"

namespace pgcm {

class GuardWatch {
  public:
    static constexpr BootTime never = BootTime::max();

    // Whatever a look needs has been in memory once before it is ready.
    GuardWatch(ServedDirectory directory, GuardOrders& orders);

    // Does what the orders ask for at this moment, and says when to look again at the latest.
    BootTime look(BootTime now);
    // One of the server's processes that are being stopped; 0: none.
    int stopping() const { return first_; }
    // Starts guard_report_command once for each stop, after its end. Does not wait for it.
    void record_stop(const char* null_device);

  private:
    ServedDirectory directory_;
    GuardOrders& orders_;
    std::array<int, 16384> found_{};  // more than that are found in the next round
    int first_ = 0;
    std::uint32_t recorded_ = 0;  // of GuardOrders::acted
    bool acting_ = false;
};

}  // namespace pgcm
