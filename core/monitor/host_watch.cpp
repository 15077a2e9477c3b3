#include "monitor/host_watch.hpp"

#include <fmt/format.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <filesystem>
#include <sstream>

#include "failover/decide.hpp"
#include "failover/stuck_server.hpp"
#include "os/host.hpp"
#include "os/process.hpp"
#include "output/units.hpp"
#include "postgres/session.hpp"

namespace pgcm::monitor {
namespace {

using asio::ip::tcp;

struct NetworkSeen {
    Network network = Network::unknown;
    std::string message;  // what was asked and what it said
};

// Shared by the questions that are under way; the last one that holds it frees it.
struct Round {
    explicit Round(const asio::any_io_executor& executor) : over(executor) {}
    asio::steady_timer over;
    std::size_t open = 0;
    std::string answered;
};

bool is_answer(const boost::system::error_code& error) {
    return !error || error == asio::error::connection_refused;
}

asio::awaitable<bool> answers_at(std::string address, std::uint16_t port, milliseconds timeout) {
    boost::system::error_code error;
    const auto parsed = asio::ip::make_address(address, error);
    if (error) co_return false;

    const auto executor = co_await asio::this_coro::executor;
    auto socket = std::make_shared<tcp::socket>(executor);
    asio::steady_timer deadline(executor, timeout);
    deadline.async_wait([socket](const boost::system::error_code& cancelled) {
        boost::system::error_code ignored;
        if (!cancelled) socket->close(ignored);
    });
    co_await socket->async_connect({parsed, port}, asio::redirect_error(asio::use_awaitable, error));
    co_return is_answer(error);
}

asio::awaitable<void> ask_arbiter(std::string arbiter, postgres::Resolver& resolver, milliseconds timeout,
                                  std::shared_ptr<Round> round) {
    const auto colon = arbiter.rfind(':');
    const auto addresses = co_await resolver.resolve_all(arbiter.substr(0, colon), timeout);
    if (!addresses) co_return;

    const auto port = static_cast<std::uint16_t>(std::stoul(arbiter.substr(colon + 1)));
    for (const auto& address : *addresses) {
        const bool answers = co_await answers_at(address, port, timeout / std::ssize(*addresses));
        if (!answers) continue;
        round->answered = arbiter;
        break;
    }
}

NetworkSeen network_of(const std::string& interface) {
    const auto state = interface_state(interface);
    if (!state) return {Network::down, "there is no network interface " + interface};
    // The loopback and some virtual interfaces never say more than "unknown" while they work.
    const bool up = *state == "up" || *state == "unknown";
    return {up ? Network::up : Network::down, interface + " is " + *state};
}

// Up as soon as one "host:port" accepts or refuses a connection (either way it answered); down when all are silent.
asio::awaitable<NetworkSeen> ask_arbiters(std::vector<std::string> arbiters, postgres::Resolver& resolver,
                                          milliseconds timeout) {
    const auto executor = co_await asio::this_coro::executor;
    const auto round = std::make_shared<Round>(executor);
    round->over.expires_after(timeout);
    round->open = arbiters.size();
    for (const auto& arbiter : arbiters)
        asio::co_spawn(executor, ask_arbiter(arbiter, resolver, timeout, round), [round](const std::exception_ptr&) {
            if (--round->open == 0 || !round->answered.empty()) round->over.cancel();
        });
    boost::system::error_code ignored;
    if (round->open > 0) co_await round->over.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    if (!round->answered.empty()) co_return NetworkSeen{Network::up, round->answered + " answers"};
    co_return NetworkSeen{Network::down, "none of the arbiters answers"};
}

asio::awaitable<NetworkSeen> ask_command(const Command& command, milliseconds timeout) {
    auto invocation = from(command, {});
    invocation.timeout = timeout;
    const auto outcome = co_await pgcm::run(std::move(invocation));
    if (!outcome) co_return NetworkSeen{Network::unknown, outcome.error().what};
    if (outcome->timed_out) co_return NetworkSeen{Network::unknown, "the network command did not end in time"};
    const bool up = command.expect.empty() ? outcome->ok() : outcome->output.find(command.expect) != std::string::npos;
    co_return NetworkSeen{up ? Network::up : Network::down, "the network command says: " + outcome->last_words()};
}

constexpr std::string_view cannot_connect_now = "57P03";
// A login costs the server more than ten looks do.
constexpr milliseconds login_period = 15s;
// A server is restarted for logins that fail with a system error, so one of them is not enough.
constexpr int failures_to_be_sure = 3;
constexpr milliseconds login_retry = 500ms;
// A server that is merely busy answers sooner.
constexpr milliseconds login_patience = 5s;
// Longer, so that an attempt is answered in the moment in which the postmaster goes on, and few wait for it.
constexpr milliseconds login_timeout = 20s;

}  // namespace

asio::awaitable<std::optional<server::DiskUse>> ask_disk(const config::Config& config) {
    const auto& data_dir = config.server.data_dir;
    if (!config.local || data_dir.empty()) co_return std::nullopt;
    Invocation invocation;
    invocation.argv = {"pgcm"};
    invocation.function = [folders = std::vector{data_dir, data_dir + "/pg_wal"}] {
        std::string text;
        std::error_code error;
        for (const auto& folder : folders)
            if (const auto space = std::filesystem::space(folder, error); !error)
                text += fmt::format("{} {}\n", space.capacity, space.available);
        return text;
    };
    invocation.timeout = config.policy.probe_timeout;
    invocation.run_as = config.server.run_as;
    invocation.grace = 0ms;
    const auto outcome = co_await pgcm::run(std::move(invocation));
    if (!outcome) co_return std::nullopt;
    std::istringstream lines{outcome->output};
    std::optional<server::DiskUse> fuller;
    for (server::DiskUse disk; lines >> disk.size_bytes >> disk.free_bytes;)
        if (!fuller || disk.free_bytes < fuller->free_bytes) fuller = disk;
    co_return fuller;
}

std::optional<Alert> alert_of(const server::DiskUse& disk, const std::optional<NodeName>& node) {
    constexpr std::uint64_t little = 1ull << 30, wal_segment = 16ull << 20;
    if (disk.free_bytes >= std::min(little, disk.size_bytes / 20)) return std::nullopt;
    return Alert{AlertCode::disk_full,
                 disk.free_bytes < wal_segment ? Severity::critical : Severity::warning,
                 node,
                 {{"free_bytes", static_cast<std::int64_t>(disk.free_bytes)},
                  {"size_bytes", static_cast<std::int64_t>(disk.size_bytes)}}};
}

HostWatch::HostWatch(const config::Config& config, const Clock& clock, postgres::Resolver& resolver, Inspect inspect,
                     Gone gone, TryDisk try_disk)
    : config_(config),
      clock_(clock),
      resolver_(resolver),
      inspect_(std::move(inspect)),
      gone_(std::move(gone)),
      try_disk_(std::move(try_disk)) {}

asio::awaitable<void> HostWatch::look_at_network() {
    const auto& settings = config_.network;
    // Whatever is configured must say up; nothing configured is no reason for doubt.
    NetworkSeen seen{Network::up, {}};
    if (!settings.interface.empty()) seen = network_of(settings.interface);
    if (seen.network == Network::up && !settings.command.empty())
        seen = co_await ask_command(settings.command, config_.command_timeout);
    if (seen.network == Network::up && !settings.arbiters.empty())
        seen = co_await ask_arbiters(settings.arbiters, resolver_, config_.policy.probe_timeout);
    latest_.network = seen.network;
    latest_.network_message = std::move(seen.message);
    if (seen.network == Network::down) cut_off_until_ = BootTime::max();
    if (seen.network != Network::up || !cut_off_until_) co_return;
    // What was seen of the other nodes is from before: a standby would promote itself beside the primary that it is
    // about to see again.
    const auto now = clock_.now();
    if (*cut_off_until_ == BootTime::max())
        cut_off_until_ = now + config_.policy.scan_period + config_.policy.probe_timeout;
    if (now >= *cut_off_until_) co_return cut_off_until_.reset();
    latest_.network = Network::down;
    latest_.network_message = "it came back a moment ago, and the other nodes are probed first";
}

asio::awaitable<void> HostWatch::look(bool at_directory) {
    co_await look_at_network();
    if (!at_directory) co_return co_await look_at_disk();
    const auto began = clock_.now();
    auto seen = co_await inspect_();
    seen.looked_at = began;
    seen.disk_error = std::move(latest_.disk_error);
    seen.network = latest_.network;
    seen.network_message = std::move(latest_.network_message);
    latest_ = std::move(seen);
    // Where /proc hides other users' processes, it would show none of a living server either.
    in_sight_ = gone_ && latest_.postmaster_pid && !gone_(*latest_.postmaster_pid);
    if (!latest_.disk_stalled) co_await look_at_disk();
}

// More often while something is wrong.
asio::awaitable<void> HostWatch::look_at_disk() {
    constexpr milliseconds period = 30s, soon = 5s;
    if (!try_disk_ || clock_.now() < disk_due_) co_return;
    const auto tried = co_await try_disk_();
    latest_.disk_stalled = !tried && tried.error().code == ErrorCode::timeout;
    latest_.disk_error = tried ? tried->error : "";
    disk_ = tried ? std::optional(*tried) : std::nullopt;
    disk_due_ = clock_.now() + (latest_.disk_stalled || !latest_.disk_error.empty() ? soon : period);
}

void HostWatch::watch_logins(Observation& local, asio::any_io_executor executor) {
    if (local.reach != Reach::accepting) {
        login_unanswered_since_.reset();  // what was asked of a server that is gone says nothing of the next one
        failed_logins_ = 0;
        // A smart shutdown that began before this agent had a session never ends, because the other agents have theirs.
        // Only the message tells it from a start. A primary may be in its shutdown checkpoint, and is left alone.
        const bool shuts_down =
            local.sqlstate == cannot_connect_now && local.message.find("is shutting down") != std::string::npos;
        if (shuts_down && latest_.directory_role == DataDirectoryRole::standby)
            local.sqlstate = failover::waits_for_clients;
        return;
    }
    if (!logs_in_ && clock_.now() >= login_due_) {
        logs_in_ = true;
        asio::co_spawn(executor, try_login(), [this](const std::exception_ptr& bug) {
            logs_in_ = false;
            if (bug) std::rethrow_exception(bug);
        });
    }
    if (failed_logins_ >= failures_to_be_sure) {
        local.sqlstate = login_failure_.sqlstate;
        local.message = login_failure_.message;
        return;
    }
    if (!login_unanswered_since_ || clock_.now() - *login_unanswered_since_ < login_patience) return;
    if (shuts_down_) {
        local.reach = Reach::rejecting;
        local.sqlstate = failover::waits_for_clients;
        local.message = "a smart shutdown is waiting for clients to disconnect";
        return;
    }
    local.sqlstate = failover::login_unanswered;
    local.message = "no answer to a new login for " + output::duration(clock_.now() - *login_unanswered_since_) +
                    ", while sessions that are open go on";
}

asio::awaitable<void> HostWatch::try_login() {
    constexpr std::string_view may_not_replicate = "42501";
    postgres::Session session(co_await asio::this_coro::executor, resolver_);
    auto conninfo = config_.reach(*config_.find(*config_.local));
    conninfo.set("application_name", "pgcm login");
    if (may_replicate_) conninfo.set("replication", "database");
    if (!login_unanswered_since_) login_unanswered_since_ = clock_.now();
    const auto opened = co_await session.connect(std::move(conninfo), login_timeout);
    // Any word will do, also that there is no connection left; but not that nobody is let in while the server stops.
    const auto sqlstate = opened ? "00000" : opened.error().sqlstate;
    shuts_down_ = sqlstate == cannot_connect_now;
    if (!sqlstate.empty() && !shuts_down_) login_unanswered_since_.reset();
    if (sqlstate == may_not_replicate) may_replicate_ = false;

    failed_logins_ = failover::is_system_error(sqlstate) ? failed_logins_ + 1 : 0;
    if (!opened) login_failure_ = opened.error();
    const bool is_unconfirmed = failed_logins_ > 0 && failed_logins_ < failures_to_be_sure;
    login_due_ = clock_.now() + (is_unconfirmed ? login_retry : login_period);
}

asio::awaitable<bool> HostWatch::see_death(std::optional<Timeline> timeline) {
    constexpr milliseconds patience = 100ms,
                           pause = 3ms;  // backends end by themselves once their postmaster is gone
    if (!in_sight_ || !latest_.postmaster_pid) co_return false;
    asio::steady_timer timer{co_await asio::this_coro::executor};
    for (auto looks = patience / pause; looks > 0; --looks) {
        const auto began = clock_.now();
        if (gone_(*latest_.postmaster_pid)) {
            // The choice between a restart and a failover needs the current pg_control.
            if (config_.policy.on_crash == OnCrash::automatic) co_return false;
            in_sight_ = false;
            latest_.looked_at = began;
            latest_.process = Process::stopped;
            latest_.postmaster_pid.reset();
            latest_.directory_role = DataDirectoryRole::primary;
            latest_.timeline = std::max(latest_.timeline, timeline);
            latest_.rewinding = latest_.disk_stalled = false;
            latest_.message.clear();
            co_return true;
        }
        timer.expires_after(pause);
        boost::system::error_code ignored;
        co_await timer.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    co_return false;
}

}  // namespace pgcm::monitor
