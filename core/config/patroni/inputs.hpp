#pragma once
// The files that describe a Patroni cluster, told apart by their contents.
#include "config/patroni/document.hpp"
#include "config/patroni/import.hpp"

namespace pgcm::config::patroni {

struct Inputs {
    std::vector<Document> files;      // patroni.yml, at least one; the first is this host's
    std::optional<Document> dynamic;  // from `patronictl show-config`, /config or patroni.dynamic.json
    std::vector<Document> members;    // a row each of `patronictl list` or /cluster, with the keys of patroni.yml

    Document& local() { return files.front(); }
    // The cluster-wide settings: where they are, and the prefix of their keys.
    Document& cluster_wide() { return dynamic ? *dynamic : local(); }
    std::string cluster_key(const std::string& key) const { return dynamic ? key : "bootstrap.dcs." + key; }

    // The first of the documents.
    std::optional<Error> error() const;
};

// Error: usage.
Result<Inputs> read_inputs(const std::vector<InputFile>& files);

}  // namespace pgcm::config::patroni
