#include "os/interface_address.hpp"

namespace pgcm {

Result<void> check_may_assign_addresses() {
    return fail("network.virtual_ip is not supported on Windows", "remove that key");
}

Result<std::vector<InterfaceAddress>> interface_addresses() {
    return fail(check_may_assign_addresses().error());
}

Result<unsigned> interface_index(const std::string& /*name*/) {
    return fail(check_may_assign_addresses().error());
}

Result<void> assign_address(const IpAddress& /*address*/, unsigned /*interface*/, std::chrono::seconds /*lifetime*/) {
    return check_may_assign_addresses();
}

Result<void> release_address(const IpAddress& /*address*/, unsigned /*interface*/) {
    return check_may_assign_addresses();
}

Result<void> announce_address(const IpAddress& /*address*/, unsigned /*interface*/) {
    return check_may_assign_addresses();
}

void stop_passing_on_capabilities() {}

}  // namespace pgcm
