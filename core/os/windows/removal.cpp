#include "os/removal.hpp"

namespace pgcm {

// Windows has no documented way to read the current directory of another process.
Paths running_data_directories() {
    return {};
}

}  // namespace pgcm
