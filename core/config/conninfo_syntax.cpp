#include "config/conninfo_syntax.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>

namespace pgcm::config {
namespace {

bool has_further_parameters(std::string_view keyword, const std::string& value) {
    if (keyword == "password" || keyword == "sslpassword") return false;

    const bool is_socket = value.starts_with('/') || value.starts_with('@');
    const bool is_address = (keyword == "host" && !is_socket) || keyword == "hostaddr" || keyword == "port";
    if (is_address) return value.find_first_of(";=@") != std::string::npos;

    constexpr std::array signs{"password=", "pwd=", ";host=", ";port=", ";user=", ";dbname=", ";sslmode="};
    const auto lower = boost::to_lower_copy(value, std::locale::classic());
    return std::ranges::any_of(signs, [&](const char* sign) { return lower.contains(sign); });
}

}  // namespace

Result<void> check_separators(const postgres::Conninfo& conninfo) {
    for (const auto& [keyword, value] : conninfo.pairs())
        if (has_further_parameters(keyword, value))
            return fail(ErrorCode::usage,
                        fmt::format("invalid connection string: the value of {} contains other parameters", keyword),
                        "separate parameters with spaces: \"host=db1 port=5432 user=pgcm\"");
    return {};
}

}  // namespace pgcm::config
