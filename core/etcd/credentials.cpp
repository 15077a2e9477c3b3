#include "etcd/credentials.hpp"

#include <fmt/format.h>

#include "config/values.hpp"
#include "os/files.hpp"

namespace pgcm::etcd {

Result<Credentials> read_credentials(const std::string& path) {
    const auto refuse = [&](const std::string& cause) {
        return fail(ErrorCode::usage, fmt::format("could not use lease.auth_file \"{}\": {}", path, cause));
    };
    constexpr std::size_t max_bytes = 4096;
    const auto content = read_whole(path, max_bytes, Pipe::passed_over);
    if (!content) return refuse(content.error().message());

    constexpr std::uint32_t others_may_read = 04;
    if (const auto facts = facts_of(path); facts && (facts->ownership.mode & others_may_read) != 0)
        return refuse("all users can read it; chmod 0600 it");

    constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
    std::string_view line = *content;
    if (line.starts_with(byte_order_mark)) line.remove_prefix(byte_order_mark.size());
    line = line.substr(0, line.find_last_not_of("\r\n") + 1);

    const auto colon = line.find(':');
    const bool is_one_line = line.size() <= max_bytes && line.find_first_of("\r\n") == std::string_view::npos;
    if (colon == 0 || colon == std::string_view::npos || !is_one_line || !config::is_utf8(line))
        return refuse("it must have one line of UTF-8 text, user:password");
    return Credentials{std::string{line.substr(0, colon)}, std::string{line.substr(colon + 1)}};
}

}  // namespace pgcm::etcd
