#pragma once
// The traversal for all that copies, syncs or changes a directory tree. removal.hpp has its own, by stricter rules.
#include <functional>

#include "os/files.hpp"

namespace pgcm {

struct TreeEntry {
    std::string path;
    std::string below;  // the rest of `path` after the root: "/a/b", and "" for the root itself
    FileFacts facts;
};

struct TreeWalk {
    // An entry that it rejects is left out with all below it.
    std::function<bool(const TreeEntry&)> includes = [](const TreeEntry&) { return true; };
    // A symbolic link that it follows counts as what it leads to. Any other is an entry of FileKind::other.
    std::function<bool(const std::string& link)> follows = [](const std::string&) { return false; };
    // A directory comes before its contents.
    std::function<Result<void>(const TreeEntry&)> visit;
    // After the contents of a directory. May be empty.
    std::function<Result<void>(const TreeEntry&)> leave{};
    bool last_names_first = false;
};

// Blocks, and ends at the first error. It leaves out what does not exist, also the root, and a link to a directory that
// it is in. A directory that this user may not read counts as empty.
Result<void> walk_tree(const std::string& root, const TreeWalk& walk);

}  // namespace pgcm
