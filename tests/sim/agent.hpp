#pragma once
// One node's agent: the real Failover, told of this world and obeyed in it. No rule of pgcm stands here.
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "failover/failover.hpp"
#include "world.hpp"

namespace pgcm::sim {

class Agent {
  public:
    Agent(World& world, int node);

    void start();
    void kill();  // -9: what it was about to write is lost, its sockets are closed
    void pause();
    void wake();
    bool lives() const { return lives_; }
    Time woke_at() const { return woke_at_; }  // true time
    bool fencing() const { return fencing_; }
    bool at_work() const { return lives_ && at_work_; }  // it has the lock operation.lock
    // Does that as a command that a person has run on this node, without a lease.
    void command(const Action& action, std::function<void()> done);
    // The node that it told to take over, as long as it waits for that.
    std::optional<int> gave_word_to() const { return lives_ ? gave_word_to_ : std::nullopt; }
    Time died_at() const { return died_at_; }
    Time started_at() const { return started_at_; }  // true time, as is all that follows
    // The server that the last agent of this node led had died when this one began.
    bool starts_afresh() const { return starts_afresh_; }
    const Members& members() const { return members_; }  // by which it works
    bool runs() const { return lives_ && paused_ == 0; }
    const failover::QuorumLease* lease() const { return lives_ ? failover_->lease() : nullptr; }
    const failover::Failover& failover() const { return *failover_; }

    // Of the last decision, for stories.
    std::string thoughts() const { return thoughts_; }

    // What survives the process, and what survives the host.
    struct Disk {
        State state;
        Members members;
        failover::LeaseRecord record;  // of another boot the ttl alone is left
    };
    Disk disk;

    void probe(std::size_t target);  // at once, or again as soon as the look under way has ended
    void host_booted() { disk.record = {0, 0, {}, disk.record.ttl, {}}; }

  private:
    enum class Came { answer, refused, rejected, nothing };
    // By default it takes no longer than a probe.
    void call(int to, std::function<Came(Server&)> handle, std::function<void(Came)> done, milliseconds timeout = 0ms);
    void run(std::function<void()> what);  // as this process, when it is awake
    std::function<void()> mine(std::function<void()> what);
    void after(nanoseconds delay, std::function<void()> what);

    BootTime now() const { return world_.boot(node_); }
    void tick();
    void looked(std::size_t target, BootTime asked, Came came, Observation seen);
    void look_at_all();
    void show(const Observation& seen);
    void beat();
    bool is_watched(std::size_t target) const;
    bool watches_standby() const;
    milliseconds limit() const;
    void look_at_host();
    const View& view();

    void learn(failover::Learned learned);
    void carry_out(const failover::Output& output);
    void wake_at(std::optional<BootTime> moment);
    void write(const State& state);
    void write(const failover::LeaseFile& file);
    void on_disk(std::function<void(bool written)> done);
    void tell(const failover::Turn& turn);
    void think(const failover::Turn& turn);
    void check_repeatable(const failover::Turn& turn);

    void look_for_members(const View& seen);
    void adopt_members();
    void test_witness_login(int witness);

    void ask_voter(const failover::VoterRequest& request);
    void check_death(const NodeName& holder);
    struct Reply {
        failover::VoterAnswer answer;
        int session = 0;
        Time given{0};  // true time
    };
    struct Question {
        int session = 0;  // 0: a new one
        int agent = 0;
        failover::VoterQuestion ask;
        Time asked{0};  // true time
    };
    static bool at_voter(World& world, Server& server, const Question& question, Reply& reply);
    void note_answer(std::size_t voter, const Reply& reply);
    void close_session(std::size_t voter, int session);
    struct EtcdExchange;  // etcd.cpp
    void ask_etcd(const failover::VoterRequest& request);
    void write_to_etcd(const std::shared_ptr<EtcdExchange>& exchange, const failover::EtcdVote::Write& write);
    void end_etcd_exchange(const EtcdExchange& exchange, Came came);

    void exchange_record(const failover::RecordRequest& request);  // sync_record.cpp
    void verify_sync(const Action& action, std::function<void(const Error*)> done);
    void await_flush(int standby, std::size_t upto, BootTime deadline, std::function<void(const Error*)> done);

    void begin(const Action& action);
    void abandon_work();
    std::function<void()> of_this_work(std::function<void()> what);
    void step(nanoseconds delay, std::function<void()> what);  // of the work under way
    std::function<void(bool)> mine_told(std::function<void(const Error*)> done);
    void perform(const Action& action, std::function<void(const Error*)> done);
    void restart(std::function<void(const Error*)> done);
    void restart_detached(std::function<void(const Error*)> done);
    void follow_before_login(int to, const std::function<void(const Error*)>& done);
    void check_upstream(int to, Time remaining, const std::function<void(const Error*)>& done);
    void follow(int to, bool compares, const std::function<void(const Error*)>& done);
    void fence(const Action& action, const failover::GuardTimes& times);
    struct HandOver;  // hand_over.cpp
    using RunningHandOver = std::shared_ptr<HandOver>;
    void hand_over(const Action& action, std::function<void(const Error*)> done);
    void meet(const RunningHandOver& running);
    void stop_for(const RunningHandOver& running);
    void see_where_it_ends(const RunningHandOver& running);
    void wait_until_received(const RunningHandOver& running);
    void give_word(const RunningHandOver& running);
    void wait_for_primary(const RunningHandOver& running);
    void come_back(const RunningHandOver& running);
    void take_word_back(const RunningHandOver& running);
    void ask_target(const RunningHandOver& running, BootTime until, std::function<Came(Server&)> handle,
                    std::function<void(Came)> then);
    void end(const RunningHandOver& running, const Error* error);
    void abandon_hand_over();
    void hang_up();

    void promote(std::function<void(const Error*)> done);
    void await_promotion(std::function<void(const Error*)> done, int polls);
    bool can_be_copied(const Server& source) const;
    void rejoin(int to, bool accepts_standby, std::function<void(const Error*)> done);
    void rejoin_unless_ahead(int to, const std::function<void(const Error*)>& done);
    void copy_from(int to, const std::function<void(const Error*)>& done, std::function<void()> copied);
    void rewind_in_place(int to, const std::function<void(const Error*)>& done);
    void clone_beside(int to, std::function<void(const Error*)> done);
    void start_copy_of(int to, const std::function<void(const Error*)>& done);
    void start_server(bool as_standby, std::function<void(const Error*)> done);

    int number_of(const NodeName& name) const;

    World& world_;
    const int node_;
    bool lives_ = false;
    int paused_ = 0;
    Time woke_at_{-1h}, started_at_{-1h}, died_at_{0};
    bool starts_afresh_ = false;
    unsigned life_ = 0;
    std::vector<std::function<void()>> deferred_;
    std::unique_ptr<failover::Failover> failover_;

    struct Look {
        bool asking = false, again = false;
    };
    std::vector<Look> looks_;  // at each node and witness
    View view_;                // what they showed
    View shown_;               // of members alone
    Members members_;
    failover::LeaseRecord initial_lease_;
    std::vector<int> voters_;  // as Failover counts them
    bool reads_members_ = false;
    bool looking_at_host_ = false;
    std::vector<int> sessions_;
    std::map<int, std::shared_ptr<failover::EtcdVote>> etcd_votes_;  // by host
    std::vector<std::optional<Time>> heard_;  // of each voter: the first answer that this agent knows of, in true time
    std::optional<BootTime> wakes_at_;
    BootTime written_by_{};  // all that was given to the disk so far
    std::deque<std::function<void()>> writes_;
    bool fencing_ = false;
    bool rejoins_standby_ = false;  // the source of the running rejoin may be a standby
    bool at_work_ = false;
    unsigned work_ = 0;  // changes when a piece of work begins and when it ends
    std::function<void(const Error*)> ends_work_;
    RunningHandOver handing_over_;
    std::optional<int> gave_word_to_;
    std::optional<ProxyVote> proxy_vote_;  // the last one that it published
    std::string thoughts_;
};

NodeName node_name(int number);
Policy policy_of(const Setting& setting, int local, const Members& members);
milliseconds idle_limit_of(const Setting& setting);

}  // namespace pgcm::sim
