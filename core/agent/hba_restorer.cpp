#include "agent/hba_restorer.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <nlohmann/json.hpp>
#include "failover/agent_reports.hpp"
#include "model/agent_status.hpp"
#include "node/child_call.hpp"
#include "os/files.hpp"
#include "os/server_processes.hpp"
#include "postgres/session.hpp"
#include "server/alter_system.hpp"
#include "server/server_connection.hpp"

namespace pgcm::agent {
namespace {

constexpr std::string_view hba_opt_out = "# pgcm: no block";
constexpr std::string_view rejections_key = "rejected_by";
constexpr milliseconds restore_retry = 2s;

std::string remembered_block_path(const std::string& state_dir) {
    return state_dir + "/server/hba.json";
}

// The same SQLSTATE tells of a role that may not log in.
bool is_hba_rejection(const std::string& sqlstate, const std::string& message) {
    return sqlstate == "28000" && !message.starts_with("role ");
}

bool rejects_agent(const Observation* server) {
    return is_hba_rejection(server->sqlstate, server->message);
}

bool reports_rejection(const Observation& member, const View& view) {
    const auto servers = view.servers();
    const auto local = fmt::format(",{},", std::ranges::find(servers, view.local_node()) - servers.begin());
    const auto replication = encode_status_text(view.local->str() + ": ", std::string::npos);
    return std::ranges::any_of(status_messages(member.node, view), [&](std::string_view message) {
        const auto refusal = status_value(message, "why.replication_refused");
        return status_value(message, rejections_key).find(local) != std::string_view::npos ||
               (refusal.starts_with(replication) && refusal.contains("pg_hba.conf"));
    });
}

// Returns the file if it was changed.
Result<std::string> restore_block(const std::string& state_dir, const std::string& data_dir) {
    const auto remembered = pgcm::read_file(remembered_block_path(state_dir));
    if (!remembered) return fail(remembered.error());
    const auto stored = nlohmann::json::parse(remembered->value_or(""), nullptr, false);
    if (!stored.is_object()) return "";
    const node::HbaBlock block{.file = stored.at("file"),
                               .local_node = stored.at("local"),
                               .hosts = stored.at("hosts"),
                               .requires_tls = stored.at("tls")};

    const auto text = pgcm::read_file(block.file);
    if (!text) return fail(text.error());
    if (!*text || node::has_hba_block(**text) || (*text)->find(hba_opt_out) != std::string::npos) return "";
    const auto written = node::with_hba_block(**text, block).and_then([&](const std::string& restored) {
        return write_file(block.file, restored);
    });
    if (!written) return fail(written.error());

    server::reload_server(ServedDirectory{real_place(data_dir)});
    return write_file(hba_restored_marker(state_dir), "").transform([&] { return block.file; });
}

}  // namespace

Result<void> remember_hba_block(const node::HbaBlock& block, const std::string& state_dir) {
    const auto path = remembered_block_path(state_dir);
    const auto text =
        nlohmann::json{
            {"file", block.file}, {"local", block.local_node}, {"hosts", block.hosts}, {"tls", block.requires_tls}}
            .dump();
    return pgcm::read_file(path).value_or(std::nullopt) == text ? Result<void>{} : write_file(path, text);
}

std::string hba_restored_marker(const std::string& state_dir) {
    return state_dir + "/server/hba-restored";
}

// By their position in the membership.
std::string with_hba_rejections(std::string status_message, const View& view) {
    const auto servers = view.servers();
    std::string list;
    for (std::size_t i = 0; i < servers.size(); ++i)
        if (rejects_agent(servers[i])) list += fmt::format(",{},", i);
    return with_status_value(std::move(status_message), rejections_key, list);
}

void HbaRestorer::observe(const View& view) {
    if (is_running_ || view.at < due_at_) return;

    const auto servers = view.servers();
    const auto& fault = view.host->service_fault;
    const bool is_certain =
        rejects_agent(view.local_node()) || (fault && is_hba_rejection(fault->sqlstate, fault->message)) ||
        std::ranges::any_of(servers, [&](const Observation* member) { return reports_rejection(*member, view); });
    if (!is_certain && std::ranges::none_of(servers, rejects_agent)) return;

    is_running_ = true;
    due_at_ = view.at + (is_certain ? restore_retry : restore_retry / 4);
    boost::asio::co_spawn(executor_, restore(is_certain), [this](const std::exception_ptr& bug) {
        is_running_ = false;
        if (bug) std::rethrow_exception(bug);
    });
}

boost::asio::awaitable<void> HbaRestorer::restore(bool is_certain) {
    // Members that reject each other cannot tell each other so. This host's own address then stands for theirs.
    if (!is_certain) {
        auto as_member = *config_.find(*config_.local);
        as_member.local_conninfo = {};
        postgres::Session session{executor_, resolver_};
        auto conninfo = config_.reach(as_member);
        const auto opened = co_await server::log_in(session, std::move(conninfo), config_.policy.probe_timeout);
        if (opened || !is_hba_rejection(opened.error().sqlstate, opened.error().message)) co_return;
    }

    const auto change = [this] { return restore_block(config_.state_dir, config_.server.data_dir); };
    const auto file = co_await node::call_in_child(config_.server.run_as, change);
    if (file && !file->empty())
        log_.say(node::Level::warning, "pg_hba", "restored pgcm's entries in " + *file + ", which rejected a member");
    if (!file && std::exchange(last_error_, file.error().what) != file.error().what)
        log_.say(node::Level::warning, "pg_hba", "could not restore pgcm's entries: " + last_error_);
}

}  // namespace pgcm::agent
