#pragma once
// Items of an agent's status message, such as "resumed=1766745600000". Agents ignore items that they do not know.
#include <string>
#include <string_view>
#include <vector>

#include "model/view.hpp"

namespace pgcm {

// In a data directory; see TimerRun. Backups and pg_rewind skip this folder.
inline constexpr std::string_view timer_run_file = "pg_stat_tmp/pgcm_timer";

// Any text as a value of at most `most` bytes, cut if needed; and its inverse.
std::string encode_status_text(std::string_view text, std::size_t most);
std::string decode_status_text(std::string_view value);

// An empty value adds nothing. A value has no space, and neither "*/" nor "|".
std::string with_status_value(std::string message, std::string_view key, std::string_view value);
// Empty: the message has no such item.
std::string_view status_value(std::string_view message, std::string_view key);

// The status message of that node's agent, as each server of the cluster shows it. They point into the view.
std::vector<std::string_view> status_messages(const NodeName& node, const View& view);

std::string with_agent_version(std::string message);
// Empty: no server shows that agent.
std::string_view agent_version(const NodeName& node, const View& view);

// Why `pgcm rotate` is not complete. The primary's agent reports it; an empty cause adds nothing.
std::string with_unfinished_rotation(std::string message, std::string_view cause);
std::optional<std::string> unfinished_rotation(const View& view);

// PROTOCOL.md, "Pause": the pause that begins at `since` is over for the agent with this status message.
std::string with_resumed(std::string message, WallTime since);
bool reports_resumed(const NodeName& node, const Pause& pause, const View& view);
bool any_agent_reports_resumed(const Pause& pause, const View& view);

}  // namespace pgcm
