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

#include "os/host.hpp"
#include "os/process.hpp"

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
    const bool up = command.expect.empty() ? outcome->ok() : outcome->output.contains(command.expect);
    co_return NetworkSeen{up ? Network::up : Network::down, "the network command says: " + outcome->last_words()};
}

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

// A server commits for a while on a disk that takes no new file, and until this test `status` calls it healthy.
// More often while something is wrong.
asio::awaitable<void> HostWatch::look_at_disk() {
    constexpr milliseconds period = 10s, soon = 5s;
    const bool is_wrong = is_suspected_ || latest_.disk_stalled || !latest_.disk_error.empty();
    if (!try_disk_ || (disk_tried_at_ && clock_.now() < *disk_tried_at_ + (is_wrong ? soon : period))) co_return;
    disk_tried_at_ = clock_.now();  // two tests at once would remove each other's file
    const auto tried = co_await try_disk_();
    latest_.disk_stalled = !tried && tried.error().code == ErrorCode::timeout;
    latest_.disk_error = tried ? tried->error : "";
    disk_ = tried ? std::optional(*tried) : std::nullopt;
    disk_tried_at_ = clock_.now();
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
