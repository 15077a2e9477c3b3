#include "upgrade/relation_files.hpp"

#include <fmt/format.h>

#include <fstream>

#include "os/files.hpp"

namespace pgcm::upgrade {
namespace {

constexpr std::uint64_t page_bytes = 8192;

std::string read_part(const std::string& path, std::uint64_t offset, std::uint64_t bytes) {
    std::ifstream file{path, std::ios::binary};
    std::string part(bytes, '\0');
    file.seekg(static_cast<std::streamoff>(offset)).read(part.data(), static_cast<std::streamsize>(bytes));
    part.resize(static_cast<std::size_t>(file.gcount()));
    return part;
}

// A page begins with the LSN of its last WAL record.
bool is_logged_page(const std::string& path, std::uint64_t offset) {
    return read_part(path, offset, sizeof(std::uint64_t)).find_first_not_of('\0') != std::string::npos;
}

// The catalogs have lower numbers. Of them, pg_upgrade transfers pg_largeobject and its index.
bool holds_user_data(const std::string& number) {
    constexpr std::uint64_t first_user_object = 16384;
    return std::stoull(number) >= first_user_object || number == "2613" || number == "2683";
}

}  // namespace

std::map<std::string, Paths> relation_files_in(const std::string& directory) {
    constexpr std::size_t most_digits = 10;
    std::map<std::string, Paths> relations;
    for (const auto& name : names_in(directory).value_or(Paths{})) {
        const auto number = name.substr(0, name.find_first_of("._"));
        const bool is_number = !number.empty() && number.find_first_not_of("0123456789") == std::string::npos;
        if (is_number && number.size() <= most_digits) relations[number].push_back(name);
    }
    return relations;
}

std::uint64_t logged_size(const std::string& relation) {
    std::vector<std::pair<std::string, std::uint64_t>> segments;
    std::uint64_t total = 0;
    for (auto path = relation; const auto facts = facts_of(path);
         path = fmt::format("{}.{}", relation, segments.size())) {
        segments.emplace_back(path, facts->size);
        total += facts->size;
    }

    // A table that was loaded under wal_level = minimal has no LSN at all, and must not be read whole.
    int pages_left = 4096;
    for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment)
        for (auto end = segment->second; end >= page_bytes; end -= page_bytes) {
            if (--pages_left < 0 || is_logged_page(segment->first, end - page_bytes)) return total;
            total -= page_bytes;
        }
    return total;
}

// A sequence keeps its number and its size too, but is written anew, with another LSN.
bool was_transferred(const std::string& old_relation, const std::string& new_relation) {
    const auto before = facts_of(old_relation);
    const auto after = facts_of(new_relation);
    return holds_user_data(base_name(new_relation)) && before && after && before->size > 0 &&
           before->size == after->size &&
           read_part(old_relation, 0, page_bytes) == read_part(new_relation, 0, page_bytes);
}

}  // namespace pgcm::upgrade
