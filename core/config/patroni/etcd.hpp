#pragma once
// Patroni's section etcd3 or etcd as the keys of [lease].
#include "config/patroni/document.hpp"
#include "config/patroni/draft.hpp"

namespace pgcm::config::patroni {

// Returns whether the file names an endpoint.
bool convert_etcd(Document& file, Draft& draft);

}  // namespace pgcm::config::patroni
