#include "config/patroni/import.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>

#include "config/load.hpp"
#include "config/patroni/addresses.hpp"
#include "config/patroni/etcd.hpp"
#include "config/patroni/nodes.hpp"
#include "config/patroni/unconverted.hpp"
#include "config/values.hpp"

namespace pgcm::config::patroni {
namespace {

class Conversion {
  public:
    Conversion(Inputs inputs, const ImportingHost& host)
        : inputs_(std::move(inputs)), host_(host), file_(inputs_.local()), settings_(inputs_.cluster_wide()) {}

    Result<Imported> run() {
        reject_standby_cluster();
        convert_cluster();
        nodes_ = convert_nodes(inputs_, tls_options({"sslmode", "sslrootcert", "sslcrl", "sslcrldir"}), draft_);
        convert_postgres();
        convert_failover();
        convert_lease();
        convert_sync();
        convert_rejoin();
        convert_rest_api();
        convert_hooks_and_log();
        if (const auto error = inputs_.error()) return fail(*error);

        warn_of_missing_inputs();
        list_unconverted(inputs_, draft_);
        auto toml = draft_.toml();
        if (const auto parsed = parse(toml, "the converted configuration"); !parsed)
            return fail(ErrorCode::usage, fmt::format("cannot import {}: {}", file_.name(), parsed.error().what),
                        "correct the corresponding key in a copy of Patroni's file");
        return Imported{std::move(toml), draft_.warnings()};
    }

  private:
    std::string setting(const std::string& key) const { return inputs_.cluster_key(key); }

    // Patroni prefers the node's file to the dynamic configuration for the keys of its section postgresql.
    std::pair<Document*, std::string> locate(const std::string& key) {
        if (!file_.has(key)) return {&settings_, setting(key)};
        (void)settings_.text(setting(key));  // it is overridden, so it counts as converted
        return {&file_, key};
    }
    std::optional<std::string> postgresql_text(const std::string& name) {
        const auto [document, key] = locate("postgresql." + name);
        return document->text(key);
    }

    std::optional<std::int64_t> amount(const std::string& name) {
        const auto value = settings_.number(setting(name));
        if (value.value_or(0) >= 0) return value;
        settings_.reject(setting(name), "must not be negative");
        return std::nullopt;
    }

    // The agents would find no primary, and promote a standby.
    void reject_standby_cluster() {
        for (const std::string key : {"host", "port", "restore_command"})
            if (settings_.has(setting("standby_cluster." + key)))
                settings_.reject(setting("standby_cluster"), "is set, and pgcm cannot run a cluster without a primary",
                                 "promote the cluster first, or add its hosts to the primary's cluster with pgcm join");
    }

    Conninfo tls_options(std::initializer_list<const char*> keywords) {
        Conninfo options;
        for (const std::string keyword : keywords)
            options.set(keyword, postgresql_text("authentication.replication." + keyword).value_or(""));
        return options;
    }

    void convert_cluster() {
        const auto scope = file_.text("scope");
        if (!scope) file_.reject("scope", "is missing", "add it to a copy of the file; $PATRONI_SCOPE is not read");
        draft_.section("[cluster]");
        draft_.set_text("name", scope.value_or(""), "scope");
        if (const auto name = file_.peek("name"); name != host_.hostname.substr(0, host_.hostname.find('.')))
            draft_.set_text("local", name, "name; differs on each host");
        draft_.set_text("dbname", "pgcm");

        const auto mode = setting("synchronous_mode");
        uses_quorum_ = boost::iequals(settings_.peek(mode), "quorum");
        is_synchronous_ = uses_quorum_ ? settings_.text(mode).has_value() : settings_.flag(mode).value_or(false);
        const bool is_strict = settings_.flag(setting("synchronous_mode_strict")).value_or(false);
        if (!is_synchronous_) return;

        is_strict_ = is_strict;
        draft_.set_text("durability", is_strict ? "strict" : "relaxed", "synchronous_mode_strict");
        if (!is_strict)
            draft_.warn(
                "without synchronous_mode_strict, Patroni promotes only a synchronous standby, but pgcm also promotes "
                "one that may lack commits; set cluster.durability = \"strict\" to prevent that",
                Weight::loses_data);
    }

    // Patroni resolves relative paths in its working directory, which is not known here.
    void set_path(std::string_view name, const std::string& path, std::string_view origin) {
        if (path.starts_with('/')) return draft_.set_text(name, path, origin);
        draft_.warn(fmt::format("{} is missing or not an absolute path; set postgres.{}", origin, name));
    }

    void convert_postgres() {
        draft_.section("[postgres]");
        const auto data_dir = postgresql_text("data_dir").value_or("");
        set_path("data_dir", data_dir, "postgresql.data_dir");
        set_path("bin_dir", postgresql_text("bin_dir").value_or(""), "postgresql.bin_dir");
        const auto config_dir = postgresql_text("config_dir").value_or(data_dir);
        const auto base_name = postgresql_text("config_base_name").value_or("postgresql");
        if (config_dir != data_dir || base_name != "postgresql")
            set_path("config_file",
                     fmt::format("{}{}{}.conf", config_dir, config_dir.ends_with('/') ? "" : "/", base_name),
                     "postgresql.config_dir");

        // Without passfile, standbys would keep Patroni's, which has the password only for the present primary.
        const auto passfile = host_.postgres_home + "/.pgpass";
        auto replication = Conninfo{}.set("user", "replicator").set("passfile", passfile);
        replication.merge(tls_options({"sslmode", "sslrootcert", "sslcrl", "sslcrldir", "channel_binding"}));
        if (const std::string user = "postgresql.authentication.replication.username";
            file_.peek(user) == "replicator") {
            (void)file_.text(user);
            replication.merge(tls_options({"sslcert", "sslkey"}));
        }
        draft_.set_text("replication_conninfo", replication.str(), "postgresql.authentication.replication");
        if (file_.peek("postgresql.pgpass") == passfile)
            draft_.warn(
                "Patroni overwrites postgresql.pgpass, where pgcm keeps its passwords; give Patroni another "
                "file before the takeover");

        const bool uses_slots = settings_.flag(setting("postgresql.use_slots")).value_or(true);
        draft_.set_text("slot", uses_slots ? "{node}" : "", "postgresql.use_slots");
    }

    void convert_failover() {
        auto start_timeout = amount("primary_start_timeout");
        if (!start_timeout) start_timeout = amount("master_start_timeout");
        draft_.section("[timing]");
        if (start_timeout > 0)
            draft_.set_text("primary_start_timeout", fmt::format("{}s", *start_timeout), "primary_start_timeout");

        draft_.section("[failover]");
        if (start_timeout)
            draft_.set_text("on_crash", start_timeout == 0 ? "failover" : "restart", "primary_start_timeout");
        constexpr std::int64_t default_lag = 1 << 20;  // Patroni's; pgcm's is no limit
        const auto lag = amount("maximum_lag_on_failover");
        // The lag includes WAL that no commit has waited for.
        if (!is_strict_)
            draft_.set_text("max_lag", print_size(static_cast<std::uint64_t>(lag.value_or(default_lag))),
                            "maximum_lag_on_failover");
        else if (lag)
            draft_.warn(
                "maximum_lag_on_failover is left out, because it would refuse a failover that loses nothing; "
                "to limit the lag for /readiness, add ?lag= to the check");
    }

    void convert_lease() {
        draft_.section("[lease]");
        const bool has_etcd = convert_etcd(file_, draft_);
        if (file_.peek("watchdog.mode") == "required" && file_.text("watchdog.mode"))
            draft_.set_text("watchdog", file_.text("watchdog.device").value_or("/dev/watchdog"), "watchdog.device");

        if (!has_etcd && nodes_.count == 2)
            draft_.warn("two nodes alone have no lease, so both could become primary; add a witness or set lease.etcd",
                        Weight::loses_data);
    }

    void convert_sync() {
        draft_.section("[sync]");
        if (!is_synchronous_) return draft_.set_text("mode", "off", "synchronous_mode");
        if (nodes_.promotable < 2) return;

        // With "priority", the health checks /sync and /async keep their meaning.
        draft_.set_text("mode", uses_quorum_ ? "quorum" : "priority", "synchronous_mode");
        const auto count = std::max<std::int64_t>(amount("synchronous_node_count").value_or(1), 1);
        draft_.set("count", std::to_string(std::min(count, nodes_.promotable - 1)), "synchronous_node_count");
        if (count >= nodes_.promotable)
            draft_.warn("synchronous_node_count was lowered to the number of standbys", Weight::loses_data);
    }

    void convert_rejoin() {
        draft_.section("[rejoin]");
        const auto [document, key] = locate("postgresql.use_pg_rewind");
        if (const auto rewinds = document->flag(key))
            draft_.set("methods", *rewinds ? R"(["rewind", "basebackup"])" : R"(["basebackup"])",
                       "postgresql.use_pg_rewind");
        if (nodes_.clones_from_standby) draft_.set_text("source", "standby", "tags.clonefrom");
    }

    void convert_rest_api() {
        draft_.section("[serve]");
        if (const auto listen = file_.text("restapi.listen")) {
            auto address = host_and_port(file_, "restapi.listen", *listen, "8008");
            if (address.is_wildcard() && address.host != "::") address.host = "0.0.0.0";
            draft_.set_text("listen", address.str(), "restapi.listen");
        }

        const auto cert = file_.text("restapi.certfile");
        if (!cert) return;
        draft_.set_text("cert", *cert, "restapi.certfile");
        draft_.set_text("key", file_.text("restapi.keyfile").value_or(*cert), "restapi.keyfile");
        if (const auto ca = file_.text("restapi.cafile")) draft_.set_text("client_ca", *ca, "restapi.cafile");
    }

    void convert_hooks_and_log() {
        // Patroni splits the command into words and runs no shell. Without these characters, a shell does the same.
        const auto [document, key] = locate("postgresql.pre_promote");
        const auto command = document->peek(key);
        const bool may_be_secret = boost::icontains(command, "pass") || command.contains('@');
        draft_.section("[hooks]");
        if (!command.empty() && !may_be_secret && command.find_first_of("$`|&;<>(){}[]*?~#\n") == std::string::npos) {
            draft_.set_text("before_promote", document->text(key).value_or(""), "postgresql.pre_promote");
            draft_.warn(
                "unlike Patroni, pgcm still promotes if hooks.before_promote exceeds hooks.timeout; to call "
                "sudo there, see the comments in pgcm-watch.service",
                Weight::loses_data);
            draft_.warn(
                "join copies hooks.before_promote; if it differs between hosts, install an import on each first",
                Weight::loses_data);
        }

        draft_.section("[log]");
        if (file_.text("log.type") == "json") draft_.set_text("format", "json", "log.type");
    }

    void warn_of_missing_inputs() {
        if (!inputs_.dynamic)
            draft_.warn(
                "bootstrap.dcs has only the settings that the cluster began with; for the present ones, also "
                "specify the output of: patronictl show-config",
                Weight::loses_data);
        if (inputs_.members.empty() && nodes_.count == 1)
            draft_.warn(
                "the result has only one node; for the others, also specify their patroni.yml, or the output "
                "of: patronictl list --format json");
    }

    Inputs inputs_;
    const ImportingHost& host_;
    Document& file_;      // this host's patroni.yml
    Document& settings_;  // has the cluster-wide keys; see setting()
    Draft draft_;
    ConvertedNodes nodes_;
    bool is_synchronous_ = false, is_strict_ = false, uses_quorum_ = false;
};

}  // namespace

Result<Imported> import_files(const std::vector<InputFile>& files, const ImportingHost& host) {
    auto inputs = read_inputs(files);
    if (!inputs) return fail(inputs.error());
    return Conversion{std::move(*inputs), host}.run();
}

}  // namespace pgcm::config::patroni
