#pragma once
// What a configuration guarantees: what may fail, what can be lost, and how long a failover takes.
#include "model/policy.hpp"
#include "model/view.hpp"
#include "output/document.hpp"
#include "output/table.hpp"

namespace pgcm::output {

struct Guarantee {
    int tolerated_failures = 0;                  // voters, out of a complete cluster
    bool lossless = false;                       // no failover loses an acknowledged commit
    std::optional<milliseconds> failover_after;  // the loss of the primary's host; empty: no automatic failover
    std::string text;
};

Guarantee guarantee_of(const Policy& policy, int major_version);
// Also considers a pause, and whether the primary really waits for its standbys.
Guarantee guarantee_of(const Policy& policy, const View& view);

std::string guarantee_text(const Guarantee& guarantee, const Style& style);
// That JSON object with the field guarantee: {tolerated_failures, lossless, failover_after_ms, text}.
std::string with_guarantee(std::string_view document, const Guarantee& guarantee, Layout layout);

}  // namespace pgcm::output
