#include "agent/patroni_slots.hpp"

#include <filesystem>
#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "os/files.hpp"

namespace pgcm::agent {

SlotLedger with_patroni_slots(SlotLedger ledger, const std::string& settings) {
    const auto parsed = read_json(settings, IfMalformed::discard);
    for (const char* key : {"slots", "permanent_slots", "permanent_replication_slots"}) {
        if (!parsed.contains(key) || !parsed.at(key).is_object()) continue;
        for (const auto& slot : parsed.at(key).items()) ledger[slot.key()] = {SlotOrigin::copy};
    }
    return ledger;
}

std::optional<std::string> read_newer_patroni_settings(const std::string& data_dir, const std::string& ledger_path) {
    const auto path = data_dir + "/patroni.dynamic.json";
    std::error_code missing;  // such a file has the earliest time
    if (std::filesystem::last_write_time(path, missing) <= std::filesystem::last_write_time(ledger_path, missing))
        return std::nullopt;
    if (!exists(data_dir + "/standby.signal").value_or(false)) return std::nullopt;
    return read_file(path).value_or(std::nullopt);
}

}  // namespace pgcm::agent
