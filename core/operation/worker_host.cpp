#include "operation/worker_host.hpp"

#include "failover/membership/members.hpp"
#include "node/blocking_server.hpp"
#include "node/state_store.hpp"
#include "operation/hold.hpp"
#include "operation/store.hpp"
#include "os/process.hpp"

namespace pgcm::operation {
namespace {

std::string request_path(const std::string& state_dir, const PlannedOperation& operation) {
    return state_dir + (operation.is_of_restore() ? "/restore.abandon" : "/upgrade.request");
}

Result<FileLock> take_worker_lock(const std::string& state_dir) {
    return FileLock::take(state_dir + "/upgrade.lock", "operation");
}

// A participant must notice a request soon, also while the coordinator's host is dead.
config::Config with_query_timeout(config::Config config, const HostRecord& record) {
    if (record.coordinator != config.local) config.command_timeout = 5s;
    return config;
}

}  // namespace

Result<void> check_no_worker(const std::string& state_dir) {
    if (!is_worker_needed(state_dir)) return {};
    return fail(ErrorCode::busy, "an upgrade or a restore is in progress", "pgcm operation --wait");
}

Result<void> begin_on_host(const config::Config& config, const HostRecord& record,
                           const std::function<Result<void>()>& store) {
    const auto lock = take_worker_lock(config.state_dir);
    if (!lock) return fail(lock.error());
    if (auto cleared = write_request(config.state_dir, record.operation, std::nullopt); !cleared) return cleared;

    const auto submit = [&]() -> Result<void> {
        if (record.coordinator != config.local) return {};
        BlockingCluster cluster{config};
        return submit_operation(cluster, record.coordinator, record.operation);
    };
    // The marker comes first: without a record the worker just removes it, but nothing would remove a record.
    const auto marker = server::worker_marker_path(config.state_dir);
    auto begun = write_file(marker, "").and_then(submit).and_then(store);
    if (!begun) (void)remove_file(marker);
    return begun;
}

Result<void> as_only_worker(const std::string& state_dir, const std::function<Result<void>()>& work) {
    const auto lock = take_worker_lock(state_dir);
    return lock && is_worker_needed(state_dir) ? work() : Result<void>{};
}

// A restore has one request, whose file is empty.
std::optional<LocalRequest> read_request(const std::string& state_dir, const PlannedOperation& operation) {
    const auto text = read_file(request_path(state_dir, operation)).value_or(std::nullopt);
    return text && operation.is_of_restore() ? LocalRequest::abandon : from_name<LocalRequest>(text.value_or(""));
}

Result<void> write_request(const std::string& state_dir, const PlannedOperation& operation,
                           std::optional<LocalRequest> request) {
    const auto path = request_path(state_dir, operation);
    return request ? write_file(path, std::string{operation.is_of_restore() ? "" : name_of(*request)})
                   : remove_file(path);
}

WorkerHost::WorkerHost(config::Config config, const HostRecord& record)
    : config_(std::move(config)),
      cluster_(with_query_timeout(config_, record),
               record.coordinator == config_.local ? postgres::worker_session : "pgcm"),
      operation_(record.operation) {}

// The request outlasts the record. Otherwise a kill in between would revive an abandoned operation beside the agent.
Result<void> WorkerHost::end() {
    return release_agent()
        .and_then([this] { return close_record(); })
        .and_then([this] { return write_request(config_.state_dir, operation_, std::nullopt); })
        .and_then([this] { return remove_file(server::worker_marker_path(config_.state_dir)); });
}

Result<void> WorkerHost::hold_agent() {
    return block_on(hold_.begin(command_of(operation_), config_.command_timeout));
}

void WorkerHost::write_first_lease(Term term) {
    const auto postmaster = server::read_postmaster_file(config_.server.data_dir);
    if (!postmaster || !*postmaster) return;

    auto view = cluster_.view();
    view.host.emplace().postmaster_pid = (*postmaster)->pid;
    auto lease = failover::initial_lease(view, State{}, config_.policy);
    if (!lease) return;
    lease->term = std::max(lease->term, term + 1);
    (void)node::store_lease_file(config_.state_dir, node::lease_document({*lease}, boot_id()));
}

bool WorkerHost::runs_in(const std::string& data_dir) {
    reap_ended();
    return !server_processes(ServedDirectory{real_place(data_dir)}).empty();
}

Result<void> WorkerHost::start(bool as_is) {
    if (is_running()) return {};
    const auto start = [&](server::LocalServer& server) { return server.start(as_is, config_.command_timeout); };
    return node::on_server(config_, start).transform([](int /*pid*/) {});
}

Result<void> WorkerHost::stop_server(const config::Config& config, server::StopMode mode) {
    if (!runs_in(config.server.data_dir)) return {};
    return node::on_server(config,
                           [&](server::LocalServer& server) { return server.stop(mode, config.command_timeout); });
}

Result<void> WorkerHost::forget_rejoin() const {
    return node::on_server(config_, [](server::LocalServer& server) { return server.data().remove_operation(); });
}

}  // namespace pgcm::operation
