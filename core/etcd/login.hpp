#pragma once
// The token of one user of one etcd, shared by all clients of this process. A login costs etcd a bcrypt hash. After a
// restart of etcd, one for each client and attempt of a whole fleet would keep all of them from ever getting a token.
#include <memory>
#include <mutex>

#include "etcd/connection.hpp"

namespace pgcm::etcd {

class SharedLogin {
  public:
    // It outlives its clients, so a reload of the agent needs no login.
    static SharedLogin& of(const config::Etcd& settings);

    std::string token() const;
    // The failure of the last login, if etcd has denied it a moment ago.
    std::optional<Failure> denial(BootTime now) const;

    // No member has answered a read that began with `token` in time. A restored etcd does not reject an older token,
    // but waits for the Raft index in it.
    void doubt(const std::string& token, BootTime now);

    // Whether `member` may send or continue a login: no other connection has begun one lately.
    bool begin(const Connection& member, BootTime now);
    // The client of `member` waits for the answer to its login until then, and again whenever it calls that member.
    void wait_until(const Connection& member, BootTime deadline);
    // These end the login of `member`. An empty token: etcd's authentication is off.
    void succeed(const Connection& member, std::string token);
    void deny(const Connection& member, Failure failure, BootTime now);
    void abandon(const Connection& member);

  private:
    static constexpr milliseconds least_patience = 2s, most_patience = 16s, least_absence = 500ms;

    mutable std::mutex mutex_;
    std::string token_;
    const Connection* in_progress_ = nullptr;
    BootTime begun_at_;
    // After this time the member may be frozen, and another one is tried too. It may also be busy with logins, so the
    // time doubles with each one that is overtaken.
    milliseconds patience_ = least_patience;
    // Only the client that began a login reads its answer. If it makes no further call for this time, another one logs
    // in, or the primary's lease could end meanwhile. The time doubles likewise.
    milliseconds allowed_absence_ = least_absence;
    std::optional<BootTime> awaited_until_;
    std::optional<Failure> denial_;
    BootTime denied_at_;
    std::optional<BootTime> doubted_at_;
};

}  // namespace pgcm::etcd
