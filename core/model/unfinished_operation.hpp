#pragma once
// The operation that has not ended, and the commands that an operator has for it.
#include "model/alert.hpp"
#include "model/view.hpp"

namespace pgcm {

// By this host's record or the primary's catalog, and without either by a standby's. Its facts `wait`, `cancel`,
// `rollback` and `abandon` are those of the commands that apply now.
std::optional<Alert> unfinished_operation(const View& view, const std::string& instance = {});

}  // namespace pgcm
