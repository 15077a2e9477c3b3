#include "config/patroni/addresses.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/ip/address_v6.hpp>
#include <cctype>

#include "config/encoding.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::config::patroni {

std::string HostPort::str() const {
    return host.contains(':') ? fmt::format("[{}]:{}", host, port) : host + ":" + port;
}

HostPort host_and_port(Document& document, const std::string& key, std::string_view text, std::string default_port) {
    HostPort address{"", std::move(default_port)};
    text = trim_spaces(text);

    boost::system::error_code not_v6;
    (void)boost::asio::ip::make_address_v6(text, not_v6);
    const auto colon = text.rfind(':');
    if (not_v6 && colon != std::string_view::npos && !text.ends_with(']')) {
        address.port = text.substr(colon + 1);
        text = text.substr(0, colon);
    }
    text = trim_spaces(text.substr(0, text.find(',')));
    if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
    address.host = text;

    // This also keeps "user:password@host" out of the output.
    const auto fits_host = [](unsigned char c) {
        return std::isalnum(c) != 0 || std::string_view{".-_:*%"}.find(static_cast<char>(c)) != std::string_view::npos;
    };
    if (std::ranges::all_of(address.host, fits_host) && postgres::parse_port(address.port)) return address;
    document.reject(key, "is not a valid HOST:PORT");
    return {};
}

}  // namespace pgcm::config::patroni
