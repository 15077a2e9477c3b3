#include "upgrade/relation_files.hpp"

#include <fmt/format.h>

#include <fstream>

#include "os/files.hpp"
#include "postgres/conninfo.hpp"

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

bool is_file_number(std::string_view text) {
    constexpr std::size_t most_digits = 10;
    return !text.empty() && text.size() <= most_digits && text.find_first_not_of("0123456789") == text.npos;
}

// A number, perhaps a fork, and perhaps a segment: "16400_vm.1", but not "16400.bak".
bool is_relation_file(std::string_view name) {
    const auto dot = name.find('.');
    if (dot != name.npos && !is_file_number(name.substr(dot + 1))) return false;
    const auto stem = name.substr(0, dot), number = stem.substr(0, stem.find('_')), fork = stem.substr(number.size());
    return is_file_number(number) && (fork.empty() || fork == "_fsm" || fork == "_vm" || fork == "_init");
}

}  // namespace

bool is_database_directory(const std::string& path) {
    const auto parts = postgres::split(path, '/');
    const bool is_in_base = parts.size() == 2 && parts[0] == "base";
    const bool is_in_tablespace = parts.size() == 4 && parts[0] == "pg_tblspc";
    return (is_in_base || is_in_tablespace) && is_file_number(parts.back());
}

Result<std::map<std::string, Paths>> relation_files_in(const std::string& directory) {
    const auto names = names_in(directory);
    if (!names) return fail(names.error());
    std::map<std::string, Paths> relations;
    for (const auto& name : *names)
        if (is_relation_file(name)) relations[name.substr(0, name.find_first_of("._"))].push_back(name);
    return relations;
}

bool have_same_bytes(const std::string& one, const std::string& other, std::uint64_t bytes) {
    constexpr std::uint64_t part_bytes = 128 * page_bytes;
    for (std::uint64_t offset = 0; offset < bytes; offset += part_bytes) {
        const auto wanted = std::min(part_bytes, bytes - offset);
        const auto part = read_part(one, offset, wanted);
        if (part.size() != wanted || part != read_part(other, offset, wanted)) return false;
    }
    return true;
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
    return holds_user_data(base_name(new_relation)) && have_same_bytes(old_relation, new_relation, page_bytes);
}

}  // namespace pgcm::upgrade
