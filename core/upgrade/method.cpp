#include "upgrade/method.hpp"

#include "server/data_directory/used_places.hpp"

namespace pgcm::upgrade {
namespace {

// pg_basebackup and pg_rewind skip these names.
constexpr std::string_view probe_source = "/pgsql_tmp.pgcm-source", probe_target = "/pgsql_tmp.pgcm-target";

bool can_transfer(const std::string& file, const std::string& directory, FileTransfer method) {
    const auto target = directory + std::string{probe_target};
    (void)remove_file(target);
    const bool works = transfer_file_unsynced(file, target, method).has_value();
    (void)remove_file(target);
    return works;
}

bool works_everywhere(const Copy& old_copy, const std::string& scratch, FileTransfer method) {
    const auto base = old_copy.paths.data_dir + "/base/";
    for (const auto& database : names_in(base).value_or(Paths{})) {
        const auto file = base + database + "/PG_VERSION";
        if (exists(file).value_or(false) && !can_transfer(file, scratch, method)) return false;
    }

    // Both versions have their directories in the same location.
    return std::ranges::all_of(server::tablespace_links(old_copy.paths.data_dir), [&](const std::string& location) {
        const auto file = location + std::string{probe_source};
        const bool works = write_unsynced(file, "probe") && can_transfer(file, location, method);
        (void)remove_file(file);
        return works;
    });
}

void let_copy(NodeCheck& node) {
    node.method = FileTransfer::copy;
    node.needed_bytes = node.copy_bytes;
    if (node.copy_problem) node.problems.push_back(*node.copy_problem);
}

}  // namespace

FileTransfer best_method(const Copy& old_copy, const std::string& scratch) {
    for (const auto method : {FileTransfer::clone, FileTransfer::link})
        if (works_everywhere(old_copy, scratch, method)) return method;
    return FileTransfer::copy;
}

NodeName choose_methods(std::vector<NodeCheck>& nodes, const Policy& policy, bool may_link) {
    const auto links = [](const NodeCheck& node) { return node.method == FileTransfer::link; };
    const bool all_can_follow = std::ranges::all_of(nodes, &NodeCheck::knows_methods);
    for (auto& node : nodes)
        if (node.method != FileTransfer::copy && (!all_can_follow || (links(node) && !may_link))) let_copy(node);
    if (std::ranges::none_of(nodes, links)) return {};

    // Only the promotable nodes are certain to have the last WAL. A copy should delay neither the primary nor a
    // standby that commits wait for, so among equals the last one is chosen.
    const auto cost = [&](const NodeCheck& node) {
        const auto member = std::ranges::find(policy.nodes, node.node, [](const auto& one) { return one.name.str(); });
        const bool is_promotable = member != policy.nodes.end();
        return std::tuple{!is_promotable, links(node), node.copy_problem.has_value(), node.is_primary,
                          is_promotable && member->synchronous};
    };
    auto& keeper = *std::ranges::min_element(nodes.rbegin(), nodes.rend(), {}, cost);
    if (links(keeper)) let_copy(keeper);
    return std::ranges::any_of(nodes, links) ? NodeName::make(keeper.node).value() : NodeName{};
}

}  // namespace pgcm::upgrade
