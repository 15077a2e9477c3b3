#include "os/listener.hpp"

#include <fmt/core.h>

#include <charconv>

namespace pgcm {

std::unexpected<Error> no_address(std::string_view address, std::string_view why) {
    return fail(ErrorCode::usage, fmt::format("invalid listen address \"{}\": {}", address, why),
                "use host:port, [IPv6 address]:port, or unix:/path");
}

Result<HostPort> host_and_port(std::string_view address) {
    const auto colon = address.rfind(':');
    if (colon == std::string_view::npos) return no_address(address, "the port is missing");
    std::string_view host = address.substr(0, colon);
    const std::string_view port = address.substr(colon + 1);
    std::uint16_t number = 0;
    const auto [end, problem] = std::from_chars(port.data(), port.data() + port.size(), number);
    if (problem != std::errc() || end != port.data() + port.size())
        return no_address(address, "the port is not a number from 0 to 65535");
    if (host.starts_with('[') && host.ends_with(']'))
        host = host.substr(1, host.size() - 2);
    else if (host.find_first_of(":[]") != std::string_view::npos)
        return no_address(address, "an IPv6 address must be in brackets");
    if (host.empty()) return no_address(address, "the host is missing (0.0.0.0 and [::] mean all interfaces)");
    return HostPort{std::string(host), std::string(port)};
}

}  // namespace pgcm
