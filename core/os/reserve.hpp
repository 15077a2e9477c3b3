#pragma once
// Preallocated spare files in <directory>/reserve, so that small files in a directory can still be replaced atomically
// when its file system is full. Their blocks are reused, not freed: whatever filled the disk would take them too.
#include <cstdint>
#include <string>

namespace pgcm {

// Creates the reserve or refills it. False if the file system has no room for that, or is nearly full. Blocks.
bool replenish_reserve(const std::string& directory);

// Replaces `path` with a spare file, durably; the old file becomes a spare. write_file() and write_unsynced() fall back
// to this. False if the directory has no reserve, or no spare can hold the text. Blocks.
bool write_from_reserve(const std::string& path, const std::string& text, std::uint32_t new_mode);

// Overwrites an existing regular file in its own blocks, and syncs it. Not atomic. Blocks.
bool rewrite_in_place(const std::string& path, const std::string& text);

}  // namespace pgcm
