#include <fmt/core.h>
#include <spdlog/version.h>
#if __has_include(<toml++/impl/version.hpp>)  // since 3.4
#include <toml++/impl/version.hpp>
#else
#include <toml++/impl/version.h>
#endif

#include <CLI/Version.hpp>
#include <boost/version.hpp>
#include <nlohmann/json.hpp>

#include "config/patroni/yaml.hpp"
#include "options.hpp"
#include "postgres/session.hpp"

namespace pgcm::cmd {

std::vector<std::string> library_versions() {
    const auto of = [](const char* name, int major, int minor, int patch) {
        return fmt::format("{} {}.{}.{}", name, major, minor, patch);
    };
    auto all = postgres::library_versions();
    all.push_back(of("Boost", BOOST_VERSION / 100000, BOOST_VERSION / 100 % 1000, BOOST_VERSION % 100));
    all.push_back(of("CLI11", CLI11_VERSION_MAJOR, CLI11_VERSION_MINOR, CLI11_VERSION_PATCH));
    all.push_back(of("fmt", FMT_VERSION / 10000, FMT_VERSION / 100 % 100, FMT_VERSION % 100));
    all.push_back(
        of("nlohmann-json", NLOHMANN_JSON_VERSION_MAJOR, NLOHMANN_JSON_VERSION_MINOR, NLOHMANN_JSON_VERSION_PATCH));
    all.push_back(of("spdlog", SPDLOG_VER_MAJOR, SPDLOG_VER_MINOR, SPDLOG_VER_PATCH));
    all.push_back(of("toml++", TOML_LIB_MAJOR, TOML_LIB_MINOR, TOML_LIB_PATCH));
    if (const auto yaml = config::patroni::yaml_library_version()) all.push_back("yaml-cpp " + *yaml);
    return all;
}

}  // namespace pgcm::cmd
