#include "commands/routes/proxy_files.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "commands/monitoring_host.hpp"
#include "config/load.hpp"
#include "node/pooler/files.hpp"
#include "os/files.hpp"
#include "os/process.hpp"
#include "postgres/password.hpp"

namespace pgcm::commands {
namespace {

// The owner of the directory must not make root read another file by a symbolic link.
Result<std::optional<std::string>> read_as_owner(const std::string& path) {
    const AsOwner owner{parent_of(path)};
    return read_file(path);
}

// The files of one systemd unit. A marker exists from the first change until the unit has loaded it.
class UnitFiles {
  public:
    UnitFiles(const std::string& main_file, std::string verb, std::string unit)
        : marker_(main_file + ".pgcm-reload"), verb_(std::move(verb)), unit_(std::move(unit)) {}

    Result<void> write(const std::string& path, const std::string& text,
                       const std::optional<Ownership>& if_new = {}) const {
        if (read_as_owner(path).value_or(std::nullopt) == text) return {};
        return write_unsynced(marker_, "").and_then([&] { return write_file(path, text, if_new); });
    }

    Result<bool> load_if_changed() const {
        if (!exists(marker_).value_or(false)) return false;
        auto systemctl = program({"systemctl", verb_, unit_});
        systemctl.timeout = 30s;
        return run_program(systemctl).and_then([&] { return remove_file(marker_); }).transform([] { return true; });
    }

  private:
    std::string marker_, verb_, unit_;
};

UnitFiles pgbouncer_files(const std::string& directory) {
    return {directory + "/pgbouncer.ini", "try-reload-or-restart", "pgbouncer"};
}

// pgcm's role can write the membership, and must not get a directive into these files.
Result<void> check_plain_hosts(const config::Config& config) {
    const auto is_plain = [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':';
    };
    for (const auto& member : config.nodes)
        if (const auto host = node::client_address(member).host; host.empty() || !std::ranges::all_of(host, is_plain))
            return fail("the host of " + member.name.str() + " is neither a name nor an IP address",
                        "pgcm alter NODE conninfo=VALUE");
    return {};
}

}  // namespace

Result<bool> update_haproxy(const std::string& file, const config::Config& config, const ResolveHost& resolve) {
    const auto former = read_as_owner(file);
    if (!former) return fail(former.error());
    if (!*former) return false;
    const auto text =
        check_plain_hosts(config).and_then([&] { return with_current_servers(**former, config, resolve); });
    if (!text) return fail(text.error());
    // The site may have saved the file while the names were resolved.
    if (read_as_owner(file).value_or(std::nullopt) != *former) return false;

    const UnitFiles haproxy{file, "try-reload-or-restart", "haproxy"};
    auto loaded = haproxy.write(file, *text).and_then([&] { return haproxy.load_if_changed(); });
    if (!loaded && read_as_owner(file).value_or(std::nullopt) == *text) (void)haproxy.write(file, **former);
    return loaded;
}

Result<bool> update_pgbouncer(const std::string& directory, const config::Config& config, const NodeName& primary) {
    std::map<std::string, std::string> present;
    std::optional<Address> model;
    for (const auto& member : config.nodes) {
        const auto address = node::client_address(member);
        const auto text = read_as_owner(directory + "/" + node::route_file_name(address));
        if (!text) return fail(text.error());
        if (!*text || !member.can_lead()) continue;

        // Somebody is copying it here.
        if (!(*text)->ends_with('\n') || (*text)->find(node::node_database_prefix) == std::string::npos) return false;
        present[node::route_file_name(address)] = **text;
        if (!model || member.name == primary) model = address;
    }
    if (!model) return false;
    if (const auto plain = check_plain_hosts(config); !plain) return fail(plain.error());

    // The model comes last, because it tells the agents, and the next call, which files are current.
    const auto model_name = node::route_file_name(*model);
    const auto files = node::updated_route_files(present, config, *model);
    const auto ownership = facts_of(directory + "/" + model_name).value_or(FileFacts{}).ownership;
    const auto pgbouncer = pgbouncer_files(directory);
    for (const auto& [name, text] : files) {
        if (name == model_name) continue;
        if (const auto written = pgbouncer.write(directory + "/" + name, text, ownership); !written)
            return fail(written.error());
    }
    return pgbouncer.write(directory + "/" + model_name, files.at(model_name)).and_then([&] {
        return pgbouncer.load_if_changed();
    });
}

Result<std::string> with_pooler_password(const std::string& auth_text, const std::string& former,
                                         const std::string& password) {
    auto lines = postgres::split(auth_text, '\n');
    for (auto& line : lines) {
        // "pgcm" "SECRET"
        auto parts = postgres::split(line, '"');
        if (parts.size() < 5 || parts[1] != "pgcm" || !postgres::is_form_of_password(parts[3], former, "pgcm"))
            continue;

        // auth_type decides which forms PgBouncer can use, so the form stays.
        const auto secret = parts[3] == former            ? password
                            : parts[3].starts_with("md5") ? postgres::md5_password_hash(password, "pgcm")
                                                          : postgres::scram_verifier_for_random(password);
        if (!secret) return fail(secret.error());
        parts[3] = *secret;
        line = fmt::format("{}", fmt::join(parts, "\""));
    }
    return fmt::format("{}", fmt::join(lines, "\n"));
}

Result<bool> update_auth_file(const std::string& directory, const std::string& former, const std::string& password) {
    const auto absolute = [&](const std::string& path) { return (std::filesystem::path{directory} / path).string(); };
    const auto read = [&](const std::string& path) {
        return read_as_owner(absolute(path)).transform([](const auto& text) { return text.value_or(""); });
    };
    const auto path = read("pgbouncer.ini").and_then([&](const std::string& text) {
        return node::read_auth_file_path(text, absolute("pgbouncer.ini"), read);
    });
    if (!path) return fail(path.error());
    if (path->empty() || !exists(absolute(*path)).value_or(true)) return false;

    const auto pgbouncer = pgbouncer_files(directory);
    return read(*path)
        .and_then([&](const std::string& text) { return with_pooler_password(text, former, password); })
        .and_then([&](const std::string& text) { return pgbouncer.write(absolute(*path), text); })
        .and_then([&] { return pgbouncer.load_if_changed(); });
}

Result<bool> update_own_file(const config::Config& config) {
    const auto former = read_file(config.path);
    if (!former) return fail(former.error());
    if (!*former) return false;
    const auto text = with_current_members(**former, config);
    if (const auto valid = config::parse(text, config.path); !valid) return fail(valid.error());

    const UnitFiles serve{config.path, "try-restart", "pgcm-serve*.service"};
    return serve.write(config.path, text).and_then([&] { return serve.load_if_changed(); });
}

}  // namespace pgcm::commands
