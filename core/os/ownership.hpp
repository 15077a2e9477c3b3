#pragma once
// Root uses files as the owner of their directory (AsOwner), and so cannot open files there that belong to root.
#include <string>
#include <vector>

namespace pgcm {

// Gives those of the named entries that belong to root to the owner of the directory. Skips symbolic and hard links.
// Does nothing unless root calls it. Blocks.
void give_to_directory_owner(const std::string& directory, const std::vector<std::string>& names);

}  // namespace pgcm
