#pragma once
// Withholds the alerts that a start, join, reload, restart or switchover causes, unless they last.
#include <map>

#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm::agent {

class AlertFilter {
  public:
    static constexpr milliseconds grace_period = 10s;

    // To be called with the alerts of every view. An alert that has passed once passes until it is cleared.
    Alerts apply(Alerts alerts, const View& view);

  private:
    void track_planned_work(const View& view);
    bool is_expected(const Alert& alert, const View& view) const;

    std::optional<BootTime> started_at_;
    struct PlannedStop {
        NodeName node;
        bool is_primary = false;
        BootTime seen_at;
    };
    std::optional<PlannedStop> planned_;
    std::map<std::pair<AlertCode, std::optional<NodeName>>, BootTime> report_from_;
};

}  // namespace pgcm::agent
