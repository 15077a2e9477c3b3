// The agent's part in `pgcm witness add` and `pgcm config set lease.etcd`: it proves that it can log in before the
// witness gets a vote.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>

#include "agent/agent.hpp"
#include "config/stored_conninfo.hpp"
#include "etcd/setup.hpp"
#include "postgres/witness_record.hpp"

namespace pgcm::agent {
namespace {

// It ends when the command stops waiting for it, so that it delays no reload.
asio::awaitable<void> test_etcd_login(config::Config config, node::Log& log) {
    using namespace asio::experimental::awaitable_operators;
    const auto limit = 2 * (config.policy.scan_period + config.policy.probe_timeout);
    config.command_timeout = limit * 3 / 4;
    asio::steady_timer deadline(co_await asio::this_coro::executor, limit);
    const auto first = co_await (etcd::record_login(config) || deadline.async_wait(asio::use_awaitable));

    const auto recorded = first.index() == 0 ? std::get<0>(first) : fail("could not use etcd: it answers too slowly");
    if (!recorded) log.say(node::Level::error, "members", recorded.error().what, {{"hint", recorded.error().hint}});
}

}  // namespace

void Agent::check_for_proposed_witness() {
    around_.disk.submit([this, directory = config_.state_dir, cluster = config_.cluster, post = poster_.post()] {
        const auto members = config::kept_members(directory, cluster);
        if (!members) return;

        if (const auto endpoints = members->proposed_etcd; !endpoints.empty())
            post([this, endpoints] {
                auto proposal = config_;
                proposal.lease.etcd.endpoints = endpoints;
                if (!stopping_) asio::co_spawn(io_, test_etcd_login(std::move(proposal), around_.log), asio::detached);
            });

        const auto witness = members->proposed_witness;
        if (!witness) return;
        post([this, witness] {
            if (!stopping_)
                asio::co_spawn(io_, test_witness_login(config::restricted_witness(*witness, config_)), asio::detached);
        });
    });
}

asio::awaitable<void> Agent::test_witness_login(config::Witness witness) {
    const auto report = [&](const postgres::Failure& failure) {
        const auto error = postgres::to_error(failure, "could not use the proposed witness " + witness.name.str());
        around_.log.say(node::Level::error, "members", error.what);
    };
    const auto timeout = config_.policy.probe_timeout;
    auto conninfo = config_.reach(witness);
    auto sql = postgres::WitnessRecord{config_.cluster}.append_login(*config_.local);

    postgres::Session session(io_.get_executor(), observer_.resolver());
    const auto opened = co_await session.connect(std::move(conninfo), timeout);
    if (!opened) co_return report(opened.error());
    const auto written = co_await session.query(std::move(sql), timeout);
    if (!written) report(written.error());
}

}  // namespace pgcm::agent
