#include "config/stored_conninfo.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "config/values.hpp"
#include "os/files.hpp"
#include "os/host.hpp"
#include "postgres/password.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view default_role = "pgcm";

// Not among them: options, which can load a library; service and the like, which bring in other keywords; replication.
constexpr auto harmless_keywords = std::to_array<std::string_view>({
    "application_name",
    "channel_binding",
    "connect_timeout",
    "dbname",
    "fallback_application_name",
    "gssencmode",
    "host",
    "hostaddr",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "krbsrvname",
    "passfile",
    "port",
    "require_auth",
    "requirepeer",
    "ssl_max_protocol_version",
    "ssl_min_protocol_version",
    "sslcert",
    "sslcertmode",
    "sslcompression",
    "sslcrl",
    "sslcrldir",
    "sslkey",
    "sslmode",
    "sslnegotiation",
    "sslrootcert",
    "sslsni",
    "target_session_attrs",
    "tcp_user_timeout",
    "user",  // see ConninfoFilter::restrict_role()
});

bool is_harmless(const std::string& keyword, const std::string& value) {
    // libpq loads the OpenSSL engine of sslkey=ENGINE:KEY, and PostgreSQL's tools expand a dbname like a conninfo.
    if (keyword == "sslkey" && value.find(':', 2) != std::string::npos) return false;
    if (keyword == "dbname" && (value.contains('=') || value.contains("://"))) return false;
    return std::ranges::contains(harmless_keywords, keyword);
}

// Peer authentication would admit the agent's system user there, who is a superuser.
bool may_use_socket(const Conninfo& conninfo) {
    return std::ranges::any_of(conninfo.addresses(), [](const Address& address) {
        return address.host.empty() || address.host.starts_with('/') || address.host.starts_with('@');
    });
}

// Whether the file has a password of that role for every host. An empty role stands for all.
bool has_password_for_any_host(const std::string& passfile, const std::string& role) {
    constexpr std::size_t role_field = 3, most_bytes = 1 << 20;
    const auto lines = postgres::split(read_whole(passfile, most_bytes, Pipe::passed_over).value_or(""), '\n');
    return std::ranges::any_of(lines, [&](const std::string& line) {
        const auto fields = postgres::split(line, ':');
        if (fields.size() <= role_field + 1 || fields.front() != "*") return false;
        const bool is_escaped = (fields[1] + fields[2] + fields[role_field]).find('\\') != std::string::npos;
        return role.empty() || is_escaped || fields[role_field] == "*" || fields[role_field] == role;
    });
}

class ConninfoFilter {
  public:
    explicit ConninfoFilter(const Config& file) : file_(file) {
        for (const auto& node : file.nodes) {
            trusted_.push_back(node.conninfo);
            trusted_.push_back(local_reach(node));
        }
        for (const auto& witness : file.witnesses) trusted_.push_back(witness.conninfo);
        for (const auto& pooler : file.poolers) trusted_.push_back(pooler.conninfo);
    }

    void restrict_node(Node& node) {
        restrict_keywords("node.conninfo", node.name, node.conninfo);
        restrict_role("node.conninfo", node.name, node.conninfo);
        if (!node.local_conninfo) return;

        restrict_keywords("node.local_conninfo", node.name, *node.local_conninfo);
        if (node.local_conninfo->get("user")) restrict_role("node.local_conninfo", node.name, *node.local_conninfo);
    }

    // A witness is another server, with roles of its own.
    void restrict_witness(Witness& witness) {
        restrict_keywords("witness.conninfo", witness.name, witness.conninfo);
        if (is_in_file(witness.conninfo)) return;
        if (may_use_socket(witness.conninfo)) restrict_role("witness.conninfo", witness.name, witness.conninfo);
        restrict_password("witness.conninfo", witness.name, witness.conninfo, witness.conninfo.get("user"));
    }

    void restrict_pooler(Pooler& pooler) {
        restrict_keywords("pooler.conninfo", pooler.name, pooler.conninfo);
        if (is_in_file(pooler.conninfo)) return;
        restrict_password("pooler.conninfo", pooler.name, pooler.conninfo,
                          pooler.conninfo.get("user").value_or(own_role()));
    }

    void restrict_keywords(const std::string& key, const NodeName& member, Conninfo& conninfo) {
        const auto pairs = conninfo.pairs();
        for (const auto& pair : pairs) {
            const auto has_pair = [&](const Conninfo& known) { return known.get(pair.first) == pair.second; };
            if (is_harmless(pair.first, pair.second) || std::ranges::any_of(trusted_, has_pair)) continue;
            conninfo.set(pair.first, "");
            record(key, member, pair.first);
        }
    }

    std::vector<Override> removed() && { return std::move(removed_); }

  private:
    bool is_in_file(const Conninfo& conninfo) const {
        return std::ranges::any_of(trusted_, [&](const Conninfo& known) {
            return known.addresses() == conninfo.addresses() && known.get("hostaddr") == conninfo.get("hostaddr") &&
                   known.get("user") == conninfo.get("user");
        });
    }

    std::string own_role() const {
        return file_.nodes.empty() ? std::string{default_role} : file_.nodes.front().conninfo.get("user").value_or("");
    }

    // Without a role libpq takes the name of the system user.
    bool is_own_role(const std::optional<std::string>& role) const {
        return role == default_role || role == own_role() || std::ranges::any_of(file_.nodes, [&](const Node& node) {
                   return node.conninfo.get("user") == role || local_reach(node).get("user") == role;
               });
    }

    void restrict_role(const std::string& key, const NodeName& member, Conninfo& conninfo) {
        if (is_own_role(conninfo.get("user"))) return;
        conninfo.set("user", own_role());
        record(key, member, "user");
    }

    // Whether libpq could send a password that was not stored for this very host. It looks the password up by host,
    // but connects to hostaddr.
    bool may_send_stray_password(const Conninfo& conninfo, const std::string& role) const {
        if (conninfo.get("hostaddr") && conninfo.get("host")) return true;
        if (has_password_for_any_host(postgres::passfile_for(conninfo), role)) return true;
        if (conninfo.get("passfile") || !is_superuser()) return false;

        // Root loads the configuration before it becomes the agent's user.
        const std::array users{owner_name(file_.state_dir), owner_name(file_.server.data_dir), file_.server.run_as};
        return std::ranges::any_of(users, [&](const std::string& user) {
            const auto account = account_of(user).value_or(std::nullopt);
            return account && has_password_for_any_host(account->home + "/.pgpass", role);
        });
    }

    // The server may ask for the password in clear text, and whoever stored its address knows only that of pgcm's role.
    void restrict_password(const std::string& key, const NodeName& member, Conninfo& conninfo,
                           const std::optional<std::string>& role) {
        const auto passfile = conninfo.get("passfile");
        const bool has_own_file = !passfile || std::ranges::any_of(file_.nodes, [&](const Node& node) {
            return node.conninfo.get("passfile") == passfile;
        });
        if ((is_own_role(role) && has_own_file) || !may_send_stray_password(conninfo, role.value_or(""))) return;

        conninfo.set("user", own_role());
        if (!has_own_file) conninfo.set("passfile", "");
        record(key, member, is_own_role(role) ? "passfile" : "user");
        removed_.back().hint =
            "name its host instead of * in the password file, and use no hostaddr; or add the same conninfo to "
            "pgcm.toml on every host";
    }

    void record(const std::string& key, const NodeName& member, const std::string& keyword) {
        removed_.push_back(
            {key, fmt::format("the membership may not set {} for {}", keyword, toml_string(member.str())),
             fmt::format("to allow it, add the same {} to a conninfo in pgcm.toml on every host", keyword)});
    }

    const Config& file_;
    std::vector<Conninfo> trusted_;
    std::vector<Override> removed_;
};

void copy_credentials(const Conninfo& from, Conninfo& to) {
    for (const auto* keyword : {"password", "passfile"}) to.set(keyword, from.get(keyword).value_or(""));
    for (const auto* keyword : {"sslcert", "sslkey", "sslpassword", "sslrootcert"})
        if (const auto value = from.get(keyword)) to.set(keyword, *value);
}

}  // namespace

std::vector<Override> restrict_stored_conninfos(Config& config, const Config& file) {
    ConninfoFilter filter{file};
    for (auto& node : config.nodes) filter.restrict_node(node);
    for (auto& witness : config.witnesses) filter.restrict_witness(witness);
    for (auto& pooler : config.poolers) filter.restrict_pooler(pooler);
    return std::move(filter).removed();
}

Witness restricted_witness(Witness witness, const Config& file) {
    ConninfoFilter{file}.restrict_witness(witness);
    return witness;
}

// All nodes have the same roles, so the first one's credentials serve for a node that has joined since.
void use_credentials_of(const Config& file, Config& config) {
    if (file.nodes.empty()) return;

    // A monitoring host's file differs from the membership by its passwords.
    std::erase_if(config.sources.overridden,
                  [&](const Override& other) { return !config.local && other.key.ends_with(".conninfo"); });
    for (auto& node : config.nodes) {
        const auto* written = file.find(node.name);
        copy_credentials((written != nullptr ? *written : file.nodes.front()).conninfo, node.conninfo);
    }
    for (auto& witness : config.witnesses) {
        const auto written = std::ranges::find(file.witnesses, witness.name, &Witness::name);
        if (written != file.witnesses.end()) copy_credentials(written->conninfo, witness.conninfo);
    }
}

}  // namespace pgcm::config
