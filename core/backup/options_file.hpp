#pragma once
// Reads a site's pgbackrest.conf. Each option is either taken, or named as ignored. No clock, socket or file.
#include "backup/settings.hpp"

namespace pgcm::backup {

struct OptionsFile {
    std::string name, text;  // the name is for errors, which never quote a value
};

struct SiteOptions {
    std::string stanza;
    std::vector<Option> options{};
    std::vector<std::string> notes{};  // sentences for the plan
};

// The options that apply to a stanza. If `stanza` is empty, that is the one named like the cluster, or else the files'
// only one with options. Error: usage, also if the choice would leave out a cipher.
Result<SiteOptions> read_options(const std::vector<OptionsFile>& files, const std::string& stanza,
                                 const std::string& cluster);

}  // namespace pgcm::backup
