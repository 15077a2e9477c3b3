// The words for what was done, and for what is under way.
#include <fmt/format.h>

#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {

std::string words(const OperationFile& file, WallTime now) {
    std::string text = printable(file.operation);
    if (!file.from.empty()) text += " of " + printable(file.from);
    if (!file.to.empty()) text += ", with " + printable(file.to);
    text += file.step == failed_step ? ": the last attempt failed" : ": at step " + printable(file.step);
    text += ", begun " + duration(std::max<nanoseconds>(now - file.started, nanoseconds{0})) + " ago";
    if (file.attempts > 1) text += fmt::format(", attempt {}", file.attempts);
    if (!file.why.empty()) text += "; " + printable(file.why);
    return file.copied ? text + "; copied: " + words(*file.copied, now) : text;
}

bool is_fresh(const Copied& copied, WallTime now) {
    return now - copied.at <= 10s;
}

std::string words(const Copied& copied, WallTime now) {
    auto text = portion(copied.done_bytes, copied.total_bytes);
    if (!is_fresh(copied, now)) return text + ", no progress for " + duration(now - copied.at);
    if (copied.done_bytes == 0 || copied.done_bytes >= copied.total_bytes || copied.took < 1s) return text;
    const auto rest = static_cast<double>(copied.total_bytes - copied.done_bytes) /
                      static_cast<double>(copied.done_bytes) * static_cast<double>(copied.took.count());
    return text + ", about " + duration(milliseconds{static_cast<std::int64_t>(rest)}) + " left";
}

std::string words(const NodeChange& change) {
    std::string text = printable(change.node.str()) + " ";
    if (change.reach != Reach::accepting) {
        text += change.reach == Reach::unknown ? "has not been probed yet" : "does not accept connections";
        if (change.reach != Reach::unknown) text += fmt::format(" ({})", name_of(change.reach));
        return text + (change.message.empty() ? "" : ": " + printable(change.message));
    }
    text += change.role == Role::unknown ? "accepts connections" : fmt::format("is {}", name_of(change.role));
    return text + (change.timeline ? ", timeline " + to_string(*change.timeline) : "");
}

std::string told(const OperationEvent& event) {
    constexpr std::string_view done = "done: ";  // the state says so
    const bool twice = event.state == EventState::done && event.text.starts_with(done);
    return printable(twice ? std::string_view{event.text}.substr(done.size()) : event.text);
}

}  // namespace pgcm::output
