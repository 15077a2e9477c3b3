#pragma once
// What the last failure of a rejoin, as operation.json has it, means for the next attempt. A clone can take days and
// loads the primary, so one that would fail in the same way is not repeated. `pgcm demote` removes that file.
#include "model/error.hpp"
#include "model/operation.hpp"

namespace pgcm::server {

// Refused: the operator has to act first.
Result<void> may_try_again(const OperationFile& before);

// The error of a complete clone that does not start or stream. The next attempt only starts that clone again.
Error as_unusable_clone(Error error);
bool is_unusable_clone(const std::string& failure);

// Whether the server logged the same error in both, apart from numbers, or none in either.
bool same_server_error(const std::string& failure, const std::string& other);

// The error of a copy that failed half-way. If it repeats `last_failure`, may_try_again() refuses from then on.
Error as_failed_copy(Error error, const std::string& last_failure);

}  // namespace pgcm::server
