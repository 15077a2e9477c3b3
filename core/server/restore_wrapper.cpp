#include "server/restore_wrapper.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <sstream>

namespace pgcm::server {
namespace {

// Every form begins with ": KEYWORD IN_AUTO_CONF SERVER_START ;", which the shell ignores.
std::string_view keyword_of(Restriction restriction) {
    if (restriction == Restriction::limited) return "limited_by_pgcm";
    return restriction == Restriction::skipped ? "skipped_by_pgcm" : "suspended_by_pgcm";
}

// What precedes the site's command: as it is in a suspension, otherwise as the quoted argument of a function.
constexpr std::string_view before_plain_command = " || exit 1; ", before_quoted_command = "}; pgcm '";
constexpr const char* escaped_quote = R"('\'')";

// PostgreSQL stops the server if restore_command dies by a signal or exits with more than 125, so timeout's 137 becomes
// 1. The file tells later calls of the same restriction that one has timed out. Base backups leave its directory out.
std::string limited_call(std::int64_t id) {
    return fmt::format(R"(m=pg_stat_tmp/pgcm_archive; grep -qsx {0} $m && exit 1;)"
                       R"( command -v timeout >/dev/null || exec sh -c "$1";)"
                       R"( timeout -s KILL {1} sh -c "$1"; s=$?; [ $s = 137 ] || exit $s; echo {0} >$m; exit 1)",
                       id, restore_call_limit.count());
}

}  // namespace

std::string wrapper_text(const RestoreWrapper& wrapper, WallTime expiry) {
    const auto header =
        fmt::format(": {} {:d} {} ;", keyword_of(wrapper.restriction), wrapper.in_auto_conf, wrapper.server_start);
    const auto expired = fmt::format("[ $(date +%%s) -ge {} ]", expiry.time_since_epoch() / 1s);
    if (wrapper.restriction == Restriction::suspended)
        return fmt::format("{} {}{}{}", header, expired, before_plain_command, wrapper.command);

    // The server calls it in the data directory. Elsewhere the caller is pg_rewind, which does need the archive.
    const auto body = wrapper.restriction == Restriction::limited ? limited_call(expiry.time_since_epoch() / 1ms)
                                                                  : std::string{"exit 1"};
    return fmt::format(R"({} pgcm() {{ {} || [ ! -e PG_VERSION ] && exec sh -c "$1"; {}; {}{}')", header, expired, body,
                       before_quoted_command, boost::replace_all_copy(wrapper.command, "'", escaped_quote));
}

std::optional<RestoreWrapper> parse_wrapper(std::string_view value) {
    std::istringstream header{std::string{value}};
    std::string colon;
    std::string keyword;
    RestoreWrapper wrapper;
    if (!(header >> colon >> keyword >> wrapper.in_auto_conf >> wrapper.server_start) || colon != ":") return {};

    for (const auto restriction : {Restriction::limited, Restriction::skipped, Restriction::suspended}) {
        const bool is_quoted = restriction != Restriction::suspended;
        const auto separator = is_quoted ? before_quoted_command : before_plain_command;
        const auto at = value.find(separator);
        if (keyword != keyword_of(restriction) || at == std::string_view::npos) continue;

        wrapper.restriction = restriction;
        wrapper.command = value.substr(at + separator.size());
        if (!is_quoted) return wrapper;
        if (!wrapper.command.ends_with('\'')) return {};
        wrapper.command.pop_back();
        boost::replace_all(wrapper.command, escaped_quote, "'");
        return wrapper;
    }
    return {};
}

}  // namespace pgcm::server
