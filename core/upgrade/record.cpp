#include "upgrade/record.hpp"

#include <nlohmann/json.hpp>

#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "server/operation_files.hpp"

namespace pgcm::upgrade {
namespace {

using nlohmann::json;

json copy_json(const Copy& copy) {
    json document{{"version", copy.version},
                  {"data_dir", copy.paths.data_dir},
                  {"bin_dir", copy.paths.bin_dir},
                  {"config_file", copy.paths.config_file}};
    if (!copy.wal_dir.empty()) document["wal_dir"] = copy.wal_dir;
    return document;
}

Copy read_copy(const json& value) {
    return {value.at("version"),
            {value.at("data_dir"), value.at("bin_dir"), value.at("config_file")},
            value.value("wal_dir", "")};
}

// Earlier releases always copy, and have none of these keys.
template <class Plan>
void write_methods(json& document, const Plan& plan) {
    for (const auto& [node, method] : plan.methods) document["methods"][node] = name_of(method);
    if (!plan.keeper.str().empty()) document["keeper"] = plan.keeper.str();
}

template <class Plan>
void read_methods(const json& document, Plan& plan) {
    for (const auto& [node, method] : document.value("methods", std::map<std::string, std::string>{}))
        plan.methods[node] = from_name<FileTransfer>(method).value();
    plan.keeper = NodeName::make(document.value("keeper", "")).value_or(NodeName{});
}

}  // namespace

FileTransfer UpgradeRecord::method_of(const NodeName& node) const {
    const auto found = methods.find(node.str());
    return found == methods.end() ? FileTransfer::copy : found->second;
}

void to_json(json& document, const Target& target) {
    document = {{"version", target.version}, {"bin_dir", target.bin_dir}, {"settings", target.settings}};
    write_methods(document, target);
}

void from_json(const json& document, Target& target) {
    target = {document.at("version"), document.at("bin_dir"), document.at("settings").get<server::Parameters>()};
    read_methods(document, target);
}

Result<std::optional<UpgradeRecord>> load_record(const std::string& state_dir) try {
    const auto text = read_file(server::upgrade_record_path(state_dir));
    if (!text) return fail(text.error());
    if (!*text) return std::nullopt;

    const auto document = read_json(**text);
    const auto node = [&](const char* key) { return NodeName::make(document.at(key).get<std::string>()).value(); };
    UpgradeRecord record{{operation::parse_operation(document.at("operation").dump()).value(), node("coordinator"),
                          document.at("term"), parse_time(document.at("outage_began").get<std::string>())},
                         read_copy(document.at("old")),
                         read_copy(document.at("new")),
                         document.at("settings").get<server::Parameters>(),
                         node("upgraded_primary"),
                         document.at("has_new_data"),
                         parse_time(document.at("stopped_at").get<std::string>()),
                         document.at("committed"),
                         document.at("released"),
                         document.at("goes_back"),
                         document.at("cloned"),
                         document.at("ended"),
                         document.at("bin_dir"),
                         document.at("initdb_options").get<std::vector<std::string>>(),
                         document.at("superuser")};
    read_methods(document, record);
    record.is_old_copy_spent = document.value("old_copy_spent", false);
    if (document.contains("unarchived_wal")) record.has_unarchived_wal = document.at("unarchived_wal").get<bool>();
    return record;
} catch (const std::exception& error) {
    return fail("could not parse " + server::upgrade_record_path(state_dir) + ": " + error.what());
}

Result<void> store_record(const std::string& state_dir, const UpgradeRecord& record) {
    json document{{"schema", "pgcm.upgrade/1"},
                  {"old", copy_json(record.old_copy)},
                  {"new", copy_json(record.new_copy)},
                  {"settings", record.settings},
                  {"upgraded_primary", record.upgraded_primary.str()},
                  {"has_new_data", record.has_new_data},
                  {"stopped_at", record.stopped_at ? format_time(*record.stopped_at) : ""},
                  {"operation", read_json(operation::operation_text(record.operation))},
                  {"coordinator", record.coordinator.str()},
                  {"term", record.term},
                  {"committed", record.is_committed},
                  {"released", record.is_released},
                  {"goes_back", record.goes_back},
                  {"cloned", record.is_cloned},
                  {"ended", record.has_ended},
                  {"outage_began", record.outage_began ? format_time(*record.outage_began) : ""},
                  {"bin_dir", record.bin_dir},
                  {"initdb_options", record.initdb_options},
                  {"superuser", record.superuser}};
    write_methods(document, record);
    if (record.is_old_copy_spent) document["old_copy_spent"] = true;
    if (record.has_unarchived_wal) document["unarchived_wal"] = *record.has_unarchived_wal;
    return write_file(server::upgrade_record_path(state_dir),
                      document.dump(2, ' ', true, json::error_handler_t::replace) + "\n");
}

std::string site_files_path(const std::string& state_dir) {
    return state_dir + "/upgrade-site-files";
}

Result<void> remove_record(const std::string& state_dir) {
    // A rollback that was abandoned has left them, and that of a later upgrade would restore them.
    const auto site_files = site_files_path(state_dir);
    auto done = remove_tree(site_files);
    if (done) done = remove_tree(site_files + ".new");
    return done.and_then([&] { return remove_file(server::upgrade_record_path(state_dir)); });
}

}  // namespace pgcm::upgrade
