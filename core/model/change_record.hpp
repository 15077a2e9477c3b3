#pragma once
// One entry of the audit trail: a command that has changed the cluster, or has tried to.
#include <optional>
#include <string>
#include <vector>

#include "model/time.hpp"

namespace pgcm {

struct ValueChange {
    std::string key;
    std::optional<std::string> before{}, after{};  // empty: not set
    bool operator==(const ValueChange&) const = default;
};
using ValueChanges = std::vector<ValueChange>;

enum class ChangeResult {
    unfinished,  // it still runs, or was killed
    done,
    failed,
};

// It holds no secret.
struct ChangeRecord {
    std::string id;  // the same at the start of a command and at its end
    WallTime at;     // of the start
    std::string host, user, command;
    std::string node{};  // of that host; may be empty
    ValueChanges values{};
    ChangeResult result = ChangeResult::unfinished;
    std::string error{};
    bool operator==(const ChangeRecord&) const = default;
};
using ChangeRecords = std::vector<ChangeRecord>;

}  // namespace pgcm
