#include "agent/record_store.hpp"

#include "etcd/store.hpp"
#include "postgres/witness_sync_record.hpp"

namespace pgcm::agent {
namespace {

namespace asio = boost::asio;

// Nothing else can happen while a write is awaited, and unlike a vote it needs the third voter's disk.
milliseconds timeout_of(const failover::RecordRequest& request, const Policy& policy) {
    constexpr int probes_per_write = 3;
    return request.replacement.empty() ? policy.probe_timeout : probes_per_write * policy.probe_timeout;
}

class WitnessRecordStore final : public RecordStore {
  public:
    WitnessRecordStore(const asio::any_io_executor& executor, const config::Config& config,
                       postgres::Resolver& resolver, const config::Witness& witness)
        : config_(config), witness_(witness), session_(executor, resolver) {}

    asio::awaitable<Result<std::string>> exchange(failover::RecordRequest request) override {
        if (!session_.connected()) {
            auto conninfo = config_.reach(witness_);
            const auto opened =
                co_await session_.connect(std::move(conninfo), config_.policy.probe_timeout, postgres::Delay::waits);
            if (!opened) co_return unusable(opened.error());
        }

        auto sql = request.replacement.empty()
                       ? postgres::read_sync_record(config_.cluster)
                       : postgres::replace_sync_record(config_.cluster, request.expected, request.replacement);
        const auto tables = co_await session_.query(std::move(sql), timeout_of(request, config_.policy));
        if (tables) co_return tables->empty() ? "" : tables->back().single().value_or("");

        session_.close();  // it may be in a failed transaction
        co_return unusable(tables.error());
    }

  private:
    std::unexpected<Error> unusable(const postgres::Failure& failure) const {
        return fail(postgres::to_error(failure, "could not use the sync record on the witness " + witness_.name.str()));
    }

    const config::Config& config_;
    const config::Witness& witness_;
    postgres::Session session_;
};

class EtcdRecordStore final : public RecordStore {
  public:
    EtcdRecordStore(const config::Config& config, postgres::Resolver& resolver, const Clock& clock)
        : config_(config), clock_(clock), store_(config.lease.etcd, config.cluster, resolver, clock) {}

    asio::awaitable<Result<std::string>> exchange(failover::RecordRequest request) override {
        const auto deadline = clock_.now() + timeout_of(request, config_.policy);
        if (request.replacement == request.expected) {
            const auto snapshot = co_await store_.read(deadline);
            if (!snapshot) co_return unusable(snapshot.error());
            // A real write would add a revision, and nobody may compact this etcd.
            if (!request.replacement.empty())
                if (const auto tested = co_await store_.test_update(deadline); !tested)
                    co_return unusable(tested.error());
            co_return snapshot->at(etcd::sync_record_key).text;
        }

        // By its value, because an etcd that has lost its data repeats its revisions.
        etcd::Update update{.key = etcd::sync_record_key, .value = request.replacement, .if_value = request.expected};
        const auto updated = co_await store_.update(std::move(update), deadline);
        if (!updated) co_return unusable(updated.error());
        co_return updated->snapshot.at(etcd::sync_record_key).text;
    }

  private:
    static std::unexpected<Error> unusable(const etcd::Failure& failure) {
        return fail("could not use the sync record in etcd: " + failure.message);
    }

    const config::Config& config_;
    const Clock& clock_;
    etcd::Store store_;
};

}  // namespace

std::unique_ptr<RecordStore> RecordStore::open(const asio::any_io_executor& executor, const config::Config& config,
                                               postgres::Resolver& resolver, const Clock& clock,
                                               const NodeName& keeper) {
    const auto witness = std::ranges::find(config.witnesses, keeper, &config::Witness::name);
    if (witness == config.witnesses.end()) return std::make_unique<EtcdRecordStore>(config, resolver, clock);
    return std::make_unique<WitnessRecordStore>(executor, config, resolver, *witness);
}

}  // namespace pgcm::agent
