#include "preflight/next_start.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "os/watch_unit.hpp"
#include "server/data_directory/test_start.hpp"

namespace pgcm::preflight {
namespace {

// The server's, the agent's, and those by which this host logs in to the voters.
std::set<std::string> certificate_files(const config::Config& config, const ServerAudit* server) {
    std::set<std::string> files{config.serve.cert, config.lease.etcd.cert};
    for (const auto& node : config.nodes) files.insert(node.conninfo.get("sslcert").value_or(""));
    for (const auto& witness : config.witnesses) files.insert(witness.conninfo.get("sslcert").value_or(""));

    const auto* uses_tls = server == nullptr ? nullptr : server->setting("ssl");
    if (const auto* file = uses_tls != nullptr && *uses_tls == "on" ? server->setting("ssl_cert_file") : nullptr)
        files.insert(is_absolute(*file) ? *file : config.server.data_dir + "/" + *file);
    files.erase("");
    return files;
}

// Null is the present.
std::int64_t seconds_between(const ASN1_TIME* from, const ASN1_TIME* to) {
    int days = 0;
    int seconds = 0;
    ASN1_TIME_diff(&days, &seconds, from, to);
    return (std::chrono::days{days} + std::chrono::seconds{seconds}).count();
}

// Until the first certificate of the chain in that file expires. Only those in the last fifth of their lifetime count,
// because short-lived ones are usually renewed after two thirds of it.
std::optional<std::int64_t> seconds_of_validity(const std::string& path) {
    const auto text = pgcm::read_file(path).value_or(std::nullopt).value_or("");
    const std::unique_ptr<BIO, decltype(&BIO_free)> input{BIO_new_mem_buf(text.data(), static_cast<int>(text.size())),
                                                          &BIO_free};
    std::optional<std::int64_t> least;
    while (input) {
        const std::unique_ptr<X509, decltype(&X509_free)> certificate{
            PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr), &X509_free};
        if (!certificate) break;

        const auto* end = X509_get0_notAfter(certificate.get());
        const auto left = seconds_between(nullptr, end);
        if (left <= seconds_between(X509_get0_notBefore(certificate.get()), end) / 5)
            least = std::min(least.value_or(left), left);
    }
    return least;
}

// Debian's postgresql@VERSION-NAME ignores start.conf. Until an agent is enabled too, it is what should start the
// server.
std::string enabled_server_unit(const ServerSettings& server) {
    const auto folder = parent_of(server.config_file);
    if (parent_of(parent_of(folder)) != "/etc/postgresql") return "";
    const auto unit = "postgresql@" + base_name(parent_of(folder)) + "-" + base_name(folder);

    const auto enabled = names_in("/etc/systemd/system/multi-user.target.wants").value_or(std::vector<std::string>{});
    const auto is_agent = [](const std::string& name) { return name.starts_with(watch_unit("")); };
    return std::ranges::any_of(enabled, is_agent) && std::ranges::contains(enabled, unit + ".service") ? unit : "";
}

}  // namespace

boost::asio::awaitable<void> audit_next_start(const config::Config& config, const ServerAudit* server,
                                              HostAudit& host) {
    Invocation child;
    child.argv.emplace_back("pgcm-check");
    child.run_as = config.server.run_as;
    child.function = [&config, files = certificate_files(config, server)] {
        nlohmann::json found{{"error", server::test_start(config.server, config.state_dir).value_or("")},
                             {"unit", enabled_server_unit(config.server)},
                             {"certificates", nlohmann::json::object()}};
        for (const auto& file : files)
            if (const auto seconds = seconds_of_validity(file)) found["certificates"][file] = *seconds;
        return found.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
    };

    const auto outcome = co_await pgcm::run(std::move(child));
    const auto found = read_json(outcome ? outcome->output : "", IfMalformed::discard);
    if (!found.is_object()) co_return;

    host.start_error = found.at("error");
    host.enabled_server_unit = found.at("unit");
    for (const auto& [file, seconds] : found.at("certificates").items())
        host.certificates[file] = std::chrono::seconds{seconds.get<std::int64_t>()};
}

}  // namespace pgcm::preflight
