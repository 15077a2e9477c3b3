#include "model/instance_hint.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace pgcm {
namespace {

// After "pgcm", any other word is prose.
constexpr auto command_names = std::to_array<std::string_view>(
    {"alter",  "config",     "demote",       "dsn",     "elect",  "follow",      "hba",       "history", "hand-back",
     "rotate", "backup",     "restore",      "init",    "join",   "maintenance", "operation", "pause",   "pooler",
     "probe",  "promote",    "rebuild",      "recover", "remove", "restart",     "resume",    "serve",   "settings",
     "status", "switchover", "sync-standby", "upgrade", "watch",  "witness"});

}  // namespace

std::string hint_for_instance(const std::string& hint, const std::string& instance) {
    if (instance.empty()) return hint;

    const auto word_end = [&](std::size_t start) { return std::min(hint.find_first_of(" `,;:", start), hint.size()); };
    std::string adapted;
    for (std::size_t start = 0; start < hint.size();) {
        const auto end = word_end(start);
        const auto word = hint.substr(start, end - start);
        const auto separator = hint.substr(end, 1);
        start = end + 1;

        adapted += word == "pgcm-watch" ? word + "@" + instance : word;
        const bool is_command = word == "pgcm" && separator == " " &&
                                std::ranges::contains(command_names, hint.substr(start, word_end(start) - start));
        if (is_command) adapted += " -I " + instance;
        adapted += separator;
    }
    return adapted;
}

}  // namespace pgcm
