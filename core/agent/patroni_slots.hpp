#pragma once
// The copies of the primary's permanent slots that Patroni has left on a standby. Nothing else would advance them, so
// they would retain WAL and hold back the primary's VACUUM for ever.
#include "agent/slot_plan.hpp"

namespace pgcm::agent {

// `settings` is Patroni's dynamic configuration, as JSON. Each slot that it names becomes a copy.
SlotLedger with_patroni_slots(SlotLedger ledger, const std::string& settings);

// Patroni's copy of that in the data directory, if Patroni has run this standby since the ledger was written. Blocks.
std::optional<std::string> read_newer_patroni_settings(const std::string& data_dir, const std::string& ledger_path);

}  // namespace pgcm::agent
