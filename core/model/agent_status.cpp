#include "model/agent_status.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "model/promise.hpp"
#include "model/version.hpp"

namespace pgcm {
namespace {

constexpr std::string_view resumed_key = "resumed", rotation_key = "rotation";

std::string resumed_value(WallTime since) {
    return std::to_string(std::chrono::floor<milliseconds>(since).time_since_epoch().count());
}

}  // namespace

std::string encode_status_text(std::string_view text, std::size_t most) {
    constexpr std::string_view reserved = "%+*|\\";
    std::string value;
    for (const char c : text) {
        const bool is_plain = c >= ' ' && c <= '~' && !reserved.contains(c);
        const auto piece =
            is_plain ? std::string(1, c == ' ' ? '+' : c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
        if (value.size() + piece.size() > most) break;
        value += piece;
    }
    return value;
}

std::string decode_status_text(std::string_view value) {
    std::string text;
    while (!value.empty()) {
        unsigned char byte = 0;
        const auto digits = value.substr(1, 2);
        const bool is_escape = value.front() == '%' && digits.size() == 2 &&
                               std::from_chars(digits.data(), digits.data() + 2, byte, 16).ptr == digits.data() + 2;
        if (is_escape)
            text += static_cast<char>(byte);
        else
            text += value.front() == '+' ? ' ' : value.front();
        value.remove_prefix(is_escape ? 3 : 1);
    }
    return text;
}

std::string with_status_value(std::string message, std::string_view key, std::string_view value) {
    if (value.empty()) return message;
    if (word_in(message).empty()) message += " |";
    return fmt::format("{} {}={}", message, key, value);
}

std::string_view status_value(std::string_view message, std::string_view key) {
    const auto prefix = std::string{" "}.append(key).append("=");
    const auto at = message.find(prefix);
    if (at == std::string_view::npos) return {};

    const auto rest = message.substr(at + prefix.size());
    return rest.substr(0, rest.find(' '));
}

std::vector<std::string_view> status_messages(const NodeName& node, const View& view) {
    const auto session = agent_session(node);
    const auto system = cluster_system(view);
    std::vector<std::string_view> messages;
    for (const auto* server : view.servers()) {
        if (server->reach != Reach::accepting || other_system(*server, system)) continue;
        if (const auto found = server->rules.find(session); found != server->rules.end())
            messages.emplace_back(found->second);
    }
    messages.erase(std::unique(messages.begin(), messages.end()), messages.end());  // most servers show the same
    return messages;
}

std::string with_agent_version(std::string message) {
    return with_status_value(std::move(message), "version", release_version());
}

std::string_view agent_version(const NodeName& node, const View& view) {
    const auto messages = status_messages(node, view);
    if (messages.empty()) return {};
    const auto version = status_value(messages.front(), "version");
    return version.empty() ? "0.1.0" : version;  // which did not tell it
}

std::string with_unfinished_rotation(std::string message, std::string_view cause) {
    constexpr std::size_t longest_cause = 80;
    return with_status_value(std::move(message), rotation_key, encode_status_text(cause, longest_cause));
}

std::optional<std::string> unfinished_rotation(const View& view) {
    for (const auto& node : view.nodes) {
        if (!accepts_as(Role::primary, node)) continue;
        for (const auto message : status_messages(node.node, view))
            if (const auto cause = status_value(message, rotation_key); !cause.empty())
                return decode_status_text(cause);
    }
    return std::nullopt;
}

std::string with_resumed(std::string message, WallTime since) {
    return with_status_value(std::move(message), resumed_key, resumed_value(since));
}

bool reports_resumed(const NodeName& node, const Pause& pause, const View& view) {
    const auto value = resumed_value(pause.since);
    return std::ranges::any_of(status_messages(node, view),
                               [&](std::string_view message) { return status_value(message, resumed_key) == value; });
}

bool any_agent_reports_resumed(const Pause& pause, const View& view) {
    return std::ranges::any_of(view.servers(),
                               [&](const Observation* server) { return reports_resumed(server->node, pause, view); });
}

}  // namespace pgcm
