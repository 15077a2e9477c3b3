#include "commands/parameter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/replace.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <optional>
#include <vector>

#include "config/key_hints.hpp"
#include "os/invocation.hpp"
#include "postgres/session.hpp"

namespace pgcm::commands {
namespace {

bool is_among(std::string_view name, std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, name);
}

// ALTER SYSTEM quotes each argument of these lists (GUC_LIST_QUOTE), so each element must be an argument of its own.
bool lists_libraries(std::string_view name) {
    return is_among(name, {"local_preload_libraries", "session_preload_libraries", "shared_preload_libraries",
                           "oauth_validator_libraries", "output_plugin_libraries"});
}
bool lists_identifiers(std::string_view name) {
    return is_among(name, {"search_path", "temp_tablespaces"});
}

// Splits at the commas outside of double quotes.
std::vector<std::string> split_list(std::string_view list) {
    std::vector<std::string> elements(1);
    bool quoted = false;
    for (const char character : list) {
        if (character == '"') quoted = !quoted;
        if (character == ',' && !quoted)
            elements.emplace_back();
        else
            elements.back() += character;
    }
    return elements;
}

// Returns nothing if the element is missing or its quotes do not match.
std::optional<std::string> unquote_element(std::string element, bool is_identifier) {
    boost::trim(element);
    if (element.size() >= 2 && element.starts_with('"') && element.ends_with('"')) {
        const auto inner = element.substr(1, element.size() - 2);
        if (boost::replace_all_copy(inner, "\"\"", "").find('"') != std::string::npos) return std::nullopt;
        return boost::replace_all_copy(inner, "\"\"", "\"");
    }
    if (element.empty() || element.contains('"')) return std::nullopt;
    return is_identifier ? boost::to_lower_copy(element, std::locale::classic()) : element;
}

Result<std::string> sql_value(const Parameter& parameter) {
    const auto& name = parameter.name;
    const auto& value = parameter.value;
    const bool is_list = lists_libraries(name) || lists_identifiers(name);
    if (!is_list || value.empty()) return postgres::Session::quote_literal(value);

    std::string arguments;
    for (const auto& text : split_list(value)) {
        const auto element = unquote_element(text, lists_identifiers(name));
        if (!element || (element->empty() && lists_libraries(name)))
            return fail(ErrorCode::usage, fmt::format("invalid list for {}: {}", name, value),
                        "remove empty elements and unmatched double quotes");
        arguments += (arguments.empty() ? "" : ", ") + postgres::Session::quote_literal(*element);
    }
    return arguments;
}

// Only if the whole value is one quoted string: 'a' 'b' may be a shell command.
std::string without_quotes(const std::string& value) {
    if (value.size() < 2 || !value.starts_with('\'') || !value.ends_with('\'')) return value;
    const auto inner = value.substr(1, value.size() - 2);
    if (boost::replace_all_copy(inner, "''", "").find('\'') != std::string::npos) return value;
    return boost::replace_all_copy(inner, "''", "'");
}

}  // namespace

Result<Parameter> parse_parameter(const std::string& argument) {
    const auto equals = argument.find('=');
    const auto name = boost::to_lower_copy(argument.substr(0, equals), std::locale::classic());
    const bool is_name =
        !name.empty() && name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") == std::string::npos;
    if (equals == std::string::npos || !is_name)
        return fail(ErrorCode::usage, fmt::format("invalid argument \"{}\": expected SETTING=VALUE", argument),
                    "for example: pgcm settings max_connections=200");
    if (is_node_specific(name))
        return fail(ErrorCode::usage,
                    fmt::format("cannot set {} on all nodes: it is specific to each node, or maintained by pgcm", name),
                    name == "port" ? "" : config::how_to_set_own_key(name).value_or(""));

    Parameter parameter{name, without_quotes(argument.substr(equals + 1))};
    if (const auto statement = set_statement(parameter); !statement) return fail(statement.error());
    return parameter;
}

Result<Parameter> parse_reset(const std::string& name) {
    if (name.contains('='))
        return fail(ErrorCode::usage, fmt::format("invalid argument \"{}\": --reset takes no value", name),
                    "for example: pgcm settings --reset work_mem");
    return parse_parameter(name + "=").transform([](const Parameter& parsed) {
        return Parameter{parsed.name, "", true};
    });
}

bool weakens_durability(const Parameter& parameter) {
    const auto value = boost::to_lower_copy(parameter.value, std::locale::classic());
    return is_among(parameter.name, {"synchronous_commit", "fsync"}) && !parameter.resets &&
           !is_among(value, {"on", "true", "yes", "1", "remote_apply"});
}

std::string shown_value(const Parameter& parameter) {
    return names_secret(parameter.name) && !parameter.value.empty() ? "********" : without_secrets(parameter.value);
}

bool is_node_specific(std::string_view name) {
    const bool of_host = is_among(name, {"data_directory", "config_file", "hba_file", "ident_file", "external_pid_file",
                                         "cluster_name", "listen_addresses", "port", "unix_socket_directories",
                                         "log_directory", "log_filename", "stats_temp_directory"});
    const bool of_pgcm =
        is_among(name, {"primary_conninfo", "primary_slot_name", "recovery_min_apply_delay",
                        "synchronous_standby_names", "synchronized_standby_slots", "sync_replication_slots",
                        "hot_standby_feedback", "wal_retrieve_retry_interval"});
    const bool of_session =
        name.starts_with("tcp_") ||
        is_among(name, {"transaction_isolation", "transaction_read_only", "transaction_deferrable"});
    return of_host || of_pgcm || of_session;
}

bool limits_replay(std::string_view name) {
    return is_among(name, {"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions",
                           "max_locks_per_transaction"});
}

bool is_empty_library_list(const Parameter& parameter) {
    if (parameter.name == "output_plugin_libraries") return false;  // its default is not empty
    return !parameter.resets && lists_libraries(parameter.name) && boost::trim_copy(parameter.value).empty();
}

Result<std::string> set_statement(const Parameter& parameter) {
    if (parameter.resets || is_empty_library_list(parameter)) return reset_statement(parameter.name);
    const auto value = sql_value(parameter);
    if (!value) return fail(value.error());
    return fmt::format("ALTER SYSTEM SET \"{}\" = {}", parameter.name, *value);
}

std::string reset_statement(std::string_view name) {
    return fmt::format("ALTER SYSTEM RESET \"{}\"", name);
}

}  // namespace pgcm::commands
