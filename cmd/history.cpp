#include <iostream>
#include <nlohmann/json.hpp>

#include "commands/change_log.hpp"
#include "commands/timeline.hpp"
#include "config/subcommands.hpp"
#include "exit.hpp"
#include "failover/alerts.hpp"
#include "failover/decide.hpp"
#include "model/json_reader.hpp"
#include "moment.hpp"
#include "node/disk_writer.hpp"
#include "node/report.hpp"
#include "os/files.hpp"
#include "os/terminal.hpp"
#include "output/changes.hpp"
#include "output/human.hpp"
#include "output/json.hpp"
#include "output/read_journal.hpp"
#include "output/story.hpp"
#include "replay.hpp"
#include "report.hpp"
#include "saved.hpp"
#include "server/data_directory/operation_log.hpp"

namespace pgcm::cmd {
namespace {

using Json = nlohmann::ordered_json;

struct HistoryFlags {
    std::optional<std::string> since, journal, bundle;
    std::optional<std::size_t> explain, story;
    bool only_timeline = false, only_local = false, reports = false;

    int forms() const { return explain.has_value() + story.has_value() + bundle.has_value(); }
    // Of the decision that is wanted; 0: none.
    std::size_t number() const { return explain.value_or(story.value_or(0)); }
};

Result<std::vector<std::string>> files_of(const HistoryFlags& flags, const Options& options) {
    if (flags.journal) return std::vector<std::string>{*flags.journal};
    const auto config = options.configuration();
    if (!config) return fail(config.error());
    return journal_files(config->state_dir);
}

// `wanted_line` receives the text of the decision that the flags ask for.
Result<output::HistoryReader> read(const HistoryFlags& flags, std::optional<WallTime> since, const Options& options,
                                   std::string* wanted_line = nullptr) {
    const auto files = files_of(flags, options);
    if (!files) return fail(files.error());
    output::HistoryReader reader(since, flags.number());
    const auto read = each_line(*files, [&](std::string_view line, bool whole) {
        if (wanted_line != nullptr && !reader.wanted()) *wanted_line = line;
        reader.take(line, whole);
    });
    if (!read) return fail(read.error());
    return reader;
}

// One decision with all that it was made from.
std::string explanation(const output::JournalRecord& record, std::string_view line, std::size_t number,
                        const Options& options) {
    const bool same = replay_record(record, line).same();
    if (!options.for_people()) {
        Json document{{"schema", "pgcm.explanation/1"}, {"number", number}, {"decided_again_the_same", same}};
        document["record"] = read_ordered_json(output::write_record(record));
        document["decision"] =
            read_ordered_json(output::decision_json(record.decision, record.view.at, output::Layout::line));
        return document.dump(2, ' ', true);
    }
    const auto style = options.style();
    const auto alerts = failover::assess(record.view, record.policy);
    const auto verdict = failover::verdict(record.view, alerts);
    auto text = "decision " + std::to_string(number) + (record.event.empty() ? "" : ", because of: " + record.event);
    text += "\n\n" + output::status_table(record.view, alerts, verdict, record.policy, style) + "\n";
    text += output::state_text(record.state, record.view.at, style) + "\n";
    text += output::decision_text(record.decision, style);
    return text + "\n" +
           (same ? "This version decides the same.\n" : "This version decides otherwise: pgcm elect --replay\n");
}

// For tests/stories. It decides what this version decides.
std::string story(const output::JournalRecord& record, std::size_t number) {
    const auto plain = output::plain(record);
    const auto decision = failover::decide(plain.view, plain.state, plain.policy);
    const auto head = "# Decision " + std::to_string(number) + " of a journal, by pgcm " PGCM_VERSION ". " +
                      "Say here what it shows.\n";
    return head + output::write_story(plain) +
           "----\nat ask: " + output::ending(decision, plain.view.at, plain.policy.quorum == Quorum::majority);
}

// Of --explain and --story.
Result<int> tell_one(const HistoryFlags& flags, const Options& options) {
    const auto number = flags.number();
    std::string line;
    const auto reader = read(flags, {}, options, &line);
    if (!reader) return fail(reader.error());
    if (!reader->wanted())
        return fail(ErrorCode::usage,
                    "there is no decision " + std::to_string(number) + " in the journal, which has " +
                        std::to_string(reader->history().decisions),
                    "pgcm history shows the numbers");
    if (const auto untold = output::untold(*reader->wanted()); flags.story && !untold.empty())
        return fail(ErrorCode::usage,
                    "decision " + std::to_string(number) + " depends on " + untold + ", which a story cannot express",
                    "pgcm history --export keeps it whole, and pgcm elect --replay decides it again");
    return print(flags.story ? story(*reader->wanted(), number)
                             : explanation(*reader->wanted(), line, number, options));
}

std::optional<WallTime> time_of(std::string_view line) {
    const auto schema = output::schema_of(line);
    if (schema == output::record_schema) {
        const auto record = output::read_record(line);
        return record ? std::optional(record->view.taken_at) : std::nullopt;
    }
    if (schema == output::event_schema) {
        const auto operation_event = output::read_event(line);
        return operation_event ? std::optional(operation_event->at) : std::nullopt;
    }
    const auto forced = output::read_forced(line);
    return forced ? std::optional(forced->at) : std::nullopt;
}

// The journal's lines as they are, after a first line that tells where they come from.
Result<int> write_bundle(const HistoryFlags& flags, std::optional<WallTime> since, const Options& options) {
    const auto files = files_of(flags, options);
    if (!files) return fail(files.error());
    Json head{{"schema", output::bundle_schema},
              {"made_at", format_time(options.clock.wall())},
              {"pgcm", PGCM_VERSION},
              {"libraries", library_versions()}};
    const auto config = options.configuration();
    head["configuration"] = config ? node::configuration_for_strangers(*config) : Json(nullptr);
    std::string text = head.dump(-1, ' ', true, Json::error_handler_t::replace) + "\n";
    std::size_t lines = 0, damaged = 0;
    const auto read = each_line(*files, [&](std::string_view line, bool) {
        if (line.empty() || output::schema_of(line) == output::bundle_schema) return;
        const auto at = time_of(line);
        if (!at) ++damaged;
        if (at && (!since || *at >= *since)) text += std::string(line) + "\n", ++lines;
    });
    if (!read) return fail(read.error());
    if (!options.quiet && damaged > 0)
        std::cerr << "pgcm: warning: " << damaged << " lines of the journal could not be read and are left out\n";
    if (*flags.bundle == "-") return print(text);
    // A new file, which nobody else may read: it tells much about a cluster, and an older one may be open to all.
    const auto fresh = *flags.bundle + ".new";
    auto written = remove_file(fresh);
    if (written) written = write_file(fresh, text);
    if (written) written = rename_durably(fresh, *flags.bundle);
    if (!written) return fail(written.error());
    if (!options.quiet)
        std::cerr << "pgcm: " << lines << " lines are in " << *flags.bundle
                  << "; pgcm elect --replay decides them again\n";
    return done;
}

struct ClusterHistory {
    output::ClusterTimeline timeline;
    ChangeRecords changes;
};

// The journal is read first: connecting gives up the rights of root.
Result<ClusterHistory> history_of_cluster(const History& local, const HistoryFlags& flags,
                                          std::optional<WallTime> since, const Options& options) {
    ClusterHistory all;
    all.timeline.merge(output::timeline_of(local));
    if (flags.journal) return all;

    const auto config = flags.only_local ? options.configuration() : configuration_to_change(options, false);
    if (!config) return fail(config.error());
    all.changes = commands::local_changes(config->state_dir, since);
    if (!flags.only_local) {
        operation::BlockingCluster cluster{*config};
        cluster.probe();
        all.changes = commands::with_published_changes(std::move(all.changes), cluster, since);
        if (flags.only_timeline || options.for_people()) {
            const auto others = commands::timeline_of_others(cluster, since);
            all.timeline.merge(others.events);
            all.timeline.missing = others.missing;
        }
    }
    all.timeline.merge(output::timeline_of(all.changes));
    return all;
}

Result<int> show(const History& local, const HistoryFlags& flags, std::optional<WallTime> since,
                 const Options& options) {
    using output::Layout;
    const auto all = history_of_cluster(local, flags, since, options);
    if (!all) return fail(all.error());

    if (!options.for_people()) {
        const auto document = flags.only_timeline ? output::timeline_json(all->timeline, Layout::indented)
                                                  : output::history_json(local, Layout::indented);
        return print(flags.journal ? document : output::with_changes(document, all->changes));
    }

    const auto timeline = output::timeline_text(all->timeline, options.style());
    const auto details = output::history_text(local, options.style());
    if (flags.only_timeline) return print(timeline);
    if (flags.journal || flags.only_local) return print(details);
    // The details would push it off the screen.
    if (at_terminal(Stream::output))
        return print(timeline + "\n`pgcm history --local` shows each decision of this node.");
    return print("All nodes:\n" + timeline + "\n" + details);
}

Result<int> run(const HistoryFlags& flags, const Options& options) {
    std::optional<WallTime> since;
    if (flags.since) {
        since = parse_moment(*flags.since, options.clock.wall());
        if (!since)
            return fail(ErrorCode::usage, "--since: \"" + *flags.since + "\" is neither a duration nor a time",
                        "write 2h, 2026-11-26T17:01:00Z or '2026-11-26 19:01+02'; the default time zone is UTC");
    }
    if (flags.forms() > 1)
        return fail(ErrorCode::usage, "--explain, --story and --export contradict each other", "give one of them");
    if (flags.forms() > 0 && flags.only_timeline)
        return fail(ErrorCode::usage, "--timeline cannot be used with --explain, --story or --export",
                    "omit one of them");
    if (flags.reports && (flags.forms() > 0 || flags.only_timeline || flags.only_local || flags.journal))
        return fail(ErrorCode::usage, "--report can be used only with --since", "omit the other options");
    if (flags.reports) return gather_report(since, options).and_then([](const auto& report) { return print(report); });
    if (flags.explain || flags.story) return tell_one(flags, options);
    if (flags.bundle) return write_bundle(flags, since, options);
    const auto reader = read(flags, since, options);
    if (!reader) return fail(reader.error());
    return show(reader->history(), flags, since, options);
}

}  // namespace

Command add_history(CLI::App& app, Options& options) {
    auto* command =
        app.add_subcommand("history", "Show the failovers and changes of the cluster, and this node's journal");
    auto flags = std::make_shared<HistoryFlags>();
    command->add_option("--since", flags->since, "Only entries since: 2h, or 2026-11-26T17:01:00Z")->type_name("WHEN");
    command->add_flag("--timeline", flags->only_timeline, "Only the timeline: the main events of all reachable nodes");
    command->add_flag("--local", flags->only_local, "Only this node's journal; connect to no server");
    command->add_option("--explain", flags->explain, "One decision in full, by its number")->type_name("N");
    command->add_option("--story", flags->story, "One decision as a story for pgcm's tests")->type_name("N");
    command->add_option("--export", flags->bundle, "Export the journal to a file, for a replay; - is standard output")
        ->type_name("FILE");
    command->add_flag("--report", flags->reports, "Print what a bug report needs, from all nodes that answer");
    command->add_option("--journal", flags->journal, "Read this journal or bundle; - is standard input")
        ->type_name("FILE");
    return {command, [flags, &options] { return run(*flags, options); }};
}

}  // namespace pgcm::cmd
