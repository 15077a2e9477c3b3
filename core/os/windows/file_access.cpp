#include "os/file_access.hpp"

namespace pgcm {

Result<void> set_access(const std::string& /*path*/, const Ownership& /*wanted*/) {
    return {};
}

Result<bool> set_access_unsynced(const std::string& /*path*/, const Ownership& /*wanted*/) {
    return false;
}

}  // namespace pgcm
