#include "node/log.hpp"

#include <spdlog/async.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>

#include <bit>
#include <nlohmann/json.hpp>

#include "model/instance_hint.hpp"
#include "os/service_manager.hpp"
#include "output/units.hpp"

namespace pgcm::node {
namespace {

constexpr std::size_t longest_backlog = 4096;

// RFC 3339 in UTC, with milliseconds.
std::string stamp(WallTime time) {
    const auto text = format_time(time);
    return text.substr(0, text.size() - 4) + "Z";
}

std::string json_line(const std::string& time, Level level, std::string_view event, std::string_view text,
                      const Facts& facts) {
    nlohmann::ordered_json line{{"time", time}, {"level", name_of(level)}, {"event", event}, {"text", text}};
    for (const auto& [key, value] : facts) std::visit([&, &name = key](const auto& v) { line[name] = v; }, value);
    return line.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

std::string text_line(const std::string& time, Level level, std::string_view event, std::string_view text,
                      const Facts& facts) {
    std::string line = fmt::format("{} {:<7} {}: {}", time, name_of(level), event, output::printable(text));
    for (const auto& [key, value] : facts) {
        nlohmann::json shown;
        std::visit([&](const auto& v) { shown = v; }, value);
        if (shown.is_string()) shown = output::printable(shown.get<std::string>());
        line += fmt::format(" {}={}", key, shown.dump());
    }
    return line;
}

spdlog::level::level_enum spdlog_level(Level level) {
    switch (level) {
        case Level::debug: return spdlog::level::debug;
        case Level::info: return spdlog::level::info;
        case Level::warning: return spdlog::level::warn;
        case Level::error: return spdlog::level::err;
    }
    return spdlog::level::info;
}

// Where the service manager wants the lines.
class Sink : public spdlog::sinks::base_sink<std::mutex> {
    void sink_it_(const spdlog::details::log_msg& message) override {
        const auto severity = message.level >= spdlog::level::err    ? Severity::critical
                              : message.level == spdlog::level::warn ? Severity::warning
                                                                     : Severity::notice;
        const std::string line{message.payload.data(), message.payload.size()};
        if (!tell_log(severity, line)) std::fputs((line + '\n').c_str(), stderr);
    }
    void flush_() override { std::fflush(stderr); }
};

}  // namespace

Log::Log(config::LogFormat format, int verbosity, const Clock& clock, std::string instance)
    : format_(format),
      least_(verbosity < 0    ? Level::error
             : verbosity == 0 ? Level::info
                              : Level::debug),
      clock_(clock),
      instance_(std::move(instance)) {
    spdlog::init_thread_pool(longest_backlog, 1);
    logger_ = spdlog::create_async_nb<Sink>("pgcm");
    logger_->set_level(spdlog::level::trace);
    logger_->flush_on(spdlog::level::trace);
}

Log::~Log() {
    logger_.reset();
    spdlog::shutdown();
}

bool Log::is_too_frequent(std::string_view text) {
    const std::lock_guard lock{mutex_};
    const auto now = clock_.now();
    std::erase_if(repeats_, [&](const auto& entry) { return now > entry.second.last_at + 5s; });

    auto& repeats = repeats_[std::string{text}];
    repeats = {now, repeats.count + 1};
    return repeats.count > 4 && !std::has_single_bit(repeats.count);
}

void Log::say(Level level, std::string_view event, std::string_view text, const Facts& facts) {
    if (level < least_ || ((level >= Level::warning || facts.empty()) && is_too_frequent(text))) return;
    const auto time = stamp(clock_.wall());
    const auto message = hint_for_instance(std::string{text}, instance_);
    auto shown = facts;
    for (auto& [key, value] : shown)
        if (auto* hint = std::get_if<std::string>(&value); hint != nullptr && key == "hint")
            *hint = hint_for_instance(*hint, instance_);

    logger_->log(spdlog_level(level), "{}",
                 format_ == config::LogFormat::json ? json_line(time, level, event, message, shown)
                                                    : text_line(time, level, event, message, shown));
}

}  // namespace pgcm::node
