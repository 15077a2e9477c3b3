#pragma once
// One line a change on standard error: for people, or as JSON with stable keys. Never waits for the reader: when the
// pipe is full, the oldest lines are dropped.
#include <map>
#include <memory>
#include <mutex>

#include "config/config.hpp"
#include "model/facts.hpp"

namespace spdlog {
class logger;
}

namespace pgcm::node {

enum class Level { debug, info, warning, error };

class Log {
  public:
    // `verbosity`: -1 only errors, 0 changes, 1 and more: debug too.
    Log(config::LogFormat format, int verbosity, const Clock& clock, std::string instance = {});
    ~Log();  // what was said is written first

    // `event` is the stable key of what happened ("decision", "operation", ...), `text` the sentence. A warning or an
    // error that keeps recurring is written less and less often.
    void say(Level level, std::string_view event, std::string_view text, const Facts& facts = {});

  private:
    struct Repeats {
        BootTime last_at;
        unsigned count = 0;
    };
    bool is_too_frequent(std::string_view text);

    std::mutex mutex_;
    std::map<std::string, Repeats> repeats_;  // by text
    config::LogFormat format_;
    Level least_;
    const Clock& clock_;
    std::string instance_;  // for the commands in hints
    std::shared_ptr<spdlog::logger> logger_;
};

}  // namespace pgcm::node
