#include "backup/unlogged.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "backup/programs.hpp"
#include "node/sql.hpp"
#include "os/file_transfer.hpp"
#include "server/data_directory/control_data.hpp"
#include "server/data_directory/used_places.hpp"
#include "server/programs.hpp"

namespace pgcm::backup {
namespace {

const std::string saved_prefix = "pgsql_tmp.pgcm-unlogged.";  // a name that backup tools skip

// Their pages are ordered by a counter that a recovery resets.
constexpr std::string_view unlogged_gist_indexes_sql =
    "SELECT c.oid::regclass FROM pg_class c JOIN pg_am a ON a.oid = relam"
    " WHERE relpersistence = 'u' AND relkind = 'i' AND amname = 'gist'";

using VisitDatabase = std::function<Result<void>(const std::string& directory, const Paths& sorted_names)>;

Result<void> for_each_database_directory(const std::string& data_dir, const VisitDatabase& visit) {
    const auto version = server::major_version(data_dir);
    if (!version) return fail(version.error());
    Paths tablespaces{data_dir + "/base"};
    for (const auto& link : server::tablespace_links(data_dir)) {
        const auto folders = names_in(link);
        if (!folders) return fail(folders.error());
        for (const auto& folder : *folders)
            if (folder.starts_with(fmt::format("PG_{}_", *version))) tablespaces.push_back(link + "/" + folder);
    }

    for (const auto& tablespace : tablespaces) {
        const auto oids = names_in(tablespace);
        if (!oids) return fail(oids.error());
        for (const auto& oid : *oids) {
            if (oid.find_first_not_of("0123456789") != std::string::npos) continue;
            const auto directory = tablespace + "/" + oid;
            if (auto done = names_in(directory).and_then([&](const Paths& names) { return visit(directory, names); });
                !done)
                return done;
        }
    }
    return {};
}

// "16384", "16384.1" or "16384_vm" beside "16384_init".
bool is_unlogged_data(const std::string& name, const Paths& sorted_names) {
    const auto init_fork = name.substr(0, name.find_first_of("._")) + "_init";
    return name != init_fork && std::ranges::binary_search(sorted_names, init_fork);
}

Result<void> link_or_copy(const std::string& from, const std::string& to) {
    const auto temporary = parent_of(to) + "/" + saved_prefix + "new";
    if (auto removed = remove_file(temporary); !removed) return removed;
    if (!transfer_file(from, temporary, FileTransfer::link))
        if (auto copied = transfer_file(from, temporary, FileTransfer::copy); !copied) return copied;
    return rename_durably(temporary, to);
}

Result<void> rebuild_gist_indexes(const node::HostServer& server, const std::string& database_oid) {
    const auto database = node::query_as_superuser(
        server, "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 AND oid = " + database_oid);
    if (!database) return fail(database.error());
    const auto name = database->single();
    if (!name) return {};
    const auto indexes = node::query_as_superuser(server, std::string{unlogged_gist_indexes_sql}, *name);
    if (!indexes) return fail(indexes.error());

    // By a program, because it may take longer than a query's timeout.
    for (const auto& row : indexes->rows) {
        auto reindex = server::installed_program(
            server.bin_dir, "reindexdb",
            {"--index=" + row.at(0).value_or(""), "--host=" + server.socket_dir, "--port=" + server.port,
             "--username=" + server.owner, "--no-password",
             "--dbname=" + postgres::Conninfo{}
                               .set("dbname", *name)
                               .set("options", "-c statement_timeout=0 -c default_transaction_read_only=off")
                               .str()});
        reindex.timeout = no_deadline;
        if (auto done = run_to_success(reindex); !done) return done;
    }
    return {};
}

}  // namespace

Result<void> save_unlogged_files(const std::string& data_dir, const std::string& bin_dir) {
    const auto control = server::read_control_data(bin_dir, data_dir);
    if (!control) return fail(control.error());
    if (control->cluster_state != "shut down") return {};

    return for_each_database_directory(data_dir, [](const std::string& directory, const Paths& names) -> Result<void> {
        for (const auto& name : names) {
            if (!is_unlogged_data(name, names) || std::ranges::binary_search(names, saved_prefix + name)) continue;
            if (auto saved = link_or_copy(directory + "/" + name, directory + "/" + saved_prefix + name); !saved)
                return saved;
        }
        return {};
    });
}

Result<void> restore_unlogged_files(const node::HostServer& server) {
    std::set<std::string> database_oids;
    auto done = for_each_database_directory(
        server.data_dir, [&](const std::string& directory, const Paths& names) -> Result<void> {
            for (const auto& saved : names) {
                if (!saved.starts_with(saved_prefix)) continue;
                const auto name = saved.substr(saved_prefix.size());
                if (!is_unlogged_data(name, names)) continue;
                if (auto restored = link_or_copy(directory + "/" + saved, directory + "/" + name); !restored)
                    return restored;
                database_oids.insert(base_name(directory));
            }
            return {};
        });
    if (!done) return done;

    for (const auto& oid : database_oids)
        if (auto rebuilt = rebuild_gist_indexes(server, oid); !rebuilt) return rebuilt;
    return {};
}

Result<void> discard_unlogged_files(const std::string& data_dir) {
    return for_each_database_directory(data_dir, [](const std::string& directory, const Paths& names) -> Result<void> {
        for (const auto& name : names)
            if (name.starts_with(saved_prefix))
                if (auto removed = remove_file(directory + "/" + name); !removed) return removed;
        return {};
    });
}

}  // namespace pgcm::backup
