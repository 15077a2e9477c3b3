#include "saved.hpp"

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "config/encoding.hpp"
#include "input.hpp"
#include "node/journal_writer.hpp"

namespace pgcm::cmd {
namespace {

constexpr std::size_t max_view_bytes = std::size_t{16} * 1024 * 1024;
constexpr std::size_t max_foreign_lines = 10'000;

Policy policy_of(const View& view) {
    Policy policy;
    policy.cluster = view.cluster;
    policy.local = view.local;
    for (const auto& node : view.nodes) {
        auto& entry = policy.nodes.emplace_back();
        entry.name = node.node;
        entry.addresses = {{node.host, node.port}};
    }
    return policy;
}

Error in_file(const std::string& path, Error error) {
    if (error.hint.empty()) error.hint = "make one with pgcm probe, or take the journal of an agent's state directory";
    error.what = input_name(path) + ": " + error.what;
    return error;
}

bool is_of_a_journal(std::string_view schema) {
    return schema == output::record_schema || schema == output::event_schema || schema == output::forced_schema ||
           schema == output::bundle_schema;
}

// Also if the line is damaged, or was reformatted.
bool is_journal_line(std::string_view line) {
    return is_of_a_journal(output::schema_of(line)) || (line.starts_with('{') && line.contains(output::record_schema));
}

Result<Saved> saved_view(const std::string& path, const std::vector<std::string>& lines, const Options& options) {
    std::string text;
    for (const auto& line : lines) {
        text += line;
        if (text.size() > max_view_bytes)
            return fail(in_file(path, {ErrorCode::usage, "the view is larger than the limit of 16MB", {}}));
    }
    const auto view = output::read_view(text);
    if (!view) return fail(in_file(path, view.error()));
    const auto config = options.configuration();
    // Without any configuration the view must do; a wrong one is told.
    if (!config && (options.config_file || options.instance)) return fail(config.error());
    auto policy = config && config->policy.cluster == view->cluster ? config->policy : policy_of(*view);
    return Saved{false, {{*view, {}, std::move(policy), 0, {}, {}}}, {}};
}

}  // namespace

Result<void> each_line(const std::vector<std::string>& paths, const TakeLine& take) {
    bool is_journal = false;
    std::size_t foreign_lines = 0;
    const auto not_a_journal = [](const std::string& path, const std::string& cause) {
        return fail(ErrorCode::usage, input_name(path) + " is not a pgcm journal: " + cause,
                    "specify journal.ndjson of a state directory, or a file from pgcm history --export FILE");
    };
    for (const auto& path : paths) {
        auto read = read_lines(path, [&](std::string_view line, bool whole) -> Result<void> {
            line = config::trim_spaces(line);
            if (is_journal_line(line))
                is_journal = true;
            else if (!line.empty() && ++foreign_lines > max_foreign_lines)
                return not_a_journal(
                    path, "it has more than the limit of " + std::to_string(max_foreign_lines) + " invalid lines");
            take(line, whole);
            return {};
        });
        if (!read) return read;
    }
    if (!is_journal && foreign_lines > 0) return not_a_journal(paths.back(), "no line is a journal entry");
    return {};
}

Result<std::vector<std::string>> journal_files(const std::string& state_dir) {
    std::vector<std::string> files;
    for (const auto& path : {node::older_journal_path(state_dir), node::journal_path(state_dir)}) {
        std::error_code error;
        if (std::filesystem::exists(path, error))
            files.push_back(path);
        else if (error)
            return fail(ErrorCode::usage, "could not read " + path + ": " + error.message(),
                        "run it as the agent's user, e.g. sudo -u postgres pgcm history");
    }
    if (files.empty())
        return fail(ErrorCode::usage, "there is no journal in " + state_dir,
                    "pgcm watch writes it on each database server; --journal FILE reads one from elsewhere");
    return files;
}

RecordReader::RecordReader(const std::string& path, const Options& options)
    : path_(input_name(path)), quiet_(options.quiet) {}

std::optional<output::JournalRecord> RecordReader::take(std::string_view line) {
    ++line_;
    const auto schema = output::schema_of(line);
    if (line.find_first_not_of(" \t\r") == std::string_view::npos ||
        (is_of_a_journal(schema) && schema != output::record_schema))
        return {};
    auto record = output::read_record(line);
    if (record) return std::move(*record);
    constexpr int enough = 3;
    if (!quiet_ && ++damaged_ <= enough)
        std::cerr << "pgcm: warning: line " << line_ << " of " << path_
                  << " is damaged and was skipped: " << record.error().what
                  << (damaged_ < enough ? "\n" : "; further damaged lines are not reported\n");
    return {};
}

Result<Saved> read_saved(const std::string& path, const Options& options) {
    std::vector<std::string> lines;
    const auto read = read_lines(path, [&](std::string_view line, bool whole) {
        lines.push_back(std::string{line} + (whole ? "\n" : ""));
        return Result<void>{};
    });
    if (!read) return fail(read.error());
    if (std::ranges::none_of(lines, is_journal_line)) return saved_view(path, lines, options);

    Saved saved{true, {}, {}};
    RecordReader reader(path, options);
    for (const auto& text : lines) {
        const auto line = config::trim_spaces(text);
        auto record = reader.take(line);
        if (!record) continue;
        saved.records.push_back(std::move(*record));
        saved.lines.emplace_back(line);
    }
    if (saved.records.empty()) return fail(in_file(path, {ErrorCode::usage, "it contains no decision record", {}}));
    return saved;
}

}  // namespace pgcm::cmd
