#include "postgres/libpq_variables.hpp"

#include <libpq-fe.h>

#include <memory>
#include <new>

namespace pgcm::postgres {

std::vector<std::string> all_libpq_variables() {
    // These have no connection keyword.
    std::vector<std::string> names{"PGDATESTYLE", "PGTZ", "PGGEQO", "PGREQUIRESSL", "PGSERVICEFILE"};

    const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options{PQconninfoParse("", nullptr),
                                                                               &PQconninfoFree};
    if (!options) throw std::bad_alloc{};
    for (const auto* option = options.get(); option->keyword != nullptr; ++option)
        if (option->envvar != nullptr) names.emplace_back(option->envvar);
    return names;
}

}  // namespace pgcm::postgres
