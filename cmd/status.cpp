// status, and its live screen at a terminal.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "commands/health_wait.hpp"
#include "commands/monitoring_host.hpp"
#include "exit.hpp"
#include "failover/alerts.hpp"
#include "failover/manual_checks.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "fleet.hpp"
#include "monitor/host_watch.hpp"
#include "monitor/observer.hpp"
#include "node/journal_writer.hpp"
#include "node/state_store.hpp"
#include "os/clock.hpp"
#include "os/terminal.hpp"
#include "output/guarantee.hpp"
#include "output/human.hpp"
#include "output/json.hpp"
#include "output/read_journal.hpp"
#include "saved.hpp"
#include "server/data_directory/data_directory_child.hpp"

namespace pgcm::cmd {
namespace {

// Unlike the agent, a command knows the local node's vote only from its status message.
void show_proxy_votes(View& view, const Policy& policy) {
    const auto own = view.local ? failover::word_of(*view.local, view, policy) : std::nullopt;
    failover::show_proxy_votes(view, policy, own.value_or(Word{}).proxy_vote);
}

namespace asio = boost::asio;

class Show {
  public:
    Show(const config::Config& config, bool inventory, const Options& options, asio::io_context& io)
        : config_(config),
          inventory_(inventory),
          options_(options),
          io_(io),
          terminal_(io, {[this](char key) { return take_key(key); }, [this] { draw(); }, [&io] { io.stop(); }}) {}

    void begin() {
        asio::co_spawn(io_, look(), [](const std::exception_ptr& bug) {
            if (bug) std::rethrow_exception(bug);
        });
    }

    const output::Screen& screen() const { return screen_; }
    bool looked() const { return looked_; }
    const std::optional<Error>& trouble() const { return trouble_; }

  private:
    asio::awaitable<void> look() {
        monitor::Observer observer(io_.get_executor(), config_, options_.clock);
        asio::steady_timer pause(io_);
        for (;;) {
            co_await observer.prober().look_once(inventory_);
            screen_.view = observer.view();
            show_proxy_votes(screen_.view, config_.policy);
            screen_.alerts = failover::assess(screen_.view, config_.policy);
            screen_.verdict = failover::verdict(screen_.view, screen_.alerts);
            looked_ = true;
            read_journal();
            draw();
            pause.expires_after(config_.policy.scan_period);
            co_await pause.async_wait(asio::use_awaitable);
        }
    }

    // The end of it, where it has grown.
    void read_journal() {
        constexpr std::uintmax_t enough = 512 << 10;
        if (!config_.local) {
            screen_.without_agent = "this host has no node of the cluster";
            return;
        }
        const auto path = node::journal_path(config_.state_dir);
        std::error_code error;
        const auto size = std::filesystem::file_size(path, error);
        std::ifstream file(path, std::ios::binary);
        if (error || !file) {
            screen_.without_agent = "could not read the journal of the local agent: " + path;
            return;
        }
        screen_.without_agent.clear();
        if (size == read_size_) return;
        read_size_ = size;
        output::HistoryReader reader;
        std::string line;
        if (size > enough) {
            file.seekg(static_cast<std::streamoff>(size - enough));
            std::getline(file, line);  // the rest of one
        }
        while (std::getline(file, line))
            if (!file.eof()) reader.take(line);
        screen_.history = reader.history();
    }

    void draw() {
        if (!looked_) return;
        const auto drawn =
            LiveScreen::draw(output::screen_text(screen_, config_.policy, options_.style(), LiveScreen::rows()));
        if (drawn) return;
        trouble_ = drawn.error();
        io_.stop();
    }

    // False for the one that ends it.
    bool take_key(char key) {
        const auto sort = [this](output::SortBy by) {
            screen_.reversed = screen_.sort == by && !screen_.reversed;
            screen_.sort = by;
        };
        switch (key) {
            case 'q':
            case 'Q': return false;
            case 'f': sort(output::SortBy::file); break;
            case 'n': sort(output::SortBy::name); break;
            case 'r': sort(output::SortBy::role); break;
            case 'l': sort(output::SortBy::lag); break;
            default: break;
        }
        return true;
    }

    const config::Config& config_;
    bool inventory_;
    const Options& options_;
    asio::io_context& io_;
    output::Screen screen_;
    std::uintmax_t read_size_ = 0;
    bool looked_ = false;
    std::optional<Error> trouble_;
    LiveScreen terminal_;
};

// Shows the cluster until q, ^C or SIGTERM, on the terminal's other screen, and leaves the last table on its own. The
// exit code is the last verdict's.
Result<int> show_screen(const config::Config& config, bool inventory, const Options& options) {
    asio::io_context io{1};
    std::string last;
    int code = done;
    {
        Show show(config, inventory, options, io);
        show.begin();
        io.run();
        const auto& seen = show.screen();
        if (show.trouble()) return fail(*show.trouble());
        if (!show.looked()) return code;
        last = output::status_table(seen.view, seen.alerts, seen.verdict, config.policy, options.style());
        code = exit_of(seen.verdict);
    }
    return print(last, code);
}

struct StatusFlags {
    std::optional<std::string> saved;
    bool watch = false;
    bool plugin = false;
    bool inventory = false;
    bool waits = false;
};

// The exit codes of monitoring plugins: 0 fine, 1 warning, 2 critical, 3 unknown.
int plugin_exit(Verdict verdict) {
    return verdict == Verdict::healthy ? 0 : verdict == Verdict::degraded ? 1 : 2;
}

// A saved view has no guarantee: the configuration of its cluster may be unknown.
std::string shown(const View& view, const Alerts& alerts, Verdict verdict, const Policy& policy,
                  const StatusFlags& flags, const Options& options) {
    using output::Layout;
    const auto guarantee = output::guarantee_of(policy, view);
    if (options.for_people())
        return output::status_table(view, alerts, verdict, policy, options.style()) +
               (flags.saved ? "" : "\n" + output::guarantee_text(guarantee, options.style()));

    const auto status = output::status_json(view, alerts, verdict, output::write_view(view, Layout::line),
                                            Layout::indented, flags.saved ? nullptr : &policy);
    return flags.saved ? status : output::with_guarantee(status, guarantee, Layout::indented);
}

Result<int> show(View view, const Policy& policy, const StatusFlags& flags, const Options& options,
                 const Alerts& of_host = {}) {
    show_proxy_votes(view, policy);
    auto alerts = failover::assess(view, policy);
    for (const auto& alert : of_host) {
        std::erase_if(alerts, [&](const Alert& other) { return other.code == alert.code && other.node == alert.node; });
        alerts.push_back(alert);
    }
    const auto verdict = failover::verdict(view, alerts);
    const auto text = flags.plugin ? output::plugin_line(view, alerts, verdict) + "\n"
                                   : shown(view, alerts, verdict, policy, flags, options);
    const int plugin_code = output::is_shut_out(view, verdict) ? 3 : plugin_exit(verdict);
    return print(text, flags.plugin ? plugin_code : exit_of(verdict));
}

// The agent's reports need a server that runs, and there may be none.
asio::awaitable<Alerts> check_host(const config::Config& config, const View& view, const Clock& clock) {
    Alerts alerts;
    const auto disk = co_await monitor::ask_disk(config);
    if (const auto full = disk ? monitor::alert_of(*disk, view.local) : std::nullopt) alerts.push_back(*full);

    if (const auto* local = view.local_node(); local == nullptr || local->reach != Reach::refused) co_return alerts;
    server::DataDirectory data{config.server, config.state_dir, clock, config.policy.probe_timeout};
    const auto error = co_await data.exit_error();
    if (!error.empty())
        alerts.push_back({AlertCode::server_exited, Severity::warning, view.local, {{"message", error}}});

    // A paused agent starts no server after a boot, so only its state may still have the pause.
    const auto state = node::load_state(config.state_dir, boot_id()).state;
    const bool is_resumed = state.pause && node::read_resume_marker(config.state_dir) == state.pause->since;
    if (const auto pause = failover::paused(view, state); pause && !is_resumed)
        alerts.push_back({AlertCode::paused, Severity::notice, {}, pause->facts});
    co_return alerts;
}

asio::awaitable<void> show_again(const config::Config& config, const StatusFlags& flags, const Options& options,
                                 Result<int>& last) {
    const auto executor = co_await asio::this_coro::executor;
    monitor::Observer observer(executor, config, options.clock);
    asio::steady_timer pause(executor);
    while (last) {
        co_await observer.prober().look_once(flags.inventory);
        const auto view = observer.view();
        const auto of_host = co_await check_host(config, view, options.clock);
        last = show(view, config.policy, flags, options, of_host);
        pause.expires_after(config.policy.scan_period);
        co_await pause.async_wait(asio::use_awaitable);
    }
}

Result<int> keep_showing(const config::Config& config, const StatusFlags& flags, const Options& options) {
    if (options.for_people() && !flags.plugin && at_terminal(Stream::output))
        return show_screen(config, flags.inventory, options);
    asio::io_context io{1};
    Result<int> last = 0;
    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait([&](const boost::system::error_code& error, int) {
        if (!error) io.stop();
    });
    asio::co_spawn(io, show_again(config, flags, options, last), [&](const std::exception_ptr& bug) {
        if (bug) std::rethrow_exception(bug);
        signals.cancel();
    });
    io.run();
    return last;
}

// --timeout is the limit of the wait here.
Result<int> show_when_healthy(const StatusFlags& flags, const Options& options) {
    const auto timeout = options.deadline(std::chrono::minutes{5});
    if (!timeout) return fail(timeout.error());
    const auto config = options.configuration_to_connect();
    if (!config) return fail(config.error());

    const auto current = commands::probe_current_cluster(*config, options.clock, false).config;
    const auto waited = commands::wait_for_health(current, *timeout, flags.inventory, progress(options));
    auto code = show(waited.view, waited.policy, flags, options);
    if (!code || *code != done || waited.obstacle.empty()) return code;
    return fail(ErrorCode::timeout, "the cluster is not ready yet: " + waited.obstacle);
}

Result<int> run(const StatusFlags& flags, const Options& options) {
    if (flags.saved && flags.watch)
        return fail(ErrorCode::usage, "--view and --watch cannot be used together", "omit --watch");
    if (flags.waits && (flags.saved || flags.watch))
        return fail(ErrorCode::usage, "--wait cannot be used with --view or --watch", "omit one of them");
    if (const auto directory = options.configuration_directory(); directory && !flags.saved) {
        if (flags.watch || flags.waits || flags.inventory || flags.plugin)
            return fail(ErrorCode::usage, "--watch, --wait, --inventory and --plugin cannot be used with a directory",
                        "specify one file with --config, or use --instance NAME");
        return show_directory(*directory, options);
    }
    if (flags.waits) return show_when_healthy(flags, options);
    if (flags.saved) {
        const auto saved = read_saved(*flags.saved, options);
        if (!saved) return fail(saved.error());
        return show(saved->records.back().view, saved->records.back().policy, flags, options);
    }
    const auto config = options.configuration_to_look();
    if (!config) return fail(config.error());
    const auto current = commands::probe_current_cluster(*config, options.clock, flags.inventory);
    if (flags.watch) return keep_showing(current.config, flags, options);

    Alerts of_host;
    asio::io_context io{1};
    asio::co_spawn(io, check_host(current.config, current.view, options.clock),
                   [&](const std::exception_ptr&, Alerts found) { of_host = std::move(found); });
    io.run();
    return show(current.view, current.config.policy, flags, options, of_host);
}

}  // namespace

Command add_status(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("status", "Show the primary, the standbys, replication lag and alerts");
    auto flags = std::make_shared<StatusFlags>();
    command->add_option("--view", flags->saved, "Assess a saved view; - is standard input")->type_name("FILE");
    command->add_flag("-w,--watch", flags->watch, "Refresh every scan_period: a live screen at a terminal");
    command->add_flag("--wait", flags->waits, "Wait until the cluster is healthy, up to --timeout (default: 5m)");
    command->add_flag("-i,--inventory", flags->inventory,
                      "Include sizes of databases, pg_wal and replication slots (slower)");
    command->add_flag("--plugin", flags->plugin, "Use the output and exit codes of Nagios plugins (0, 1, 2, 3)");
    return {command, [flags, &options]() -> Result<int> {
                auto code = run(*flags, options);
                if (code || !flags->plugin) return code;
                return print("UNKNOWN: " + code.error().what, 3);
            }};
}

}  // namespace pgcm::cmd
