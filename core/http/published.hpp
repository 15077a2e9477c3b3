#pragma once
// What the agent's loop publishes once a turn, and where the HTTP server finds the latest.
#include <deque>
#include <memory>
#include <mutex>

#include "http/check_log.hpp"
#include "model/alert.hpp"
#include "model/decision.hpp"
#include "model/figures.hpp"
#include "model/tags.hpp"
#include "output/guarantee.hpp"
#include "output/summary.hpp"

namespace pgcm::http {

// One turn of the loop, as values.
struct TurnSnapshot {
    View view;
    Alerts alerts;
    Verdict verdict = Verdict::no_primary;
    Decision decision;
    bool leased = false;                         // nobody is primary without a lease
    std::optional<std::uint64_t> max_lag_bytes;  // failover.max_lag
    std::optional<std::uint64_t> known_system;   // the system identifier that the agent remembers
    std::optional<Lsn> last_lsn;                 // how far the last primary had come
    bool paused = false;                         // a pause holds for the local agent
    bool reads = true;                           // load balancers may send readers to the local node
    std::map<NodeName, Tags> tags;               // of the nodes that have any
    std::optional<std::string> operation;        // that runs on the local node
    Histogram turns;
    std::shared_ptr<const Policy> policy;  // null: no guarantee is stated

    BootTime turned_at;         // when the loop saw all this
    milliseconds valid_for{0};  // how long it may be told as the truth: 2 * scan_period + probe_timeout
};

// A turn and the documents made of it. Each is rendered when it is first asked for, by the HTTP server's thread, so
// that the agent's loop pays for none.
class Published {
  public:
    explicit Published(TurnSnapshot seen) : seen_(std::move(seen)) {}

    const TurnSnapshot& seen() const { return seen_; }
    // A role, a verdict or a 200 is given only while this holds (FACTS.md 8).
    bool is_fresh(BootTime now) const { return now - seen_.turned_at < seen_.valid_for; }
    milliseconds age(BootTime now) const;

    // As output/json.hpp and output/document.hpp tell. The view has no conninfos, which are nobody's business beyond
    // the host.
    const std::string& view_json() const;
    const std::string& status_json() const;
    const std::string& decision_json() const;
    const std::string& alerts_json() const;
    const std::vector<output::StatusRow>& rows() const;
    const std::optional<output::Guarantee>& guarantee() const;

  private:
    const TurnSnapshot seen_;
    mutable std::optional<std::string> view_json_, status_json_, decision_json_, alerts_json_;
    mutable std::optional<std::vector<output::StatusRow>> rows_;
    mutable std::optional<output::Guarantee> guarantee_;
};

// What may be told as true of the local node at a moment. Every "yes" needs a loop that turned lately.
class LocalStatus {
  public:
    // `snapshot` may be null: nothing was seen yet. It outlives this.
    LocalStatus(const Published* snapshot, BootTime now) : snapshot_(snapshot), now_(now) {}

    bool fresh() const { return snapshot_ != nullptr && snapshot_->is_fresh(now_); }
    // The local server, while it accepts, also new sessions, and was looked at lately; else null.
    const Observation* local() const;
    // It is the primary that may be written to. With a lease: while that is valid. Without: it is the only one in view,
    // or the one on the highest timeline of several.
    bool leads() const;
    bool is_standby() const;
    // By the configuration it gets readers while it is a standby.
    bool takes_readers() const { return fresh() && snapshot_->seen().reads; }
    // How a commit on the primary may wait for the local standby: "sync" (FIRST, or a name) or "quorum" (ANY); anything
    // else: it does not.
    std::string_view sync_state() const;
    bool streams() const;
    // Bytes from what the primary, or the last one, had written to what the local standby has replayed, or received.
    // Empty: not known.
    std::optional<std::uint64_t> lag(bool received) const;
    // The agent starts, stops and promotes nothing.
    bool paused() const { return fresh() && snapshot_->seen().paused; }
    // How long the lease still is valid; empty: it is not, or there is none.
    std::optional<nanoseconds> lease_left() const;

    const Published* snapshot() const { return snapshot_; }

  private:
    const output::StatusRow* row() const;

    const Published* snapshot_;
    BootTime now_;
};

// The loop publishes, the HTTP server reads. A mutex, held for the copy of a few pointers: std::atomic<std::shared_ptr>
// of libstdc++ 12 ends load() with a relaxed unlock, so that a reader may pair the new object with the old count.
class Publisher {
  public:
    struct News {
        std::vector<std::shared_ptr<const Published>> turns;
        std::vector<Step> steps;
    };

    void publish(TurnSnapshot seen);
    // A step of the operation that runs on the local node.
    void tell(Step step);
    // Empty until the first turn is over.
    std::shared_ptr<const Published> read() const;

    // For one reader that must miss nothing: `wake` is called by whoever publishes, must be quick and may not call
    // back. An empty one ends it, and is not called any more when this returns.
    void subscribe(std::function<void()> wake);
    // What came since the last call; beyond 256 of a kind the oldest are gone.
    News take_news();

    CheckLog& checks() { return checks_; }

  private:
    mutable std::mutex mutex_;
    std::shared_ptr<const Published> latest_;
    std::function<void()> wake_;
    std::deque<std::shared_ptr<const Published>> turns_;
    std::deque<Step> steps_;
    CheckLog checks_;
};

}  // namespace pgcm::http
