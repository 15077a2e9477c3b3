#include "os/tree.hpp"

#include <algorithm>

#include "os/removal.hpp"

namespace pgcm {
namespace {

// `entered`: the real paths of the directories on the way to the entry.
Result<void> walk_entry(const std::string& root, const std::string& below, const TreeWalk& walk, Paths& entered) {
    const auto path = root + below;
    auto facts = pgcm::facts_of(path, Links::themselves);
    if (facts && facts->kind == FileKind::other && is_link(path) && walk.follows(path)) {
        facts = pgcm::facts_of(path);
        const auto is_below_target = [&](const std::string& place) { return is_within(place, resolved_path(path)); };
        if (!facts || std::ranges::any_of(entered, is_below_target)) return {};
    }
    if (!facts && facts.error() == std::errc::no_such_file_or_directory) return {};
    if (!facts) return fail(system_error("cannot read", path, facts.error().value()));

    const TreeEntry entry{path, below, *facts};
    if (!walk.includes(entry)) return {};
    if (auto visited = walk.visit(entry); !visited || facts->kind != FileKind::directory) return visited;

    auto names = refusal(path, to_read | to_run) == std::errc::permission_denied ? Paths{} : names_in(path);
    if (!names) return exists(path).value_or(true) ? fail(names.error()) : Result<void>{};
    if (walk.last_names_first) std::ranges::reverse(*names);
    entered.push_back(resolved_path(path));
    for (const auto prefix = below + "/"; const auto& name : *names)
        if (auto walked = walk_entry(root, prefix + name, walk, entered); !walked) return walked;
    entered.pop_back();
    return walk.leave ? walk.leave(entry) : Result<void>{};
}

}  // namespace

Result<void> walk_tree(const std::string& root, const TreeWalk& walk) {
    Paths entered;
    return walk_entry(without_trailing_slash(root), "", walk, entered);
}

}  // namespace pgcm
