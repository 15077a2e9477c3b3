#include "commands/witness.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "commands/member_catalog.hpp"
#include "postgres/witness_record.hpp"

namespace pgcm::commands {
namespace {

// A lost witness must not hold up a change for the whole command timeout.
constexpr milliseconds witness_timeout = 5s;

struct WitnessSession {
    WitnessSession(const asio::any_io_executor& executor, const config::Config& config, const config::Witness& witness)
        : record(config.cluster),
          server(executor, resolver, config.reach(witness), "the witness " + witness.name.str(),
                 std::min(config.command_timeout, witness_timeout)) {}

    postgres::WitnessRecord record;
    postgres::Resolver resolver;
    server::ServerConnection server;
};

}  // namespace

asio::awaitable<Result<void>> check_new_witness(const config::Config& config, config::Witness witness,
                                                const View& view) {
    const auto refuse = [&](const std::string& cause, std::string hint) {
        return fail(ErrorCode::refused, fmt::format("cannot add the witness {}: {}", witness.name.str(), cause),
                    std::move(hint));
    };
    const std::string use_another = "use a writable PostgreSQL server on a host outside this cluster";
    if (witness.conninfo.addresses().size() > 1)
        co_return refuse("its connection string has several hosts, and each would vote", "specify one host");

    const auto executor = co_await asio::this_coro::executor;
    WitnessSession session(executor, config, witness);
    const auto facts = co_await server::facts_of(session.server);
    if (!facts)
        co_return refuse(facts.error().what,
                         "prepare its role, database, listen_addresses and pg_hba.conf as in: man pgcm-witness");
    if (facts->system_identifier == cluster_system(view))
        co_return refuse("it is a server of this cluster", use_another);
    if (facts->in_recovery) co_return refuse("it is a standby", use_another);

    // The agents would take the membership version of that cluster for one of their own.
    const auto foreign = co_await read_membership(session.server);
    if (!foreign) co_return fail(foreign.error());
    if (foreign->edition != Edition{})
        co_return refuse("its role stores the membership of another pgcm cluster", "use another role: user=NAME");

    for (const auto& other : config.witnesses) {
        WitnessSession existing(executor, config, other);
        const auto known = co_await server::facts_of(existing.server);
        if (known && known->started == facts->started)
            co_return refuse("it already votes as " + other.name.str(), use_another);
    }

    std::string sql = fmt::format("SELECT FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND classid = '{}'",
                                  static_cast<std::uint32_t>(postgres::lock_keys(config.cluster).lease_class));
    const auto votes = co_await session.server.get("read the locks on", std::move(sql));
    if (!votes) co_return fail(votes.error());
    if (!votes->rows.empty()) co_return refuse("it already votes in a cluster with the same name", use_another);
    co_return Result<void>{};
}

asio::awaitable<Result<void>> reset_witness_record(const config::Config& config, config::Witness witness) {
    const auto executor = co_await asio::this_coro::executor;
    WitnessSession session(executor, config, witness);
    std::string sql = session.record.drop() + session.record.create();
    co_return co_await session.server.order("create the cluster's record on", std::move(sql));
}

asio::awaitable<Result<void>> drop_witness_record(const config::Config& config, config::Witness witness) {
    const auto executor = co_await asio::this_coro::executor;
    WitnessSession session(executor, config, witness);
    co_return co_await session.server.order("drop the cluster's record on", session.record.drop());
}

asio::awaitable<Result<std::vector<NodeName>>> read_witness_logins(const config::Config& config,
                                                                   config::Witness witness) {
    const auto executor = co_await asio::this_coro::executor;
    WitnessSession session(executor, config, witness);
    const auto content = co_await session.server.get("read the agents' logins on", session.record.read_logins());
    if (!content) co_return fail(content.error());

    const auto lines = postgres::split(content->single().value_or(""), '\n');
    std::vector<NodeName> nodes;
    for (const auto& node : config.nodes)
        if (std::ranges::contains(lines, application_name(node.name))) nodes.push_back(node.name);
    co_return nodes;
}

asio::awaitable<Result<void>> record_on_witness(const config::Config& config, config::Witness witness,
                                                Edition edition) {
    const auto executor = co_await asio::this_coro::executor;
    WitnessSession session(executor, config, witness);
    auto locked = co_await session.server.order("lock the cluster's record on", session.record.lock());
    if (!locked) co_return locked;

    std::string sql = session.record.read_version();
    const auto recorded = co_await session.server.get("read the membership version on", std::move(sql));
    if (!recorded) co_return fail(recorded.error());
    if (parse_edition(recorded->single().value_or("")) > edition)
        co_return fail(session.server.called() + " has a newer membership version");

    sql = "SET synchronous_commit = local;" + session.record.write_version(edition);
    co_return co_await session.server.order("record the membership version on", std::move(sql));
}

}  // namespace pgcm::commands
