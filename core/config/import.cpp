#include "config/subcommands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <set>

#include "config/conninfo_syntax.hpp"
#include "config/import_command.hpp"
#include "config/ini.hpp"
#include "config/load.hpp"
#include "config/values.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

// What all connection strings say besides where the server is: pgClusterMonitor replicates with them.
std::string replication_part(Conninfo conninfo) {
    for (const auto* keyword : {"host", "hostaddr", "port", "dbname", "target_session_attrs", "application_name"})
        conninfo.set(keyword, "");
    return conninfo.str();
}

// Where `word` stands in `text` as a word of its own; npos otherwise.
std::size_t find_word(const std::string& text, const std::string& word) {
    const auto ends_at = [&](std::size_t at) {
        return at >= text.size() || std::isalnum(static_cast<unsigned char>(text[at])) == 0;
    };
    for (auto at = text.find(word); at != std::string::npos; at = text.find(word, at + 1))
        if ((at == 0 || ends_at(at - 1)) && ends_at(at + word.size())) return at;
    return std::string::npos;
}

class Importer {
  public:
    Importer(const std::vector<IniSection>& sections, std::string_view path) : path_(path) {
        for (const auto& section : sections) {
            if (section.name == "cluster")
                cluster_ = section;
            else if (section.name == "main")
                main_ = section;
            else
                others_.push_back(section);
        }
    }
    Result<Imported> run();

  private:
    void read_nodes();
    Conninfo adapted(Conninfo conninfo, const std::string& name);
    void members();
    void postgres();
    std::string slot_pattern();
    void timing();
    void behaviour();
    void command(std::string_view theirs, std::string_view ours, std::string_view their_expected = "",
                 std::string_view our_expected = "");
    void serve();
    void commands();
    void unknown();

    const IniEntry* given(std::string_view key) {
        const auto* entry = main_.find(key);
        asked_for_.insert(entry);
        if (entry != nullptr && !error_) error_ = entry->invalid;
        return entry != nullptr && !entry->value.empty() ? entry : nullptr;
    }
    std::string value(std::string_view key) {
        const auto* entry = given(key);
        return entry != nullptr ? entry->value : std::string{};
    }
    long number(const IniEntry& entry, long least, long most);
    // The first error is kept.
    void wrong(int line, std::string_view what, std::string hint = {}) {
        if (!error_) error_ = Error{ErrorCode::usage, fmt::format("{}:{}: {}", path_, line, what), std::move(hint)};
    }

    void line(std::string_view key, std::string_view toml) { out_ += fmt::format("{} = {}\n", key, toml); }
    void section(std::string_view header) { out_ += fmt::format("\n{}\n", header); }
    // A warning that is also a comment: at the head of the file, or at this place.
    void tell_above(const std::string& what) {
        head_ += "# " + what + "\n";
        warnings_.push_back(what);
    }
    void tell(const std::string& what) {
        out_ += "# " + what + "\n";
        warnings_.push_back(what);
    }
    // A text of the ini as a comment, however many lines it has.
    void comment(std::string_view key, std::string text) {
        for (auto at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 3))
            text.replace(at, 1, "\n#   ");
        out_ += fmt::format("#   {} = {}\n", key, text);
    }

    std::string_view path_;
    IniSection cluster_, main_;
    std::vector<IniSection> others_;
    std::set<const IniEntry*> asked_for_;  // of main_: pgcm does not know the others
    std::vector<std::pair<std::string, Conninfo>> nodes_;
    const IniEntry* local_ = nullptr;  // of cluster_
    std::string head_ = "# Made by \"pgcm config import\" from pgClusterMonitor's config.ini.\n";
    std::string out_;
    std::vector<std::string> warnings_;
    std::optional<Error> error_;
};

long Importer::number(const IniEntry& entry, long least, long most) {
    long out = 0;
    const auto* const last = entry.value.data() + entry.value.size();
    const auto [end, error] = std::from_chars(entry.value.data(), last, out);
    if (error != std::errc{} || end != last || out < least || out > most)
        wrong(entry.line, fmt::format("{}: {} is not a whole number within {} and {}", entry.key,
                                      toml_string(entry.value), least, most));
    return out;
}

void Importer::read_nodes() {
    if (cluster_.entries.empty())
        return wrong(std::max(cluster_.line, 1), "there is no node in [cluster]",
                     "each node is a line \"name = connection string\" there");
    bool holds_password = false;
    for (const auto& entry : cluster_.entries) {
        if (entry.invalid) {
            error_ = entry.invalid;
            return;
        }
        if (const auto name = NodeName::make(entry.key); !name)
            return wrong(entry.line, name.error().what, name.error().hint);
        const auto conninfo = Conninfo::parse(entry.value);
        // libpq's message may repeat a part of the password.
        if (!conninfo) return wrong(entry.line, "invalid connection string", conninfo.error().hint);
        if (const auto separated = check_separators(*conninfo); !separated)
            return wrong(entry.line, separated.error().what, separated.error().hint);
        holds_password = holds_password || conninfo->get("password") || conninfo->get("sslpassword");
    }
    if (holds_password)
        tell_above("the result contains passwords: restrict access to the file (chmod 0640), or use a passfile");
    for (const auto& entry : cluster_.entries)
        nodes_.emplace_back(entry.key, adapted(*Conninfo::parse(entry.value), entry.key));
    if (std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
            return replication_part(node.second) != replication_part(nodes_.front().second);
        }))
        tell_above(
            "the connection strings differ in more than host, port and dbname: "
            "postgres.replication_conninfo has what the first one says");
    const auto* local = given("local_node_host_name");
    if (local == nullptr) return;
    local_ = cluster_.find(local->value);  // configparser folds the names in [cluster] to lower case
    if (local_ == nullptr)
        wrong(local->line,
              fmt::format("local_node_host_name is {}, which is not a node of [cluster]", toml_string(local->value)));
}

// The connection string as pgcm can use it.
Conninfo Importer::adapted(Conninfo conninfo, const std::string& name) {
    const auto node = fmt::format("node {}: ", toml_string(name));
    if (conninfo.get("target_session_attrs").value_or("any") != "any") {
        conninfo.set("target_session_attrs", "");
        tell_above(node + "target_session_attrs is left out, pgcm reaches primary and standby alike");
    }
    // libpq's default, which is not pgcm's. A service file may name another database.
    if (!conninfo.get("service")) conninfo.set_default("dbname", conninfo.get("user").value_or(""));
    const auto host = conninfo.get("host").value_or(conninfo.get("hostaddr").value_or(""));
    if (host.empty() && !conninfo.get("service")) {
        conninfo.set("host", name);
        tell_above(node + "its connection string names no host; the node's name is put in");
    } else if (cluster_.entries.size() > 1 && (host == "localhost" || host == "127.0.0.1" || host == "::1")) {
        tell_above(
            fmt::format("{}every host finds itself at {}; put the node's name in the network into conninfo, and "
                        "{} into local_conninfo",
                        node, host, host));
    }
    return conninfo;
}

void Importer::members() {
    section("[cluster]");
    out_ += "# config.ini has no name for the cluster; any will do that is the same on every host\n";
    line("name", "\"main\"");
    if (local_ != nullptr)
        line("local", toml_readable(local_->key));
    else
        tell("local_node_host_name is not given: the node is taken from $PGCM_NODE or the host's name");
    if (std::ranges::any_of(nodes_, [](const auto& node) { return !node.second.get("dbname"); }))
        tell("a connection string names no database, so cluster.dbname is used; check that it is the right one");
    line("dbname", toml_readable(nodes_.front().second.get("dbname").value_or("postgres")));
    for (const auto& [name, conninfo] : nodes_) {
        section("[[node]]");
        line("name", toml_readable(name));
        line("conninfo", toml_readable(conninfo.str()));
    }
}

void Importer::postgres() {
    section("[postgres]");
    const auto data_dir = value("pg_data_path");
    if (is_absolute(data_dir))
        line("data_dir", toml_readable(data_dir));
    else
        tell("pg_data_path is not an absolute path: set postgres.data_dir");

    const auto start = value("cmd_start_db");
    const auto bin_dir = program_directory(start.empty() ? value("cmd_promote_standby_to_master") : start);
    if (!bin_dir.empty() && !runs_elsewhere(start))
        line("bin_dir", toml_readable(bin_dir));
    else
        tell("set postgres.bin_dir to the directory of pg_controldata on this host; config.ini does not tell it");
    const auto replication = replication_part(nodes_.front().second);
    if (!replication.empty()) line("replication_conninfo", toml_readable(replication));
    line("slot", toml_readable(slot_pattern()));
    line("managed", "true");
}

// config.ini has the slot's name of one host, pgcm a pattern for all.
std::string Importer::slot_pattern() {
    constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789_";
    auto name = value("replication_slot_name");
    if (name.empty()) {
        tell("replication_slot_name is not given: no slots are used");
        return "";
    }
    if (name.find_first_not_of(allowed) != std::string::npos) {
        tell(fmt::format("{} is not a valid replication slot name: pgcm's own pattern is used", toml_string(name)));
        return "pgcm_{node}";
    }
    if (const auto at = local_ != nullptr ? find_word(name, local_->key) : std::string::npos; at != std::string::npos)
        return name.replace(at, local_->key.size(), "{node}");
    // A cluster of two has one standby at a time, and one slot is enough.
    if (nodes_.size() <= 2) return name;
    tell(fmt::format("one slot {} cannot serve several standbys: pgcm's own pattern is used", toml_string(name)));
    return "pgcm_{node}";
}

void Importer::timing() {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 4> keys = {{
        {"cluster_scan_period_sec", "scan_period"},
        {"timeout_to_failover_sec", "failover_after"},
        {"timeout_to_downgrade_master_sec", "conflict_after"},
        {"timeout_to_check_replication_status_after_start_sec", "follow_check_after"},
    }};
    section("[timing]");
    for (const auto& [theirs, ours] : keys) {
        const bool scan_period = ours == "scan_period";
        if (const auto* entry = given(theirs))
            line(ours, fmt::format("\"{}s\"", number(*entry, scan_period ? 1 : 0, scan_period ? 3600 : 86400)));
        else
            tell(fmt::format("{} is not given: the default is used for timing.{}", theirs, ours));
    }
}

void Importer::behaviour() {
    section("[failover]");
    line("quorum", "\"any\"");
    section("[conflict]");
    line("keep", "\"largest\"");
    section("[sync]");
    line("mode", "\"auto\"");
    section("[rejoin]");
    line("methods", "[\"rewind\", \"basebackup\"]");
    line("in_place", given("cmd_remove_db_directories") != nullptr ? "true" : "false");
}

// A command, and the text in its output that means yes.
void Importer::command(std::string_view theirs, std::string_view ours, std::string_view their_expected,
                       std::string_view our_expected) {
    const auto* entry = given(theirs);
    const auto* expected = given(their_expected);
    if (entry == nullptr) return;
    const auto carried = carry_command(entry->value);
    if (!carried.usable) {
        tell(fmt::format("{} is not carried over: {}", theirs, carried.notes.front()));
        return comment(theirs, entry->value);
    }
    for (const auto& note : carried.notes) tell(fmt::format("{}: {}", theirs, note));
    line(ours, toml_readable(carried.shell));
    if (expected != nullptr) line(our_expected, toml_readable(expected->value));
}

void Importer::serve() {
    const auto* port = given("webserver_port");
    auto address = value("webserver_address");
    if (port == nullptr) return;
    if (address.empty()) address = "0.0.0.0";
    if (address.contains(':') && !address.starts_with('[')) address = "[" + address + "]";
    section("[serve]");
    line("listen", toml_readable(fmt::format("{}:{}", address, number(*port, 1, 65535))));
}

void Importer::commands() {
    section("[commands]");
    command("cmd_get_db_status_string", "status", "cmd_success_db_status_string", "status_expect");
    command("cmd_start_db", "start");
    command("cmd_stop_db", "stop");
    command("cmd_promote_standby_to_master", "promote");
    command("cmd_pg_rewind_command", "rewind");
    command("cmd_pg_basebackup_command", "basebackup");
    command("cmd_create_db_directories", "create_dirs");
    command("cmd_remove_db_directories", "remove_dirs");
}

void Importer::unknown() {
    for (const auto& entry : main_.entries) {
        if (asked_for_.contains(&entry)) continue;
        out_ += "\n";
        tell(fmt::format("{} (line {}) is an unknown key; it is not carried over", toml_string(entry.key), entry.line));
        comment(entry.key, entry.value);
    }
}

Result<Imported> Importer::run() {
    read_nodes();
    if (error_) return fail(*error_);
    for (const auto& other : others_)
        tell_above(fmt::format("the section [{}] (line {}) is not carried over", other.name, other.line));
    members();
    postgres();
    timing();
    behaviour();
    section("[network]");
    command("cmd_get_network_status_string", "command", "cmd_success_network_status_string", "expect");
    serve();
    commands();
    unknown();
    if (error_) return fail(*error_);
    Imported imported{head_ + out_, std::move(warnings_)};
    if (const auto loaded = parse(imported.toml, "the result"); !loaded)
        imported.warnings.push_back("the result must be edited: " + loaded.error().what);
    return imported;
}

}  // namespace

Result<Imported> import_ini(std::string_view text, std::string_view path) {
    const auto sections = parse_ini(text, path);
    if (!sections) return fail(sections.error());
    return Importer{*sections, path}.run();
}

}  // namespace pgcm::config
