#include "agent/hba_updater.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <nlohmann/json.hpp>

#include "agent/hba_restorer.hpp"
#include "agent/source_addresses.hpp"
#include "model/agent_status.hpp"
#include "model/json_reader.hpp"
#include "node/admin/key.hpp"
#include "node/child_call.hpp"
#include "node/privileges.hpp"
#include "os/files.hpp"

namespace pgcm::agent {
namespace {

constexpr milliseconds hba_timeout = 30s;
constexpr milliseconds hba_poll_interval = 3s, hba_poll_interval_while_invited = 1s;
// For changes that the database does not show: in the name service or the file itself.
constexpr milliseconds hba_refresh_interval = 60s;
constexpr milliseconds privileges_retry_interval = 1h;

// Exists from a change of the file until the reload, so that the next agent reloads if this one is killed in between.
std::string reload_marker_of(const node::HbaBlock& block) {
    return block.file + ".pgcm-reload";
}

// True: the server must reload the file.
Result<bool> rewrite_hba_file(const node::HbaBlock& block) {
    const auto old_text = pgcm::read_file(block.file);
    if (!old_text) return fail(old_text.error());
    if (!*old_text || !node::has_hba_block(**old_text)) return false;

    const auto text = node::with_hba_block(**old_text, block);
    if (!text) return fail(text.error());
    if (*text == **old_text) return exists(reload_marker_of(block));

    if (auto marked = write_unsynced(reload_marker_of(block), ""); !marked) return fail(marked.error());
    return write_file(block.file, *text).transform([] { return true; });
}

// May block on the name service.
node::NodeHosts resolve_peers(const node::NodeHosts& hosts, const std::string& local_node) {
    node::NodeHosts peers;
    for (const auto& [node, host] : hosts)
        if (node != local_node)
            for (const auto& address : node::ip_addresses_of(host)) peers.emplace(node, address);
    return peers;
}

}  // namespace

HbaUpdater::HbaUpdater(const asio::any_io_executor& executor, const config::Config& config, monitor::Observer& observer,
                       const Clock& clock, node::Log& log, node::WorkerLauncher* workers)
    : config_(config),
      observer_(observer),
      clock_(clock),
      log_(log),
      workers_(workers),
      session_(executor, observer.resolver()),
      secrets_(config, observer, clock, log),
      admin_(executor, config, observer.resolver(), session_, secrets_, clock, log, workers),
      timer_(executor),
      started_at_(clock.now()) {}

void HbaUpdater::start() {
    const auto ended = [this](const std::exception_ptr& thrown) {
        session_.close();
        admin_.disconnect();
        if (thrown && !stopped_) std::rethrow_exception(thrown);
    };
    asio::co_spawn(timer_.get_executor(), poll(), asio::bind_cancellation_slot(cancel_.slot(), ended));
}

void HbaUpdater::stop() {
    stopped_ = true;
    cancel_.emit(asio::cancellation_type::terminal);
}

asio::awaitable<void> HbaUpdater::poll() {
    co_await admin_.recover();
    const bool needed = co_await was_set_up_by_init();
    if (!needed) co_return;

    auto conninfo = config_.reach(*config_.find(*config_.local));
    if (conninfo.get("dbname") != "pgcm") session_.close();
    conninfo.set("dbname", "pgcm");
    while (!stopped_) {
        co_await connect(conninfo);
        co_await update();
        co_await secrets_.follow_if_due();
        const bool has_client = co_await admin_.serve(hba_poll_interval_while_invited);
        if (!has_client) co_await sleep();
    }
}

// Waits until the server answers.
asio::awaitable<bool> HbaUpdater::was_set_up_by_init() {
    const auto conninfo = config_.reach(*config_.find(*config_.local));
    while (!stopped_) {
        co_await connect(conninfo);
        const auto role = co_await query("SELECT to_regrole('pgcm_join')");
        if (role) co_return role->single().has_value();
        co_await secrets_.follow_if_due();  // the server may need the new passwords before it can start
        co_await sleep();
    }
    co_return false;
}

// A failed login is not logged here: the agent's probe reports it.
asio::awaitable<void> HbaUpdater::connect(postgres::Conninfo conninfo) {
    if (session_.connected()) co_return;
    has_schema_ = has_admin_schema_ = false;
    admin_.recheck();
    applied_ = {};  // a rejoin may have replaced the file

    conninfo.set("application_name", "pgcm-hba");
    const auto opened = co_await session_.connect(std::move(conninfo), hba_timeout);
    if (opened) co_await query("SET synchronous_commit = local; SET default_transaction_read_only = off");
}

asio::awaitable<void> HbaUpdater::update() {
    // A cluster of an earlier release gets the schema with the next `pgcm init`.
    if (!has_admin_schema_) {
        const auto table = co_await query("SELECT to_regclass('pgcm.client_addresses'), to_regclass('pgcm.hba')");
        has_schema_ = table && table->single();
        if (!has_schema_) co_return;
        has_admin_schema_ = table->rows.at(0).at(1).has_value();
    }
    auto sql = node::admission_sql(config_);
    if (has_admin_schema_) sql = admin_.with_status_columns(sql);
    const auto result = co_await query(session_.planned_once(std::move(sql)));
    if (!result) co_return;
    auto admission = node::read_admission(config_, *result);
    auto& block = admission.block;
    if (has_admin_schema_) admin_.read_status(*result);
    secrets_.note_catalog(block.has_rotation);

    // Does not block: the peers' names are resolved already.
    source_addresses_ = node::source_addresses_towards(peer_addresses_);
    for (const auto& address : source_addresses_) member_sources_.emplace(config_.local->str(), address);
    co_await refresh_admin_key();
    auto reports = read_source_reports(observer_.view(), config_, admin_key_);
    member_sources_.merge(admission.is_protected ? reports.authentic : reports.all);

    auto changes = admission.needs_maintenance ? node::admission_maintenance_sql(config_) : std::string{};
    for (const auto& node : config_.nodes)
        for (const auto& source : member_sources_)
            if (source.first == node.name.str() && block.hosts.insert(source).second)
                changes += node::record_address_sql(node, source.second);
    block.hosts.insert(new_hosts_.begin(), new_hosts_.end());

    // Each new membership starts a new updater. A removed node must log in once more to learn of its removal.
    const auto grace_period = std::max<milliseconds>(10s, 5 * config_.policy.scan_period);
    block.keeps_old_entries = clock_.now() < started_at_ + grace_period;
    if (block != applied_ || clock_.now() >= applied_at_ + hba_refresh_interval) {
        const bool done = co_await apply(block);
        applied_ = done ? block : node::HbaBlock{};
        applied_at_ = clock_.now();
    }
    if (!admission.is_primary) co_return;
    if (!changes.empty()) co_await store(std::move(changes), admission.is_protected);
    co_await update_privileges();

    // An agent of an earlier release would neither be admitted nor be able to maintain the table.
    const bool all_members_sign = reports.signers.size() == config_.nodes.size();
    if (admission.can_be_protected && all_members_sign && clock_.now() >= protection_due_at_) {
        protection_due_at_ = clock_.now() + hba_refresh_interval;
        (void)co_await admin_.run_as_superuser(
            std::string{node::protect_addresses_sql});  // the site may allow no such login
    }
}

asio::awaitable<void> HbaUpdater::update_privileges() {
    if (workers_ == nullptr || !privileges_due_at_ || clock_.now() < *privileges_due_at_) co_return;
    const auto outdated = co_await query(node::privileges_are_outdated_sql());
    if (!outdated) co_return;
    if (outdated->single() == "f") {
        privileges_due_at_.reset();
        co_return;
    }

    privileges_due_at_ = clock_.now() + privileges_retry_interval;
    const auto updated = co_await workers_->update_privileges();
    if (updated)
        log_.say(node::Level::info, "admin", "updated the privileges of pgcm's role for this release");
    else if (!stopped_)
        log_.say(node::Level::warning, "admin",
                 "could not update the privileges of pgcm's role: " + updated.error().what,
                 {{"hint", "as a superuser, run least-privilege.sql of pgcm's examples"}});
}

asio::awaitable<void> HbaUpdater::refresh_admin_key() {
    if (!secrets_.take_key_change() && clock_.now() < key_due_at_) co_return;
    key_due_at_ = clock_.now() + hba_refresh_interval;
    const auto read_key = [state_dir = config_.state_dir] { return node::read_admin_key(state_dir); };
    const auto key = co_await node::call_in_child(config_.server.run_as, read_key);
    admin_key_ = key.value_or("");
}

asio::awaitable<void> HbaUpdater::store(std::string changes, bool as_superuser) {
    if (!as_superuser) {
        co_await query(std::move(changes));
        co_return;
    }
    const auto stored = co_await admin_.run_as_superuser(std::move(changes));
    if (!stored) warn(stored.error());
}

std::string HbaUpdater::with_report(std::string status_message) const {
    status_message = with_unfinished_rotation(std::move(status_message), secrets_.obstacle());
    return with_source_addresses(std::move(status_message), source_addresses_, config_, admin_key_);
}

asio::awaitable<bool> HbaUpdater::apply(node::HbaBlock block) {
    auto hosts = node::member_hosts(config_);
    hosts.insert(new_hosts_.begin(), new_hosts_.end());
    const auto rewrite = [block, hosts, state_dir = config_.state_dir]() -> Result<std::string> {
        (void)remember_hba_block(block, state_dir);  // state_unwritable tells of a failure
        const auto reload = rewrite_hba_file(block);
        if (!reload) return fail(reload.error());
        return nlohmann::json{{"reload", *reload}, {"peers", resolve_peers(hosts, block.local_node)}}.dump();
    };
    const auto output = co_await in_child(rewrite);
    if (!output) co_return false;
    const auto rewritten = read_json(*output);
    rewritten.at("peers").get_to(peer_addresses_);
    source_addresses_ = node::source_addresses_towards(peer_addresses_);
    if (!rewritten.at("reload").get<bool>()) co_return true;

    const auto reloaded = co_await query("SELECT pg_reload_conf()");
    if (!reloaded) co_return false;
    log_.say(node::Level::info, "pg_hba", "updated pgcm's entries in " + block.file);
    last_warning_.clear();

    const auto unmark = [marker = reload_marker_of(block)] {
        return remove_file(marker).transform([] { return std::string{}; });
    };
    co_await in_child(unmark);
    co_return true;
}

asio::awaitable<std::optional<postgres::Table>> HbaUpdater::query(std::string sql) {
    auto tables = co_await session_.query(std::move(sql), hba_timeout);
    if (tables) co_return std::move(tables->back());

    if (tables.error().reach == Reach::accepting) warn(postgres::to_error(tables.error(), "query failed"));
    session_.close();
    co_return std::nullopt;
}

asio::awaitable<std::optional<std::string>> HbaUpdater::in_child(std::function<Result<std::string>()> function) {
    auto output = co_await node::call_in_child(config_.server.run_as, std::move(function));
    if (output) co_return std::move(*output);
    warn(output.error());
    co_return std::nullopt;
}

asio::awaitable<void> HbaUpdater::sleep() {
    if (stopped_) co_return;
    timer_.expires_after(applied_.invitation_is_valid ? hba_poll_interval_while_invited : hba_poll_interval);
    co_await timer_.async_wait(asio::use_awaitable);
}

void HbaUpdater::warn(const Error& error) {
    if (stopped_ || std::exchange(last_warning_, error.what) == error.what) return;
    log_.say(node::Level::warning, "pg_hba", "could not update pgcm's entries in pg_hba.conf: " + error.what);
}

}  // namespace pgcm::agent
