#include "model/version.hpp"

namespace pgcm {

std::string_view release_version() {
    return PGCM_VERSION;
}

}  // namespace pgcm
