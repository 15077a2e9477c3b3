#include "bootstrap/host_files.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <set>

#include "config/members.hpp"
#include "config/values.hpp"
#include "node/admission.hpp"
#include "os/files.hpp"
#include "os/host.hpp"

namespace pgcm::bootstrap {
namespace {

using postgres::Conninfo;

struct NamedFile {
    std::string section, key, path;
    bool is_conninfo_option = false;
};

Conninfo replication_login(const config::Config& config) {
    return Conninfo::parse(config.server.replication_conninfo).value_or(Conninfo{});
}

std::vector<NamedFile> files_named_in(const config::Config& config) {
    const auto& etcd = config.lease.etcd;
    std::vector<NamedFile> files{{"lease", "ca", etcd.ca},
                                 {"lease", "cert", etcd.cert},
                                 {"lease", "key", etcd.key},
                                 {"lease", "auth_file", etcd.auth_file},
                                 {"serve", "cert", config.serve.cert},
                                 {"serve", "key", config.serve.key},
                                 {"serve", "client_ca", config.serve.client_ca}};
    for (const char* option : {"sslcert", "sslkey"})
        files.push_back({"postgres", option, replication_login(config).get(option).value_or(""), true});
    return files;
}

std::optional<std::string> find_own_file(const std::string& path, std::string configured, const config::Config& cluster,
                                         const JoiningHost& host) {
    std::vector<std::string> candidates{std::move(configured)};
    const auto this_host = host_name();
    for (const auto& member : cluster.nodes) {
        for (const auto& name : {host.node, this_host.substr(0, this_host.find('.'))})
            candidates.push_back(boost::replace_all_copy(path, member.name.str(), name));
        candidates.push_back(boost::replace_all_copy(path, node::configured_host(member), host.address));
    }
    const auto found = std::ranges::find_if(candidates, [](const std::string& candidate) {
        return !candidate.empty() && exists(candidate).value_or(false);
    });
    return found == candidates.end() ? std::nullopt : std::optional{*found};
}

// Many clusters have the same name. A file that lists no other host contradicts none.
bool describes(const config::Config& present, const config::Config& cluster, const JoiningHost& host) {
    const auto other_hosts = [&](const config::Config& config) {
        std::set<std::string> hosts;
        for (const auto& member : config.nodes)
            if (member.name.str() != host.node) hosts.insert(node::configured_host(member));
        hosts.erase(host.address);
        return hosts;
    };
    const auto listed = other_hosts(present), members = other_hosts(cluster);
    const auto is_member = [&](const std::string& address) { return members.contains(address); };
    return present.cluster == cluster.cluster && (listed.empty() || std::ranges::any_of(listed, is_member));
}

}  // namespace

Result<std::string> with_files_of_this_host(std::string toml, const config::Config& cluster, const JoiningHost& host) {
    const auto files = files_named_in(cluster);
    const auto configured = files_named_in(host.present.value_or(config::Config{}));
    auto login = replication_login(cluster);
    for (std::size_t i = 0; i < files.size(); ++i) {
        const auto& file = files[i];
        if (!is_absolute(file.path) || exists(file.path).value_or(true)) continue;

        const auto own = find_own_file(file.path, configured[i].path, cluster, host);
        // libpq does without a client certificate that is missing.
        if (!own && file.is_conninfo_option) continue;
        if (!own)
            return fail(
                ErrorCode::usage,
                fmt::format("the cluster's {}.{} is {}, which is missing here", file.section, file.key, file.path),
                fmt::format("this host needs the files that [{}] names on the other nodes, at the same paths "
                            "or with its own name in them",
                            file.section));

        if (file.is_conninfo_option)
            toml = config::with_value(toml, file.section, "replication_conninfo",
                                      config::toml_readable(login.set(file.key, *own).str()));
        else
            toml = config::with_value(toml, file.section, file.key, config::toml_readable(*own));
    }
    return toml;
}

std::string with_hooks_of_this_host(std::string toml, const config::Config& cluster, const JoiningHost& host) {
    if (!host.present || !describes(*host.present, cluster, host)) return toml;

    const auto& hooks = host.present->hooks;
    for (const auto& [key, hook] : {std::pair{"on_event", hooks.on_event}, {"before_promote", hooks.before_promote}}) {
        const auto value = hook.shell.empty() ? config::toml_array(hook.argv) : config::toml_readable(hook.shell);
        if (!hook.empty()) toml = config::with_value(toml, "hooks", key, value);
    }
    if (host.present->sources.given.contains("hooks.timeout"))
        toml = config::with_value(toml, "hooks", "timeout", config::toml_string(config::print_duration(hooks.timeout)));
    if (const auto& watchdog = host.present->lease.watchdog; !watchdog.empty())
        toml = config::with_value(toml, "lease", "watchdog", config::toml_readable(watchdog));
    return toml;
}

}  // namespace pgcm::bootstrap
