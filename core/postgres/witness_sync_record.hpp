#pragma once
// SQL for the sync record on a witness (PROTOCOL.md, "Two nodes and a third vote"): a large object beside that of
// witness_record.hpp. The last statement of each returns the record, or '' if there is none.
#include <string>

namespace pgcm::postgres {

std::string read_sync_record(std::string_view cluster);
std::string replace_sync_record(std::string_view cluster, const std::string& expected, const std::string& replacement);

}  // namespace pgcm::postgres
