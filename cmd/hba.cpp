// hba list, hba add and hba remove.
#include "hba.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "commands/hba.hpp"
#include "output/units.hpp"

namespace pgcm::cmd {
namespace {

std::string hba_source_name(commands::HbaSource source) {
    if (source == commands::HbaSource::pgcm) return "pgcm";
    return source == commands::HbaSource::cluster ? "cluster" : "file";
}

// Nodes with the same entries share a table. pgcm's own entries are summarized in one row.
std::string hba_tables(const std::vector<commands::HbaFile>& files, const output::Style& style) {
    struct Group {
        std::string nodes, text;
    };
    std::vector<Group> groups;
    for (const auto& file : files) {
        output::Table table{{">NUMBER", "SOURCE", "ENTRY"}};
        bool has_own = false;
        for (const auto& line : file.lines.value_or(std::vector<commands::HbaLine>{})) {
            const bool is_own = line.source == commands::HbaSource::pgcm;
            if (is_own && std::exchange(has_own, true)) continue;
            table.add({line.number > 0 ? std::to_string(line.number) : "", hba_source_name(line.source),
                       is_own ? "(pgcm's roles, from the members)" : output::printable(line.text)});
        }

        const auto text = file.lines ? table.str(style) : output::printable(file.lines.error().what) + "\n";
        if (const auto same = std::ranges::find(groups, text, &Group::text); same != groups.end())
            same->nodes += ", " + file.node.str();
        else
            groups.push_back({file.node.str(), text});
    }

    std::string text;
    for (const auto& group : groups)
        text += (text.empty() ? "" : "\n") + output::printable(group.nodes) + ":\n" + group.text;
    return text;
}

std::string hba_json(const std::vector<commands::HbaFile>& files) {
    using Document = nlohmann::ordered_json;
    Document document{{"schema", "pgcm.hba/1"}};
    for (const auto& file : files) {
        Document node{{"name", file.node.str()}, {"error", nullptr}, {"entries", Document::array()}};
        if (!file.lines) node["error"] = file.lines.error().what;
        for (const auto& line : file.lines.value_or(std::vector<commands::HbaLine>{}))
            node["entries"].push_back({{"number", line.number > 0 ? Document(line.number) : Document()},
                                       {"source", hba_source_name(line.source)},
                                       {"entry", line.text}});
        document["nodes"].push_back(std::move(node));
    }
    return document.dump(2, ' ', false, Document::error_handler_t::replace);
}

Result<int> print_hba(const Options& options) {
    const auto files = configuration_to_change(options, false).and_then(commands::list_hba);
    if (!files) return fail(files.error());
    return print(options.for_people() ? hba_tables(*files, options.style()) : hba_json(*files));
}

struct HbaArguments {
    std::vector<std::string> words;
    std::optional<int> position;
    ChangeOptions flags;
};

Result<int> edit_hba(bool removes, const HbaArguments& arguments, const Options& options) {
    const auto config = configuration_to_change(options, false);
    if (!config) return fail(config.error());

    commands::HbaRequest request{{removes, "", arguments.position}, arguments.flags.dry_run, progress(options)};
    for (const auto& word : arguments.words) request.edit.entry += word + " ";
    request.note_values = options.note_values;
    request.agree = [&](const std::string& plan) { return arguments.flags.confirm(options, plan); };
    if (auto locked = arguments.flags.lock_cluster(*config, "hba"); !locked) return fail(locked.error());
    const auto report = commands::change_hba(*config, request);
    if (!report) return fail(report.error());
    return tell_steps(*report, options);
}

}  // namespace

Command add_hba(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("hba", "List or change the entries of pg_hba.conf on all nodes");
    command->add_subcommand("list", "Print the entries of each node, in the order in which they match");
    auto* adds = command->add_subcommand("add", "Add an entry on all nodes");
    auto* removes = command->add_subcommand("remove", "Remove an entry on all nodes");

    auto arguments = std::make_shared<HbaArguments>();
    adds->add_option("entry", arguments->words, "A line of pg_hba.conf")->type_name("ENTRY")->required();
    adds->add_option("--position", arguments->position, "Its number among the cluster's entries (default: the last)")
        ->type_name("NUMBER");
    removes->add_option("entry", arguments->words, "Its text, or its number in pgcm hba list")
        ->type_name("ENTRY")
        ->required();
    for (auto* part : {adds, removes}) arguments->flags.add_to(*part, true);

    return {command, [=, &options] {
                if (adds->parsed() || removes->parsed()) return edit_hba(removes->parsed(), *arguments, options);
                return print_hba(options);
            }};
}

}  // namespace pgcm::cmd
