#pragma once
// The sync record on the third voter, through a connection of its own.
#include "config/config.hpp"
#include "failover/failover.hpp"
#include "postgres/session.hpp"

namespace pgcm::agent {

class RecordStore {
  public:
    // The configuration has Policy::sync_adaptive. All references outlive the store.
    static std::unique_ptr<RecordStore> open(const boost::asio::any_io_executor& executor, const config::Config& config,
                                             postgres::Resolver& resolver, const Clock& clock, const NodeName& keeper);
    virtual ~RecordStore() = default;

    // Returns the record afterwards, or "" if there is none. After an error the replacement may still happen.
    virtual boost::asio::awaitable<Result<std::string>> exchange(failover::RecordRequest request) = 0;
};

}  // namespace pgcm::agent
