#include "preflight/checkup.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdlib>
#include <filesystem>

#include "config/etcd.hpp"
#include "etcd/setup.hpp"
#include "monitor/auditor.hpp"
#include "monitor/observer.hpp"
#include "os/process.hpp"
#include "preflight/diagnose.hpp"
#include "preflight/diagnose_routes.hpp"
#include "preflight/next_start.hpp"
#include "server/operations.hpp"

namespace pgcm::preflight {

namespace asio = boost::asio;

namespace {

using postgres::Conninfo;

// "pg_rewind (PostgreSQL) 15.14 (Debian 15.14-0+deb12u1)" is of 15.
std::optional<int> major_of(const std::string& said) {
    constexpr std::string_view mark = "(PostgreSQL) ";
    const auto at = said.find(mark);
    const auto major = at == std::string::npos ? 0 : std::atoi(said.c_str() + at + mark.size());
    return major > 0 ? std::optional(major) : std::nullopt;
}

class CheckupRun {
  public:
    CheckupRun(const config::Config& config, const Clock& clock, postgres::Resolver& resolver)
        : config_(config), clock_(clock), resolver_(resolver) {}

    asio::awaitable<CheckResults> check_local(View view, std::optional<HostAudit>& host) {
        const auto timeout = std::max<milliseconds>(config_.policy.probe_timeout, 5s);
        const monitor::AuditedServer local{*config_.local, config_.reach(*config_.find(*config_.local)), false, {}};
        co_await monitor::audit_one(local, resolver_, timeout, checkup_.servers.emplace_back());

        co_await survey_data_directory();
        if (!host) {
            co_await find_program_versions();
            co_await audit_next_start(config_, checkup_.find(*config_.local), *checkup_.host);
            compare_directories();
            host = checkup_.host;
        }
        checkup_.host = host;

        for (auto& server : servers_to_audit(view)) {
            if (!server.replication || config_.policy.find_copy(server.node) != nullptr) continue;
            auto test = co_await monitor::try_replication(*server.replication, resolver_, timeout);
            checkup_.servers.emplace_back().node = server.node;
            checkup_.servers.back().replication_test = std::move(test);
        }
        auto found = preflight::diagnose(view, checkup_, config_.policy, config_.server);
        diagnose_listeners(config_, checkup_, found);
        co_return found;
    }

    asio::awaitable<CheckResults> check_all(monitor::Observer& observer) {
        if (config_.local) {
            co_await survey_data_directory();
            co_await find_program_versions();
        }
        co_await observer.look(true);
        const auto view = observer.view();
        if (config_.local) {
            const auto mine = replication_to(*config_.find(*config_.local));
            checkup_.replication_user = mine.get("user").value_or("");
        }
        co_await look_up_addresses();
        auto servers = servers_to_audit(view);
        checkup_.servers = co_await monitor::audit(std::move(servers), resolver_, config_.policy.probe_timeout);
        if (checkup_.host) {
            compare_directories();
            co_await audit_next_start(config_, checkup_.find(*config_.local), *checkup_.host);
        }
        auto found = preflight::diagnose(view, checkup_, config_.policy, config_.server);
        diagnose_listeners(config_, checkup_, found);
        diagnose_reported_routes(view, found);
        if (config_.lease.etcd.votes == 0) co_return found;

        const auto& etcd = view.witnesses.back();
        if (etcd.reach == Reach::accepting)
            co_await check_etcd_endpoints(found);
        else
            report_etcd_outage(etcd, found);
        co_return found;
    }

    // Once for all its votes, and not as a PostgreSQL server.
    void report_etcd_outage(const Observation& etcd, CheckResults& found) const {
        const auto votes = config::etcd_voters(config_);
        std::erase_if(found, [&](const CheckResult& result) { return std::ranges::contains(votes, result.node); });
        found.push_back({FindingCode::etcd_endpoint,
                         config_.policy.quorum == Quorum::majority ? Severity::critical : Severity::warning,
                         {},
                         {{"message", "could not use etcd: " + etcd.message}}});
    }

    // A probe asks only one of them.
    asio::awaitable<void> check_etcd_endpoints(CheckResults& found) {
        auto config = config_;
        config.command_timeout = config_.policy.probe_timeout;
        const auto checked = co_await etcd::check_each_endpoint(config);
        if (checked) co_return co_await check_etcd_has_spare_endpoint(config, found);

        const bool is_misconfigured = checked.error().code == ErrorCode::usage;
        found.push_back({FindingCode::etcd_endpoint,
                         is_misconfigured ? Severity::critical : Severity::warning,
                         {},
                         {{"message", checked.error().what}}});
    }

  private:
    // An endpoint elsewhere may be a load balancer, and its loss is a second failure.
    static asio::awaitable<void> check_etcd_has_spare_endpoint(const config::Config& config, CheckResults& found) {
        const auto& listed = config.lease.etcd.endpoints;
        const auto host = config::parse_etcd_endpoint(listed.front()).value().host;
        const auto is_on_it = [&](const config::Node& node) { return node.conninfo.get("host") == host; };
        if (listed.size() > 1 || std::ranges::none_of(config.nodes, is_on_it)) co_return;

        const auto others = co_await etcd::usable_unlisted_members(config);
        if (!others || others->empty()) co_return;
        auto message = fmt::format("lease.etcd has one endpoint, which is lost with the node on {}; etcd also has {}",
                                   host, fmt::join(*others, ", "));
        found.push_back({FindingCode::etcd_endpoint, Severity::warning, {}, {{"message", std::move(message)}}});
    }

    // As the local standby would stream from that node.
    Conninfo replication_to(const config::Node& node) const {
        return server::replication_conninfo(current_, config_.reach(node), config_.server.replication_conninfo,
                                            *config_.local);
    }

    // Those that answer; the others are known to be silent.
    std::vector<monitor::AuditedServer> servers_to_audit(const View& view) const {
        std::vector<monitor::AuditedServer> servers;
        for (const auto& node : config_.nodes) {
            const auto* seen = view.find(node.name);
            if (seen == nullptr || seen->reach != Reach::accepting) continue;
            monitor::AuditedServer server{node.name, config_.reach(node), false, {}};
            if (config_.local && node.name != *config_.local) server.replication = replication_to(node);
            servers.push_back(std::move(server));
        }
        for (const auto& witness : config_.witnesses) {
            const auto* seen = view.find_voter(witness.name);
            if (seen != nullptr && seen->reach == Reach::accepting)
                servers.push_back({witness.name, config_.reach(witness), true, {}});
        }
        return servers;
    }

    // A server that commands start may call its directory by another name, as one in a container does.
    void compare_directories() {
        const auto* server = checkup_.find(*config_.local);
        const auto* told = server == nullptr ? nullptr : server->setting("data_directory");
        const auto& ours = config_.server.data_dir;
        if (told == nullptr || ours.empty() || !config_.server.commands.start.empty()) return;
        std::error_code error;
        if (!std::filesystem::equivalent(*told, ours, error) && !error) checkup_.host->works_in = *told;
    }

    asio::awaitable<void> look_up_addresses() {
        for (const auto& node : config_.policy.nodes)
            for (const auto& address : node.addresses) {
                if (address.host.empty() || address.host.front() == '/' || address.host.front() == '@') continue;
                const auto found = co_await resolver_.resolve(address.host, config_.policy.probe_timeout);
                if (found) checkup_.addresses[node.name].push_back(*found);
            }
    }

    asio::awaitable<void> survey_data_directory() {
        auto& host = checkup_.host.emplace();
        server::DataDirectory data{config_.server, config_.state_dir, clock_, config_.command_timeout};
        const auto survey = co_await data.survey();
        if (survey) {
            current_ = Conninfo::parse(survey->primary_conninfo).value_or(Conninfo{});
            if (survey->major_version != 0) host.data_major = survey->major_version;
            host.free_bytes = survey->free_bytes;
            host.clone_obstacle = survey->clone_obstacle;
        } else {
            host.trouble = survey.error().what;
        }
    }

    asio::awaitable<void> find_program_versions() {
        if (config_.server.bin_dir.empty()) co_return;
        for (const auto* program : {"postgres", "pg_rewind", "pg_basebackup"}) {
            Invocation invocation;
            invocation.argv = {server::tool(config_.server.bin_dir, program), "--version"};
            invocation.timeout = config_.policy.probe_timeout;
            invocation.c_locale = true;
            const auto outcome = co_await pgcm::run(std::move(invocation));
            if (!outcome || !outcome->ok()) continue;  // config/check tells of those that are not there
            if (const auto major = major_of(outcome->output)) checkup_.host->program_majors.emplace(program, *major);
        }
    }

    const config::Config& config_;
    const Clock& clock_;
    postgres::Resolver& resolver_;
    Checkup checkup_;
    Conninfo current_;  // the local primary_conninfo
};

}  // namespace

CheckResults check_up(const config::Config& config, const Clock& clock) {
    asio::io_context io{1};
    monitor::Observer observer(io.get_executor(), config, clock);
    CheckupRun run(config, clock, observer.resolver());
    CheckResults check_results;
    asio::co_spawn(io, run.check_all(observer), [&](const std::exception_ptr& bug, CheckResults found) {
        if (bug) std::rethrow_exception(bug);
        check_results = std::move(found);
    });
    io.run();
    return check_results;
}

asio::awaitable<CheckResults> check_local_node(const config::Config& config, const Clock& clock,
                                               postgres::Resolver& resolver, View view,
                                               std::optional<HostAudit>& host) {
    CheckupRun run(config, clock, resolver);
    co_return co_await run.check_local(std::move(view), host);
}

}  // namespace pgcm::preflight
