#include "postgres/protocol.hpp"

#include <fmt/format.h>

#include "postgres/lock_keys.hpp"

namespace pgcm::postgres {

std::string lock_arguments(std::string_view cluster, TurnLock lock) {
    return fmt::format("({}, {})", lock_keys(cluster).turn_class, static_cast<std::int32_t>(lock));
}

}  // namespace pgcm::postgres
