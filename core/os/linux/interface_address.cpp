#include "os/interface_address.hpp"

#include <linux/capability.h>
#include <linux/rtnetlink.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>

#include <cstring>

#include "descriptor.hpp"
#include "os/files.hpp"

namespace pgcm {
namespace {

namespace ip = boost::asio::ip;

constexpr const char* privileges_hint =
    "install /usr/share/doc/pgcm/examples/virtual-ip.conf as a drop-in of pgcm-watch and restart the agent";

template <class T>
std::string raw_bytes(const T& value) {
    return {reinterpret_cast<const char*>(&value), sizeof value};
}

// What `bytes` lacks is zero.
template <class T>
T from_raw_bytes(std::string_view bytes) {
    T value{};
    std::memcpy(&value, bytes.data(), std::min(bytes.size(), sizeof value));
    return value;
}

std::string address_bytes(const IpAddress& address) {
    return address.is_v4() ? raw_bytes(address.to_v4().to_bytes()) : raw_bytes(address.to_v6().to_bytes());
}

// --- rtnetlink(7)

// All payloads here are multiples of four bytes, and need no padding.
std::string netlink_attribute(unsigned short type, const std::string& payload) {
    return raw_bytes(rtattr{static_cast<unsigned short>(RTA_LENGTH(payload.size())), type}) + payload;
}

// Returns the payloads of the answers.
std::expected<std::vector<std::string>, int> ask_kernel(std::uint16_t type, std::uint16_t flags,
                                                        const std::string& payload) {
    const Descriptor link{::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE)};
    const timeval timeout{1, 0};
    if (!link || ::setsockopt(link.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0)
        return std::unexpected{errno};
    const nlmsghdr request{static_cast<std::uint32_t>(NLMSG_LENGTH(payload.size())), type,
                           static_cast<std::uint16_t>(NLM_F_REQUEST | flags), 1, 0};
    if (!write_all(link.get(), raw_bytes(request) + payload)) return std::unexpected{errno};

    std::vector<std::string> answers;
    for (std::string buffer(32768, '\0');;) {
        const auto size = ::recv(link.get(), buffer.data(), buffer.size(), 0);
        if (size < 0 && errno == EINTR) continue;
        if (size < 0) return std::unexpected{errno};

        for (std::string_view rest{buffer.data(), static_cast<std::size_t>(size)}; rest.size() >= sizeof(nlmsghdr);) {
            const auto header = from_raw_bytes<nlmsghdr>(rest);
            if (header.nlmsg_len < sizeof header) return std::unexpected{EBADMSG};
            const auto body = rest.substr(sizeof header, header.nlmsg_len - sizeof header);
            if (header.nlmsg_type == NLMSG_ERROR || header.nlmsg_type == NLMSG_DONE) {
                if (const auto error = from_raw_bytes<int>(body); error < 0) return std::unexpected{-error};
                return answers;
            }
            answers.emplace_back(body);
            rest.remove_prefix(std::min<std::size_t>(NLMSG_ALIGN(header.nlmsg_len), rest.size()));
        }
    }
}

// IFA_LOCAL follows IFA_ADDRESS, which is the peer on a point-to-point link.
std::optional<InterfaceAddress> read_interface_address(std::string_view message) {
    const auto header = from_raw_bytes<ifaddrmsg>(message);
    if (header.ifa_family != AF_INET && header.ifa_family != AF_INET6) return std::nullopt;

    InterfaceAddress found{{}, header.ifa_index, header.ifa_prefixlen, (header.ifa_flags & IFA_F_PERMANENT) != 0};
    for (auto rest = message.substr(sizeof header); rest.size() >= sizeof(rtattr);) {
        const auto attribute = from_raw_bytes<rtattr>(rest);
        if (attribute.rta_len < sizeof attribute) break;
        const auto value = rest.substr(sizeof attribute);
        if (attribute.rta_type == IFA_LOCAL || (attribute.rta_type == IFA_ADDRESS && found.address.is_unspecified()))
            found.address = header.ifa_family == AF_INET
                                ? IpAddress{ip::address_v4{from_raw_bytes<ip::address_v4::bytes_type>(value)}}
                                : IpAddress{ip::address_v6{from_raw_bytes<ip::address_v6::bytes_type>(value)}};
        rest.remove_prefix(std::min<std::size_t>(RTA_ALIGN(attribute.rta_len), rest.size()));
    }
    return found;
}

// Duplicate address detection would delay an IPv6 address, and reject it while the former primary still has it.
std::string address_message(const IpAddress& address, unsigned interface) {
    const auto header = address.is_v4() ? ifaddrmsg{AF_INET, 32, 0, RT_SCOPE_UNIVERSE, interface}
                                        : ifaddrmsg{AF_INET6, 128, IFA_F_NODAD, RT_SCOPE_UNIVERSE, interface};
    return raw_bytes(header) + netlink_attribute(IFA_LOCAL, address_bytes(address)) +
           netlink_attribute(IFA_ADDRESS, address_bytes(address));
}

// --- announcements

Descriptor open_arp_socket() {
    return Descriptor{::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
}

// Empty: the interface is no Ethernet, or errno says why.
std::optional<std::string> ethernet_address(const Descriptor& socket, unsigned interface) {
    ifreq request{};
    if (::if_indextoname(interface, request.ifr_name) == nullptr || ::ioctl(socket.get(), SIOCGIFHWADDR, &request) != 0)
        return std::nullopt;
    errno = EPROTONOSUPPORT;
    if (request.ifr_hwaddr.sa_family != ARPHRD_ETHER) return std::nullopt;
    return std::string{request.ifr_hwaddr.sa_data, ETH_ALEN};
}

template <class Target>
bool send_packet(const Descriptor& socket, const std::string& packet, const Target& target) {
    const auto* destination = reinterpret_cast<const sockaddr*>(&target);
    return ::sendto(socket.get(), packet.data(), packet.size(), 0, destination, sizeof target) >= 0;
}

// RFC 5227, section 2.3.
bool send_arp_announcement(const IpAddress& address, unsigned interface) {
    const auto socket = open_arp_socket();
    const auto own = socket ? ethernet_address(socket, interface) : std::nullopt;
    if (!own) return false;

    const arphdr header{htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof(in_addr), htons(ARPOP_REQUEST)};
    const auto packet =
        raw_bytes(header) + *own + address_bytes(address) + std::string(ETH_ALEN, '\0') + address_bytes(address);
    sockaddr_ll broadcast{AF_PACKET, htons(ETH_P_ARP), static_cast<int>(interface), 0, 0, ETH_ALEN, {}};
    std::memset(broadcast.sll_addr, 0xFF, ETH_ALEN);
    return send_packet(socket, packet, broadcast);
}

// RFC 4861, section 7.2.6. The kernel fills in the checksum.
bool send_neighbour_advertisement(const IpAddress& address, unsigned interface) {
    const Descriptor socket{::socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6)};
    const auto own = socket ? ethernet_address(socket, interface) : std::nullopt;
    const int required_hop_limit = 255;
    if (!own || ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &required_hop_limit, sizeof(int)) != 0)
        return false;

    nd_neighbor_advert advertisement{};
    advertisement.nd_na_type = ND_NEIGHBOR_ADVERT;
    advertisement.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
    advertisement.nd_na_target = from_raw_bytes<in6_addr>(address_bytes(address));
    const auto packet = raw_bytes(advertisement) + raw_bytes(nd_opt_hdr{ND_OPT_TARGET_LINKADDR, 1}) + *own;
    const auto all_nodes = from_raw_bytes<in6_addr>(address_bytes(ip::make_address("ff02::1")));
    return send_packet(socket, packet, sockaddr_in6{AF_INET6, 0, 0, all_nodes, interface});
}

}  // namespace

Result<std::vector<InterfaceAddress>> interface_addresses() {
    const auto answers = ask_kernel(RTM_GETADDR, NLM_F_DUMP, raw_bytes(ifaddrmsg{}));
    if (!answers) return fail(system_error("could not list", "the addresses of this host", answers.error()));

    std::vector<InterfaceAddress> addresses;
    for (const auto& answer : *answers)
        if (const auto address = read_interface_address(answer)) addresses.push_back(*address);
    return addresses;
}

Result<unsigned> interface_index(const std::string& name) {
    if (const auto index = ::if_nametoindex(name.c_str()); index != 0) return index;
    return fail("this host has no interface " + name, "list the interfaces with: ip link");
}

Result<void> check_may_assign_addresses() {
    __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> capabilities{};
    if (::syscall(SYS_capget, &header, capabilities.data()) != 0 ||
        (capabilities[0].effective & CAP_TO_MASK(CAP_NET_ADMIN)) == 0)
        return fail("the agent lacks CAP_NET_ADMIN", privileges_hint);
    if (!open_arp_socket()) return fail("the agent lacks CAP_NET_RAW or may not use AF_PACKET", privileges_hint);
    return {};
}

// A preferred lifetime of zero keeps IPv6 from choosing it as a source address.
Result<void> assign_address(const IpAddress& address, unsigned interface, std::chrono::seconds lifetime) {
    const ifa_cacheinfo lifetimes{0, static_cast<std::uint32_t>(lifetime.count()), 0, 0};
    const auto done =
        ask_kernel(RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE | NLM_F_ACK,
                   address_message(address, interface) + netlink_attribute(IFA_CACHEINFO, raw_bytes(lifetimes)));
    if (!done) return fail(system_error("could not assign", address.to_string(), done.error()));
    return {};
}

Result<void> release_address(const IpAddress& address, unsigned interface) {
    const auto done = ask_kernel(RTM_DELADDR, NLM_F_ACK, address_message(address, interface));
    if (!done && done.error() != EADDRNOTAVAIL)
        return fail(system_error("could not release", address.to_string(), done.error()));
    return {};
}

Result<void> announce_address(const IpAddress& address, unsigned interface) {
    if (address.is_v4() ? send_arp_announcement(address, interface) : send_neighbour_advertisement(address, interface))
        return {};
    const int error = errno;
    return fail(system_error("could not announce", address.to_string(), error));
}

void stop_passing_on_capabilities() {
    ::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
}

}  // namespace pgcm
