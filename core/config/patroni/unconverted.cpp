#include "config/patroni/unconverted.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {
namespace {

struct Advice {
    std::string_view keys;  // separated by spaces; each includes the keys below it
    std::string_view text;
    Weight weight = Weight::needs_action;
};

// The first match counts, and the warnings have this order.
constexpr auto advices = std::to_array<Advice>({
    {"postgresql.callbacks postgresql.before_stop",
     "no longer run; rewrite them for hooks.on_event, which gets the event as JSON"},
    {"postgresql.pre_promote", "may hold a password or shell characters; copy it to hooks.before_promote",
     Weight::loses_data},
    {"slots ignore_slots member_slots_ttl",
     "pgcm keeps each physical slot of the primary on the standbys. It drops their copies of logical slots, which are "
     "then lost in a failover, except the failover slots of PostgreSQL 17 and later",
     Weight::loses_data},
    {"postgresql.parameters.synchronous_standby_names",
     "its names may not be those of the nodes; once pgcm runs, run `pgcm config set cluster.durability=strict`",
     Weight::loses_data},
    {"postgresql.synchronous_mode postgresql.synchronous_mode_strict postgresql.synchronous_node_count",
     "Patroni ignores them in that section; once pgcm runs, `pgcm config set cluster.durability=strict` makes commits "
     "synchronous",
     Weight::loses_data},
    {"citus", "pgcm does not update Citus's list of nodes after a failover", Weight::loses_data},
    {"tags.replicatefrom postgresql.recovery_conf.recovery_min_apply_delay",
     "pgcm never promotes a cascading or delayed standby; to accept that, set node.follows or node.delay",
     Weight::loses_data},
    {"postgresql.recovery_conf",
     "Patroni writes these only on standbys; add them to the primary's postgresql.conf for when it becomes one"},
    {"consul zookeeper exhibitor raft kubernetes",
     "pgcm keeps its lease in PostgreSQL's own locks, or in etcd with lease.etcd", Weight::cosmetic},
    {"etcd.srv etcd.srv_suffix etcd3.srv etcd3.srv_suffix", "write the endpoints into lease.etcd"},
    {"postgresql.authentication.replication.password postgresql.replication.password",
     "passwords are never copied; that of the role replicator belongs into ~postgres/.pgpass"},
    {"etcd.password etcd3.password", "passwords are never copied; this one belongs into lease.auth_file"},
    {"restapi.keyfile_password", "pgcm needs serve.key without a password"},
    {"restapi ctl", "pgcm's HTTP API changes nothing; serve.token protects all but the health checks"},
    {"watchdog", "only a required watchdog is converted; to use one, set lease.watchdog", Weight::cosmetic},
    {"postgresql.authentication postgresql.superuser postgresql.replication postgresql.pg_rewind postgresql.pgpass "
     "postgresql.use_unix_socket postgresql.use_unix_socket_repl",
     "pgcm logs in with its own roles, pgcm and replicator", Weight::cosmetic},
    {"postgresql.parameters postgresql.listen postgresql.custom_conf",
     "they stay in the postgresql.conf that Patroni wrote; change them with pgcm settings", Weight::cosmetic},
    {"postgresql.pg_hba postgresql.pg_ident",
     "they stay in the files that Patroni wrote; change pg_hba.conf with pgcm hba", Weight::cosmetic},
    {"postgresql.create_replica_methods postgresql.create_replica_method postgresql.basebackup "
     "postgresql.pg_clonecluster postgresql.pgbackrest postgresql.barman postgresql.wal_e "
     "postgresql.remove_data_directory_on_rewind_failure postgresql.remove_data_directory_on_diverged_timelines",
     "pgcm clones with pg_basebackup when it cannot rewind; see rejoin.methods", Weight::cosmetic},
    {"ttl loop_wait retry_timeout primary_stop_timeout master_stop_timeout postgresql.pg_ctl_timeout",
     "pgcm has timeouts of its own in [timing] and [lease]", Weight::cosmetic},
    {"check_timeline failsafe_mode", "not needed: pgcm always compares timelines, and the nodes are voters",
     Weight::cosmetic},
    {"pause", "pgcm has its own: pgcm pause", Weight::cosmetic},
    {"namespace", "pgcm's keys in etcd are under /pgcm/", Weight::cosmetic},
    {"log", "the agent logs to the journal", Weight::cosmetic},
    {"bootstrap", "used only to create a cluster", Weight::cosmetic},
    {"", "no equivalent"},
});

constexpr std::string_view initial_settings = "bootstrap.dcs.";

std::size_t advice_for(std::string_view key) {
    if (key.starts_with(initial_settings)) key.remove_prefix(initial_settings.size());
    const auto covers = [key](const std::string& known) { return key == known || key.starts_with(known + "."); };
    for (std::size_t index = 0; index + 1 < advices.size(); ++index)
        if (std::ranges::any_of(postgres::split(advices.at(index).keys, ' '), covers)) return index;
    return advices.size() - 1;
}

// With a typing error such as {password:secret}, the value becomes a part of the key.
std::string printable_key(const std::string& key) {
    const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.'; };
    const auto end = std::ranges::find_if_not(key, is_plain);
    return std::string{key.begin(), end} + (end == key.end() ? "" : "...");
}

void warn_of_keys(const std::string& where, const std::vector<std::string>& keys, std::string_view why, Weight weight,
                  Draft& draft) {
    if (!keys.empty()) draft.warn(fmt::format("{}: not converted: {}: {}", where, fmt::join(keys, ", "), why), weight);
}

template <class Predicate>
void list_by_advice(const std::string& where, const Document& document, const Predicate& is_listed, Draft& draft) {
    std::map<std::size_t, std::vector<std::string>> groups;
    for (const auto& [key, entry] : document.entries())
        if (!entry.converted && is_listed(key)) groups[advice_for(key)].push_back(printable_key(key));
    for (const auto& [index, keys] : groups)
        warn_of_keys(where, keys, advices.at(index).text, advices.at(index).weight, draft);
}

bool is_node_key(const std::string& key) {
    return key.starts_with("tags.") || key.starts_with("postgresql.recovery_conf.");
}

// The keys of another node's file that are the same in this host's have been dealt with there.
void list_differences(const Document& file, const Document& local, Draft& draft) {
    std::vector<std::string> keys;
    for (const auto& [key, entry] : file.entries()) {
        const auto ours = local.entries().find(key);
        const bool is_same = ours != local.entries().end() && ours->second.value == entry.value;
        if (!entry.converted && !is_same && !is_node_key(key)) keys.push_back(printable_key(key));
    }
    list_by_advice(file.name(), file, is_node_key, draft);
    warn_of_keys(file.name(), keys, "not as in " + local.name() + "; import the file first on its own host",
                 Weight::needs_action, draft);
}

}  // namespace

void list_unconverted(const Inputs& inputs, Draft& draft) {
    const auto& local = inputs.files.front();
    const auto counts = [&](const std::string& key) { return !inputs.dynamic || !key.starts_with(initial_settings); };
    if (inputs.dynamic) list_by_advice(inputs.dynamic->name(), *inputs.dynamic, counts, draft);
    list_by_advice(local.name(), local, counts, draft);

    std::vector<std::string> superseded;
    for (const auto& entry : local.entries())
        if (!counts(entry.first)) superseded.push_back(printable_key(entry.first));
    warn_of_keys(local.name(), superseded, "the dynamic configuration has replaced them", Weight::cosmetic, draft);

    for (const auto& file : inputs.files)
        if (&file != &local) list_differences(file, local, draft);
    for (const auto& member : inputs.members) {
        const auto name = member.peek("name");
        if (std::ranges::none_of(inputs.files, [&](const Document& file) { return file.peek("name") == name; }))
            list_by_advice(fmt::format("{}, member {}", member.name(), name), member, is_node_key, draft);
    }
}

}  // namespace pgcm::config::patroni
