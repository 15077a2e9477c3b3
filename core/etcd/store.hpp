#pragma once
// The keys of one cluster in etcd, below /pgcm/CLUSTER/ (PROTOCOL.md, "The lease in etcd"):
//   vote/NAME    the lock of a vote, as JSON; it has an etcd lease
//   members      a membership version; older ones get no vote
//   owner        the system identifier of the cluster that has claimed the name
//   sync         the sync record of two data nodes
//   login/NODE   that node's agent has tested its access
// Only the present revision is ever read, and nothing is watched, so compaction cannot affect pgcm.
#include "etcd/client.hpp"
#include "failover/etcd_vote.hpp"

namespace pgcm::etcd {

using LeaseId = std::int64_t;

// The keys at one revision.
struct Snapshot {
    struct Value {
        std::string text;
        std::int64_t revision = 0;
    };
    std::map<std::string, Value> keys;  // without the prefix
    std::optional<WallTime> date;

    Value at(const std::string& key) const;  // with revision 0 if it does not exist
    failover::EtcdKey vote(const NodeName& voter) const;
    Edition members() const;
};

inline constexpr const char* members_key = "members";
inline constexpr const char* owner_key = "owner";
inline constexpr const char* sync_record_key = "sync";
std::string vote_key(const NodeName& voter);
std::string login_key(const NodeName& node);
std::string key_prefix(std::string_view cluster);
std::string entry_text(const failover::EtcdEntry& entry);

// A change of one key, if that is still at the revision.
struct Update {
    std::string key;
    std::int64_t if_revision = 0;
    std::optional<std::string> value{};  // empty: delete it
    LeaseId lease = 0;                   // 0: the key does not expire
    std::string if_value{};              // if not empty, the condition instead of the revision
};

struct Member {
    std::vector<std::string> client_urls, peer_urls;  // as advertised
    bool operator==(const Member&) const = default;
};

struct Updated {
    bool succeeded = false;
    Snapshot snapshot;  // of the same transaction
};

// One call at a time. Updates and leases go to the member that answered the last read.
class Store {
  public:
    // The resolver and the clock outlive it. `only`: the URL of the one endpoint to use.
    Store(const config::Etcd& settings, std::string_view cluster, postgres::Resolver& resolver, const Clock& clock,
          std::string_view only = {});

    // Linearizable: a member that is cut off from etcd's majority does not answer.
    asio::awaitable<Answer<Snapshot>> read(BootTime deadline);
    asio::awaitable<Answer<Updated>> update(Update update, BootTime deadline);
    // Reads and updates until the key has the value.
    asio::awaitable<Answer<void>> set(std::string key, std::optional<std::string> value, BootTime deadline);

    // Changes no key, but fails as an update would.
    asio::awaitable<Answer<void>> test_update(BootTime deadline);

    // etcd may lengthen `ttl` to its own minimum. It chooses the ID, unless one is given.
    asio::awaitable<Answer<LeaseId>> grant_lease(milliseconds ttl, BootTime deadline, LeaseId id = 0);
    // Proves nothing, because a deposed leader may answer it.
    asio::awaitable<void> keep_alive(LeaseId lease, BootTime deadline);

    // Such as NOSPACE, with which etcd answers reads but refuses writes. Empty: none, or etcd does not tell.
    asio::awaitable<std::string> alarm(BootTime deadline);

    // Those that vote. One that has never started has no client URL.
    asio::awaitable<Answer<std::vector<Member>>> members(BootTime deadline);

    const config::EtcdEndpoint& endpoint() const { return client_.endpoint(); }

  private:
    nlohmann::json range() const;
    Snapshot snapshot_of(const nlohmann::json& range, const Response& response) const;

    const std::string prefix_;
    Client client_;
};

}  // namespace pgcm::etcd
