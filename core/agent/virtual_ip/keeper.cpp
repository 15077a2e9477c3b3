#include "agent/virtual_ip/keeper.hpp"
#include "os/files.hpp"
#include "os/host.hpp"

#include <algorithm>

namespace pgcm::agent {
namespace {

// The kernel counts lifetimes in seconds, and may remove an address one second late.
constexpr std::chrono::seconds address_renewal_period = 1s, address_expiry_delay = 1s;
// On the other hosts, which only check that they could take the address.
constexpr std::chrono::seconds address_check_period = 5s;

// pgcm-virtual-ip@.path waits for this file, and restarts the agent with the capabilities.
void request_address_privileges() {
    if (const auto directory = environment("RUNTIME_DIRECTORY"))
        (void)write_unsynced(*directory + "/needs-virtual-ip", "");  // the alert stands if this fails
}

}  // namespace

VirtualIpKeeper::VirtualIpKeeper(const config::Config& config, const Clock& clock, node::Log& log)
    : config_(config), clock_(clock), log_(log), address_(boost::asio::ip::make_address(config.local_virtual_ip())) {
    stop_passing_on_capabilities();  // to the server
    thread_ = std::thread{[this] { work(); }};
}

VirtualIpKeeper::~VirtualIpKeeper() {
    {
        const std::lock_guard lock{mutex_};
        is_stopping_ = true;
    }
    wake_.notify_one();
    thread_.join();
}

void VirtualIpKeeper::observe(const View& view) {
    const auto claim = claim_address(view, config_.policy);
    differing_node_ = node_without_virtual_ip(config_.network.virtual_ip, view);

    std::unique_lock lock{mutex_};
    const bool changes = std::exchange(claim_, claim).kind != claim.kind;
    is_due_ = is_due_ || changes;
    const auto status = status_;
    lock.unlock();

    if (changes) wake_.notify_one();
    log_changes(status);
}

void VirtualIpKeeper::log_changes(const Status& status) {
    if (status.is_assigned != logged_.is_assigned)
        log_.say(node::Level::info, "virtual_ip",
                 (status.is_assigned ? "this host has " : "this host no longer has ") + address_.to_string());
    if (status.failure && (!logged_.failure || logged_.failure->what != status.failure->what))
        log_.say(node::Level::warning, "virtual_ip", status.failure->what, {{"hint", status.failure->hint}});
    logged_ = status;
}

std::optional<std::string> VirtualIpKeeper::problem() const {
    if (logged_.failure) return logged_.failure->what;
    if (differing_node_) return differing_node_->str() + " is not configured with " + config_.network.virtual_ip;
    return std::nullopt;
}

void VirtualIpKeeper::work() {
    if (!check_may_assign_addresses()) request_address_privileges();

    std::unique_lock lock{mutex_};
    while (!is_stopping_) {
        const auto claim = claim_;
        is_due_ = false;
        lock.unlock();

        Status status;
        if (const auto done = apply(claim, status.is_assigned); !done) status.failure = done.error();

        lock.lock();
        status_ = status;
        const bool renews = status.is_assigned || claim.kind == AddressClaim::Kind::assign;
        wake_.wait_for(lock, renews ? address_renewal_period : address_check_period,
                       [this] { return is_due_ || is_stopping_; });
    }
}

Result<unsigned> VirtualIpKeeper::choose_interface(const std::vector<InterfaceAddress>& assigned) const {
    const auto interface = interface_for(address_, assigned);
    if (!interface) return fail(interface.error());
    if (*interface) return **interface;
    if (!config_.network.interface.empty()) return interface_index(config_.network.interface);
    return fail("no interface has a subnet with " + address_.to_string(),
                "correct network.virtual_ip, or set network.interface");
}

Result<void> VirtualIpKeeper::apply(const AddressClaim& claim, bool& is_assigned) {
    using enum AddressClaim::Kind;
    const auto assigned = check_may_assign_addresses().and_then(interface_addresses);
    if (!assigned) return fail(assigned.error());
    const auto interface = choose_interface(*assigned);
    if (!interface) return fail(interface.error());

    const auto present = std::ranges::find(*assigned, address_, &InterfaceAddress::address);
    is_assigned = present != assigned->end();
    if (claim.kind == release && is_assigned)
        return release_address(address_, present->interface).transform([&] { is_assigned = false; });

    const auto now = clock_.now();
    const bool is_wanted = claim.kind == assign || (claim.kind == extend && is_assigned);
    if (!is_wanted || claim.until <= now + address_expiry_delay) return {};

    // A short lease must still outlast the next renewal.
    const auto remaining = std::chrono::floor<std::chrono::seconds>(claim.until - now) - address_expiry_delay;
    if (auto done = assign_address(address_, *interface, std::max(remaining, 2 * address_renewal_period)); !done)
        return done;

    // The former primary's host may answer for the address until its lease ends.
    if (!std::exchange(is_assigned, true)) announce_until_ = now + 2 * config_.lease.ttl;
    return now < announce_until_ ? announce_address(address_, *interface) : Result<void>{};
}

}  // namespace pgcm::agent
