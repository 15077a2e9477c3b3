// Reads the rules of pg_hba.conf, so that the nodes can be compared.
#include "monitor/node_probe.hpp"

namespace pgcm::monitor {
namespace {

// Rules for replication and for pgcm name the peers of each host, and may differ. Options may contain passwords.
constexpr std::string_view hba_rules_sql = R"(SELECT line_number, auth_method = 'reject',
  left(encode(sha256(textsend(ROW(type, database, user_name, address, netmask, auth_method)::text)), 'hex'), 8)
  FROM pg_hba_file_rules() WHERE error IS NULL AND database <> '{replication}'
    AND NOT user_name <@ ARRAY[current_user::text COLLATE "default", 'replicator', 'pgcm_join'])";

}  // namespace

// As often as the settings. Not in an election, where time counts, and so not on a standby that does not stream.
asio::awaitable<void> NodeProbe::find_hba_rules(Observation& seen, BootTime give_up_at) {
    if (!settings_ || !settings_->reads_hba || (seen.role == Role::standby && !seen.wal_receiver)) co_return;
    if (candidate_) co_return;

    if (std::exchange(hba_read_for_, settings_at_) != settings_at_) {
        hba_rules_.reset();
        const auto tables = co_await ask(std::string(hba_rules_sql), give_up_at);
        if (!tables || tables->empty()) co_return;  // `config check` reports a file that cannot be read
        hba_rules_.emplace();
        for (const auto& row : tables->back().rows)
            hba_rules_->push_back({std::stoi(row.at(0).value_or("0")), row.at(2).value_or(""), row.at(1) == "t"});
    }
    seen.hba_rules = hba_rules_;
}

}  // namespace pgcm::monitor
