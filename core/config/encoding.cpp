#include "config/encoding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/locale/encoding_utf.hpp>

namespace pgcm::config {
namespace {

constexpr auto unicode_spaces = std::to_array<std::string_view>(
    {" ",      "\t",     "\n",     "\r",     "\f",     "\v",     "\xC2\x85", "\u00A0", "\u1680",
     "\u2000", "\u2001", "\u2002", "\u2003", "\u2004", "\u2005", "\u2006",   "\u2007", "\u2008",
     "\u2009", "\u200A", "\u2028", "\u2029", "\u202F", "\u205F", "\u3000"});

char16_t code_unit(std::string_view bytes, std::size_t index, bool big_endian) {
    const auto first = static_cast<unsigned char>(bytes[2 * index]);
    const auto second = static_cast<unsigned char>(bytes[2 * index + 1]);
    return static_cast<char16_t>(big_endian ? first * 256 + second : second * 256 + first);
}

bool begins_as_utf16(std::string_view bytes, bool big_endian) {
    if (bytes.size() < 4) return false;
    const auto is_ascii = [](char16_t unit) { return unit > 0 && unit < 0x80; };
    const auto first = code_unit(bytes, 0, big_endian);
    return (first == u'\uFEFF' || is_ascii(first)) && is_ascii(code_unit(bytes, 1, big_endian));
}

}  // namespace

bool is_utf16(std::string_view bytes) {
    return begins_as_utf16(bytes, false) || begins_as_utf16(bytes, true);
}

Result<std::string> to_utf8(std::string bytes, std::string_view path) {
    if (is_utf16(bytes)) {
        const Error invalid{ErrorCode::usage, fmt::format("could not read {}: invalid UTF-16", path),
                            "save the file as UTF-8"};
        if (bytes.size() % 2 != 0) return fail(invalid);

        const bool big_endian = begins_as_utf16(bytes, true);
        std::u16string units(bytes.size() / 2, u'\0');
        for (std::size_t i = 0; i < units.size(); ++i) units[i] = code_unit(bytes, i, big_endian);
        try {
            bytes = boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
        } catch (const boost::locale::conv::conversion_error&) {
            return fail(invalid);
        }
    }

    constexpr std::string_view byte_order_mark = "\uFEFF";
    if (bytes.starts_with(byte_order_mark)) bytes.erase(0, byte_order_mark.size());
    return bytes;
}

std::string_view trim_spaces(std::string_view text) {
    for (auto before = text.size() + 1; text.size() < before;) {
        before = text.size();
        for (const auto space : unicode_spaces) {
            if (text.starts_with(space)) text.remove_prefix(space.size());
            if (text.ends_with(space)) text.remove_suffix(space.size());
        }
    }
    return text;
}

}  // namespace pgcm::config
