#pragma once
// The shell text by which pgcm restricts a site's restore_command for a while. Each form contains the site's command,
// and runs it unchanged after an expiry time, so that no restriction outlasts a killed pgcm for long.
#include <optional>
#include <string>
#include <string_view>

#include "model/time.hpp"

namespace pgcm::server {

enum class Restriction {
    limited,    // a call fails after restore_call_limit, and from then on all calls fail at once
    skipped,    // all calls fail at once, because the standby does not need the archive
    suspended,  // all calls fail at once, because the archive was waited for and delivered nothing
};

inline constexpr std::chrono::seconds restore_call_limit{1};

struct RestoreWrapper {
    Restriction restriction = Restriction::suspended;
    std::string command;        // the site's own
    bool in_auto_conf = false;  // where the site has set it
    std::string server_start;   // of the postmaster that ran when the restriction began
};

std::string wrapper_text(const RestoreWrapper& wrapper, WallTime expiry);
// Empty if the value is the site's own command.
std::optional<RestoreWrapper> parse_wrapper(std::string_view value);

}  // namespace pgcm::server
