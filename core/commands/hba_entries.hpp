#pragma once
// The entries of pg_hba.conf as text. Their syntax is left to the servers.
#include <optional>
#include <string>
#include <vector>

#include "model/change_record.hpp"
#include "model/error.hpp"

namespace pgcm::commands {

enum class HbaSource { pgcm, cluster, file };
struct HbaLine {
    HbaSource source = HbaSource::file;
    int number = 0;  // of a cluster entry, from 1
    std::string text;
    bool operator==(const HbaLine&) const = default;
};
std::vector<HbaLine> hba_lines(const std::string& file_text);

struct HbaEdit {
    bool removes = false;
    std::string entry;            // to remove one, also its number
    std::optional<int> position;  // of a new entry; by default the last
};
// Checks that the entry is one line, and normalizes its spaces. Error: usage.
Result<HbaEdit> checked_hba_edit(HbaEdit edit);

struct EditedHba {
    std::string entries;
    std::string summary;       // add "..." as entry 2
    std::ptrdiff_t added = 0;  // the number of the new entry
    ValueChange change{"pg_hba"};
};
// Adding an existing entry moves it to the position, if there is one. Error: usage.
Result<EditedHba> apply_hba_edit(const std::string& entries, const HbaEdit& edit);

}  // namespace pgcm::commands
