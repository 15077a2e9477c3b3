#pragma once
// Gives the new version the old one's configuration files.
#include "upgrade/record.hpp"

namespace pgcm::upgrade {

// Copies them with the new paths and `settings`, and comments out the parameters that the new version lacks, whose
// names it returns. Can be repeated. Error: the new version rejects the result.
Result<std::vector<std::string>> carry_over_configuration(const Copy& from, const Copy& to,
                                                          const server::Parameters& settings);

// After that: which of the site's files and links the new copy lacks.
std::vector<std::string> carry_over_warnings(const Copy& from, const Copy& to);

// Copies the small files that a site keeps in a data directory beside the server's and its configuration.
Result<void> copy_site_files(const std::string& source, const std::string& target);

// The text of one configuration file.
std::string with_new_paths(const std::string& text, const Copy& from, const Copy& to);

}  // namespace pgcm::upgrade
