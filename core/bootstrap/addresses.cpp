#include "bootstrap/addresses.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "node/hba_block.hpp"
#include "postgres/conninfo.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {
namespace {

std::vector<std::string> listen_entries(std::string list) {
    std::erase_if(list, [](char c) { return c == ' ' || c == '\t' || c == '"'; });
    auto entries = postgres::split(list, ',');
    std::erase(entries, "");
    return entries;
}

bool is_localhost(const std::string& entry) {
    return entry == "localhost" || entry == "127.0.0.1" || entry == "::1";
}

bool is_host_specific(const std::string& entry) {
    return !is_localhost(entry) && entry != "*" && entry != "0.0.0.0" && entry != "::";
}

bool listens_on(const std::vector<std::string>& entries, const std::string& address) {
    for (const auto& ip : node::ip_addresses_of(address)) {
        const std::string_view wildcard = ip.contains(':') ? "::" : "0.0.0.0";
        for (const auto& entry : entries)
            if (entry == "*" || entry == wildcard || node::ip_addresses_of(entry).contains(ip)) return true;
    }
    return false;
}

}  // namespace

Result<std::string> first_host_address() {
    const auto addresses = output_of(program({"hostname", "-I"})).value_or("");
    auto first = addresses.substr(0, addresses.find_first_of(" \n"));
    if (!first.empty()) return first;
    return fail(ErrorCode::usage, "could not determine a network address of this host",
                "specify it with --address ADDRESS");
}

Result<void> check_address(const std::string& address, bool on_loopback) {
    using boost::asio::ip::tcp;
    const auto refuse = [](const std::string& why) {
        return fail(ErrorCode::usage, why,
                    "specify an address of this host that the other hosts can reach, or omit --address");
    };
    boost::asio::io_context io;
    boost::system::error_code error;
    const auto found = tcp::resolver{io}.resolve(address, "", error);
    if (error) return refuse(fmt::format("could not resolve host name \"{}\": {}", address, error.message()));

    for (const auto& entry : found) {
        const auto place = entry.endpoint().address();
        const auto text = place.to_string();
        const auto shown = text == address ? text : fmt::format("{} ({})", address, text);
        if (place.is_loopback() && !on_loopback)
            return refuse(shown + " is a loopback address, which other hosts cannot reach");

        tcp::acceptor acceptor{io};
        acceptor.open(entry.endpoint().protocol(), error);
        if (!error) acceptor.bind({place, 0}, error);
        if (error == boost::system::errc::address_not_available)
            return refuse(shown + " is not an address of this host");
    }
    return {};
}

std::string http_listen_value(const std::string& address, int port) {
    if (address.starts_with("127.")) return fmt::format(R"("{}:{}")", address, port);

    // The node's own address may not be configured yet when the agent starts.
    const auto is_ipv6 = [](const std::string& ip) { return ip.contains(':'); };
    if (std::ranges::any_of(node::ip_addresses_of(address), is_ipv6))
        return fmt::format(R"(["0.0.0.0:{0}", "[::]:{0}"])", port);
    return fmt::format(R"("0.0.0.0:{}")", port);
}

bool is_port_free(int port, const std::string& address) {
    using boost::asio::ip::tcp;
    boost::asio::io_context io;
    boost::system::error_code error;
    const auto place = boost::asio::ip::make_address_v4(address.starts_with("127.") ? address : "0.0.0.0", error);
    tcp::acceptor acceptor(io, tcp::v4());
    acceptor.set_option(tcp::acceptor::reuse_address(true));
    acceptor.bind({place, static_cast<std::uint16_t>(port)}, error);
    return !error;
}

std::string http_address_for_standby(const std::string& of_primary, const std::string& address) {
    for (const auto* on_every_host : {"unix:", "127.", "localhost:", "[::1]:", "0.0.0.0:", "[::]:", "*:", ":"})
        if (of_primary.starts_with(on_every_host)) return of_primary;
    const bool is_ipv6 = address.contains(':');
    return (is_ipv6 ? "[" + address + "]" : address) + of_primary.substr(of_primary.rfind(':'));
}

std::string listen_addresses_including(const std::string& current, const std::string& address) {
    const auto entries = listen_entries(current);
    if (listens_on(entries, address)) return current;
    return std::ranges::all_of(entries, is_localhost) ? "*" : current + "," + address;
}

std::string listen_addresses_for_standby(const std::string& of_primary, const std::string& address) {
    auto entries = listen_entries(of_primary);
    std::erase_if(entries, is_host_specific);
    if (!listens_on(entries, address)) entries.push_back(address);
    return entries == listen_entries(of_primary) ? of_primary : fmt::format("{}", fmt::join(entries, ","));
}

}  // namespace pgcm::bootstrap
