#include "model/promise_tag.hpp"

#include <fmt/format.h>

#include "model/status_text.hpp"

namespace pgcm {
namespace {

constexpr std::string_view tag_prefix = "pgcm-promise:";

}  // namespace

std::string promise_tag(const Promise& promise) {
    return fmt::format("{}{}:{}", tag_prefix, status_text::plain(promise.to), promise.term);
}

Term tagged_term(std::string_view conninfo) {
    const auto start = conninfo.find(tag_prefix);
    if (start == std::string_view::npos) return 0;

    const auto rest = status_text::halves(conninfo.substr(start + tag_prefix.size()), ':').second;
    const auto term = rest.substr(0, rest.find_first_not_of("0123456789"));
    return status_text::read_number<Term>(term).value_or(0);
}

}  // namespace pgcm
