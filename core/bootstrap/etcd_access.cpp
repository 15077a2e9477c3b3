#include "bootstrap/etcd_access.hpp"

#include "config/members.hpp"
#include "config/values.hpp"
#include "etcd/setup.hpp"
#include "os/blocking.hpp"
#include "os/effective_user.hpp"

namespace pgcm::bootstrap {
namespace {

// Root could read a key that the agent cannot.
template <class T>
Result<T> run_as_owner(const HostServer& server, boost::asio::awaitable<Result<T>> task) {
    const auto account = server.account();
    const EffectiveGroups groups{server.owner, account};
    const EffectiveUser user{account};
    return block_on(std::move(task));
}

}  // namespace

std::string with_etcd(std::string toml, const config::Etcd& etcd) {
    if (etcd.endpoints.empty()) return toml;

    // Each key is inserted above the one before.
    for (const auto& [key, path] : {std::pair{"auth_file", etcd.auth_file}, std::pair{"key", etcd.key},
                                    std::pair{"cert", etcd.cert}, std::pair{"ca", etcd.ca}})
        if (!path.empty()) toml = config::with_value(toml, "lease", key, config::toml_readable(path));
    return config::with_value(toml, "lease", "etcd", config::toml_array(etcd.endpoints));
}

Result<void> check_etcd_for_init(const config::Config& config, const HostServer& server, const std::string& system) {
    if (config.lease.etcd.endpoints.empty()) return {};

    auto done = run_as_owner(server, etcd::check_each_endpoint(config));
    // A server that is down may have claimed the name in an interrupted init; the claim will tell.
    if (done && (server.runs || !server.exists)) done = run_as_owner(server, etcd::check_name(config, system));
    return done;
}

Result<std::vector<std::string>> usable_unlisted_members(const config::Config& config, const HostServer& server) {
    if (config.lease.etcd.endpoints.empty()) return {};
    return run_as_owner(server, etcd::usable_unlisted_members(config));
}

Result<void> check_etcd_for_join(const config::Config& config, const HostServer& server) {
    if (config.lease.etcd.endpoints.empty()) return {};

    auto done = run_as_owner(server, etcd::check_any_endpoint(config));
    if (!done && done.error().what.contains("lease."))
        done.error().hint = "this host needs the files that [lease] names on the other nodes, at the same paths";
    return done;
}

Result<void> claim_name_in_etcd(const config::Config& config, const HostServer& server, const std::string& system) {
    return run_as_owner(server, etcd::claim_name(config, system));
}

}  // namespace pgcm::bootstrap
