#pragma once
// The cluster as a worker or a command reaches it, one call at a time. BlockingCluster has real servers behind it, and
// the simulator has its own.
#include <functional>
#include "config/config.hpp"
#include "model/view.hpp"
#include "operation/record.hpp"

namespace pgcm::operation {

class Cluster {
  public:
    using Change = std::function<Result<void>(StoredOperation&)>;
    virtual ~Cluster() = default;

    virtual const config::Config& config() const = 0;
    virtual const Clock& clock() const = 0;
    virtual void sleep(milliseconds duration) = 0;

    virtual const View& probe() = 0;
    const View& view() const { return view_; }  // of the last probe
    // The only primary of the last probe. Error: refused.
    Result<NodeName> primary() const;
    // Probes until the condition holds. Returns false after the timeout.
    bool wait_until(milliseconds timeout, const std::function<bool(const View&)>& condition);

    // Keeps a session with that application_name open, and opens it again if the server has ended it.
    virtual Result<void> open_session(const NodeName& node, std::string_view name) = 0;
    virtual void close_session(const NodeName& node, std::string_view name) = 0;

    // The cluster has one operation at a time, in the primary's catalog. The last one stays readable.
    virtual Result<StoredOperation> read_operation(const NodeName& primary) = 0;
    // Stores what `change` makes of it, unless that fails. No other change comes in between.
    virtual Result<void> change_operation(const NodeName& primary, const Change& change) = 0;
    // Writes the step's state into the history of this host.
    virtual void record_in_history(const PlannedOperation& operation, const PlannedStep& step) const = 0;

  protected:
    View view_;
};

}  // namespace pgcm::operation
