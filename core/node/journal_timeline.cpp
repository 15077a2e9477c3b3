#include "node/journal_timeline.hpp"

#include <fstream>

#include "node/journal_writer.hpp"
#include "output/read_journal.hpp"

namespace pgcm::node {

History read_history(const std::string& state_dir, std::optional<WallTime> since) {
    output::HistoryReader reader{since};
    for (const auto& path : {older_journal_path(state_dir), journal_path(state_dir)}) {
        std::ifstream file{path, std::ios::binary};
        for (std::string line; std::getline(file, line);) reader.take(line, !file.eof());
    }
    return reader.history();
}

boost::asio::awaitable<Result<std::string>> packed_timeline(std::string state_dir, std::optional<WallTime> since) {
    const auto read_timeline = [state_dir, since]() -> Result<std::string> {
        Fields fields;
        for (const auto& event : output::timeline_of(read_history(state_dir, since)))
            fields.insert(fields.end(), {format_time(event.at), event.kind, event.text});
        return pack(fields);
    };
    co_return co_await call_in_child("", read_timeline);
}

std::vector<output::TimelineEvent> unpack_timeline(const Fields& fields, const NodeName& node) {
    std::vector<output::TimelineEvent> events;
    for (std::size_t i = 0; i + 2 < fields.size(); i += 3)
        if (const auto at = parse_time(fields[i])) events.push_back({*at, node, fields[i + 1], fields[i + 2]});
    return events;
}

}  // namespace pgcm::node
