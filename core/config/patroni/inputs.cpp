#include "config/patroni/inputs.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/encoding.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {
namespace {

constexpr auto local_keys = std::to_array<const char*>({"scope", "name", "restapi", "bootstrap"});
constexpr auto dynamic_keys = std::to_array<const char*>(
    {"ttl", "loop_wait", "retry_timeout", "maximum_lag_on_failover", "synchronous_mode", "postgresql", "pause"});
constexpr std::size_t max_members = 256;

// patronictl capitalizes the names of its columns, and the REST API does not.
Tree column(const Tree& row, const char* of_patronictl, const char* of_api) {
    return row.value(of_patronictl, row.value(of_api, Tree{}));
}

Result<void> read_members(const Tree& rows, const std::string& name, Inputs& inputs) {
    const auto invalid = [&](std::string_view what) {
        return fail(ErrorCode::usage, fmt::format("{}: {}", name, what),
                    "while Patroni runs on all nodes, save the output of: patronictl list --format json");
    };
    if (!rows.is_array() || rows.empty()) return invalid("the list of members is empty");
    if (rows.size() > max_members) return invalid(fmt::format("more than the limit of {} members", max_members));

    for (const auto& row : rows) {
        if (!row.is_object()) return invalid("not a list of Patroni's members");
        const auto member = column(row, "Member", "name"), host = column(row, "Host", "host");
        if (!member.is_string() || !host.is_string() || host.get<std::string>().empty())
            return invalid("a member has no name or no host");

        // patronictl appends the port to all hosts or to none, and puts no brackets around an IPv6 address.
        auto address = host.get<std::string>();
        if (const auto port = row.value("port", Tree{}); port.is_string())
            address = fmt::format("[{}]:{}", address, port.get<std::string>());
        const Tree keys{{"scope", row.value("Cluster", Tree{})},
                        {"name", member},
                        {"tags", column(row, "Tags", "tags")},
                        {"postgresql", {{"connect_address", address}}}};
        inputs.members.emplace_back(name, keys);
    }
    return {};
}

// Patroni also reads these from its section postgresql, where Spilo writes them.
Tree with_identity_at_top(Tree file) {
    for (const auto* key : {"name", "scope"}) {
        if (!file.contains("postgresql") || !file["postgresql"].contains(key)) continue;
        Tree value = file["postgresql"][key];
        file["postgresql"].erase(key);
        if (!file.contains(key)) file[key] = std::move(value);
    }
    return file;
}

Result<void> read_input(const InputFile& file, Inputs& inputs) {
    const auto tree = parse_yaml(file.text, file.name);
    if (!tree) return fail(tree.error());
    if (tree->is_array()) return read_members(*tree, file.name, inputs);
    if (tree->contains("members")) return read_members(tree->at("members"), file.name, inputs);

    const auto is_there = [&](const char* key) { return tree->contains(key); };
    if (std::ranges::any_of(local_keys, is_there)) {
        inputs.files.emplace_back(file.name, with_identity_at_top(*tree));
        return {};
    }
    if (!std::ranges::any_of(dynamic_keys, is_there))
        return fail(ErrorCode::usage, file.name + ": not a file of Patroni: it has neither scope nor ttl",
                    "specify patroni.yml, and the output of patronictl show-config and patronictl list --format json");
    if (inputs.dynamic)
        return fail(ErrorCode::usage,
                    fmt::format("both {} and {} have the dynamic configuration", inputs.dynamic->name(), file.name),
                    "specify only one of them");
    inputs.dynamic.emplace(file.name, *tree);
    return {};
}

}  // namespace

bool is_patroni_file(const InputFile& file) {
    for (const auto& raw : postgres::split(file.text, '\n')) {
        const auto line = trim_spaces(raw);
        if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
        if (line.starts_with('[')) return line.size() == 1 || line[1] == '{' || line[1] == ']';
        // A key of config.ini before its first section is an error that the other import reports.
        if (line.starts_with('{') || line.starts_with("---") || line.find(':') < line.find('=')) return true;
        break;
    }
    return file.name.ends_with(".yml") || file.name.ends_with(".yaml") || file.name.ends_with(".json");
}

std::optional<Error> Inputs::error() const {
    for (const auto* documents : {&files, &members})
        for (const auto& document : *documents)
            if (document.error()) return document.error();
    return dynamic ? dynamic->error() : std::nullopt;
}

Result<Inputs> read_inputs(const std::vector<InputFile>& files) {
    Inputs inputs;
    for (const auto& file : files)
        if (const auto read = read_input(file, inputs); !read) return fail(read.error());
    if (inputs.files.empty())
        return fail(ErrorCode::usage, "none of the files is a patroni.yml, with the keys scope and name",
                    "add this host's file, such as /etc/patroni/config.yml");
    return inputs;
}

}  // namespace pgcm::config::patroni
