// `pgcm serve` for a directory. Each cluster has a loop of its own, so that none waits for another.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "commands/fleet.hpp"
#include "config/shared_serve.hpp"
#include "failover/alerts.hpp"
#include "http/fleet.hpp"
#include "http/server.hpp"
#include "monitor/observer.hpp"
#include "node/log.hpp"
#include "os/clock.hpp"
#include "os/service_manager.hpp"
#include "os/signals.hpp"

namespace pgcm::commands {
namespace {

namespace asio = boost::asio;

// What one reading of the directory found. Its loops end when the next reading has replaced it.
using Reading = std::shared_ptr<const FleetEntries>;

class FleetServer {
  public:
    explicit FleetServer(const FleetServeRequest& request)
        : request_(request), log_(config::LogFormat::text, request.verbosity, clock_) {}

    Result<void> run(FleetEntries entries) {
        http_.show_fleet(board_);
        if (auto started = take(std::move(entries)); !started) return started;
        tell_ready();

        spawn(keep_alive());
        spawn(await_signals());
        io_.run();
        tell_stopping();
        signals_.let_end();
        http_.stop();
        log_.say(node::Level::info, "stop", "pgcm ends");
        return {};
    }

  private:
    void spawn(asio::awaitable<void> task) {
        asio::co_spawn(io_, std::move(task), [](const std::exception_ptr& bug) {
            if (bug) std::rethrow_exception(bug);
        });
    }

    // Error: nothing has changed.
    Result<void> take(FleetEntries entries) {
        const auto serve = config::shared_serve(entries, request_.http_config);
        if (!serve) return fail(serve.error());
        const auto& listen = request_.listen.empty() ? serve->listen : request_.listen;
        if (listen.empty() && passed_.empty())
            return fail(ErrorCode::usage, "no address to listen on: serve.listen of each cluster belongs to its agents",
                        "specify one, for example --listen 127.0.0.1:9888");

        // A new cluster is shown only once the token and certificates that it requires are in effect.
        const http::SecurityFiles files{serve->cert, serve->key, serve->client_ca, serve->token};
        if (!reading_) board_.replace(fleet_rows(entries), clock_.now());
        if (auto done = reading_ ? http_.reload(listen, files) : http_.start(listen, files, passed_); !done)
            return done;
        board_.replace(fleet_rows(entries), clock_.now());

        log_.say(node::Level::info, "configuration", "read " + request_.directory, {{"clusters", std::ssize(entries)}});
        for (const auto& entry : entries)
            if (!entry.config) log_.say(node::Level::error, "configuration", entry.config.error().what);
        for (const auto& address : http_.addresses()) log_.say(node::Level::info, "serve", "listening on " + address);

        reading_ = std::make_shared<const FleetEntries>(std::move(entries));
        spawn(start_for_each(*reading_, [this, reading = reading_](std::size_t i) { return watch(reading, i); }));
        return {};
    }

    asio::awaitable<void> keep_alive() {
        for (asio::steady_timer pause(io_);;) {
            board_.beat(clock_.now());
            tell_alive();
            pause.expires_after(1s);
            co_await pause.async_wait(asio::use_awaitable);
        }
    }

    asio::awaitable<void> await_signals() {
        SocketWatch watch(io_.get_executor());
        if (!watch.watch(signals_.socket())) throw std::bad_alloc{};
        while (!co_await watch.ready(asio::socket_base::wait_read))
            while (const auto signal = signals_.take()) {
                if (*signal != reload_signal) co_return io_.stop();
                reload();
            }
    }

    void reload() {
        auto entries = load_fleet(request_.directory);
        const auto done = entries ? take(std::move(*entries)) : fail(entries.error());
        if (!done)
            log_.say(node::Level::error, "configuration", "kept the old configuration: " + done.error().what,
                     {{"hint", done.error().hint}});
    }

    asio::awaitable<void> watch(Reading reading, std::size_t index) {
        const auto& entry = reading->at(index);
        std::optional config{*entry.config};
        config->policy.probe_timeout = request_.timeout.value_or(config->policy.probe_timeout);
        while (config) {
            auto next = co_await watch_membership(reading, entry.name, *config);
            config = std::move(next);
        }
    }

    // Returns the configuration with a newer membership, or nothing when the reading is replaced.
    asio::awaitable<std::optional<config::Config>> watch_membership(const Reading& reading, const std::string& name,
                                                                    const config::Config& config) {
        const auto& policy = config.policy;
        // The next probe may take a deadline each to connect and to query, and is repeated for up to a second.
        const auto valid_for = 2 * (policy.scan_period + policy.probe_timeout) + 1s;
        monitor::Observer observer(io_.get_executor(), config, clock_);
        asio::steady_timer pause(io_);
        while (reading == reading_) {
            pause.expires_after(policy.scan_period);
            co_await observer.look(false);
            const auto view = observer.view();
            auto newer = co_await load_newer_membership(config, view, observer.prober());
            if (reading != reading_) break;
            if (newer) co_return newer;

            auto alerts = failover::assess(view, policy);
            const auto verdict = failover::verdict(view, alerts);
            board_.publish(name, {view, std::move(alerts), verdict}, clock_.now() + valid_for);
            co_await pause.async_wait(asio::use_awaitable);
        }
        co_return std::nullopt;
    }

    const FleetServeRequest& request_;
    SystemClock clock_;
    node::Log log_;
    Signals signals_;
    const std::vector<NativeSocket> passed_ = passed_sockets();
    http::FleetBoard board_;
    http::Publisher publisher_;  // stays empty
    http::HttpServer http_{publisher_, clock_};
    Reading reading_;
    asio::io_context io_{1};
};

}  // namespace

Result<void> serve_fleet(FleetEntries entries, const FleetServeRequest& request) {
    return FleetServer{request}.run(std::move(entries));
}

}  // namespace pgcm::commands
