#pragma once
// Each agent reports in its status message from which addresses its host connects, and the others admit those.
#include "config/config.hpp"
#include "model/view.hpp"
#include "node/hba_block.hpp"

namespace pgcm::agent {

// Whoever has the password of pgcm's role can forge a status message, so the report is signed if there is an admin key.
std::string with_source_addresses(std::string message, const std::set<std::string>& sources,
                                  const config::Config& config, const std::string& admin_key);

struct SourceReports {
    node::NodeHosts all;
    node::NodeHosts authentic;   // signed with this host's admin key
    std::set<NodeName> signers;  // the same
};
SourceReports read_source_reports(const View& view, const config::Config& config, const std::string& admin_key);

}  // namespace pgcm::agent
