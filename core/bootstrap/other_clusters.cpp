#include "bootstrap/other_clusters.hpp"

#include <fmt/format.h>

#include "bootstrap/addresses.hpp"
#include "config/directory.hpp"
#include "config/instance.hpp"
#include "os/watch_unit.hpp"

namespace pgcm::bootstrap {
namespace {

// The default cluster has the two ports before it.
constexpr int first_instance_port = 9891, last_instance_port = 10999;
constexpr const char* unknown_port_user = "another program";

std::set<int> agent_ports(const config::Config& config) {
    std::set<int> ports{config.lease.port};
    for (const auto& entry : config.serve.listen)
        if (!entry.starts_with("unix:")) ports.insert(std::atoi(entry.substr(entry.rfind(':') + 1).c_str()));
    return ports;
}

}  // namespace

OtherClusters::OtherClusters(const SetUpRequest& request) : request_(request) {
    auto entries = config::load_directory(parent_of(request.config_file));
    if (!entries) return;
    for (auto& entry : *entries) {
        if (!entry.config || !entry.config->local || real_place(entry.path) == real_place(request.config_file))
            continue;
        // Beside pgcm.toml there may be old copies of it.
        if (request.instance.empty() && config::instance_of(*entry.config).empty()) continue;
        configs_.push_back(std::move(*entry.config));
    }
}

ServerSearch OtherClusters::server_search() const {
    ServerSearch search{request_.instance, {}, {}};
    for (const auto& other : configs_) {
        search.taken_directories.insert(real_place(other.server.data_dir));
        for (const auto& address : config::local_reach(*other.find(*other.local)).addresses())
            search.taken_ports.insert(address.port);
    }
    return search;
}

Result<void> OtherClusters::check_server_is_free(const HostServer& server) const {
    for (const auto& other : configs_)
        if (real_place(other.server.data_dir) == real_place(server.data_dir))
            return fail(ErrorCode::refused, fmt::format("server {} belongs to {}", server.called(), other.path),
                        "choose another data directory with --pgdata DIR");
    return {};
}

std::string OtherClusters::user_of(int port, const std::string& address) const {
    for (const auto& other : configs_)
        if (agent_ports(other).contains(port)) return other.path;
    return is_port_free(port, address) ? "" : unknown_port_user;
}

Result<int> OtherClusters::choose_http_port(int wanted, const std::string& address) const {
    if (wanted != 0) {
        for (const int port : {wanted, wanted + 1})
            if (const auto user = user_of(port, address); !user.empty())
                return fail(ErrorCode::refused, fmt::format("port {} is used by {}", port, user),
                            "choose an --http-port that is free, as is the port after it");
        return wanted;
    }
    for (int port = first_instance_port; port < last_instance_port; port += 2)
        if (user_of(port, address).empty() && user_of(port + 1, address).empty()) return port;
    return fail(ErrorCode::refused, "could not find two free ports for the agent", "specify --http-port PORT");
}

Result<void> OtherClusters::check_ports_are_free(const config::Config& config, const std::string& address) const {
    // After an interrupted join, the ports may be in use by this instance's own agent.
    const bool may_run = exists(request_.config_file).value_or(false);
    for (const int port : agent_ports(config)) {
        const auto user = user_of(port, address);
        if (user.empty() || (may_run && user == unknown_port_user)) continue;
        return fail(ErrorCode::refused,
                    fmt::format("the cluster needs port {}, which {} uses on this host", port, user),
                    fmt::format("on the members, set serve.listen and lease.port in {} to free ports, and run: "
                                "systemctl restart {}",
                                request_.config_file, watch_unit(request_.instance)));
    }
    return {};
}

}  // namespace pgcm::bootstrap
