// The settings of a server as its configuration files have them.
#include <future>

#include "os/files.hpp"
#include "os/process.hpp"
#include "server/data_directory/data_directory.hpp"

namespace pgcm::server {
namespace {

std::optional<std::string> print_parameter(const ServerFiles& place, const std::string& parameter) {
    Invocation invocation;
    invocation.argv = {tool(place.bin_dir, "postgres"), "-C", parameter, "-D", place.data_dir};
    if (!place.config_file.empty())
        invocation.argv.insert(invocation.argv.end(), {"-c", "config_file=" + place.config_file});
    invocation.c_locale = true;
    auto outcome = wait_for(invocation);
    if (!outcome || !outcome->ok()) return std::nullopt;

    auto& text = outcome->output;
    while (!text.empty() && text.back() == '\n') text.pop_back();
    return text;
}

}  // namespace

std::map<std::string, std::string> ask_server_binary(const ServerFiles& place,
                                                     const std::vector<std::string>& parameters) {
    std::map<std::string, std::future<std::optional<std::string>>> running;
    for (const auto& name : parameters)
        running[name] = std::async(std::launch::async, [&place, &name] { return print_parameter(place, name); });

    std::map<std::string, std::string> values;
    for (auto& [name, result] : running)
        if (auto value = result.get()) values[name] = std::move(*value);
    return values;
}

std::map<std::string, std::string> configured_all(const ServerFiles& place,
                                                  const std::vector<std::string>& parameters) {
    auto values = ask_server_binary(place, parameters);
    const auto auto_conf = read_file(place.data_dir + "/postgresql.auto.conf").value_or(std::nullopt).value_or("");
    for (const auto& name : parameters) values.try_emplace(name, parameter_in(auto_conf, name).value_or(""));
    return values;
}

std::string configured(const ServerFiles& place, const std::string& parameter) {
    return configured_all(place, {parameter}).at(parameter);
}

}  // namespace pgcm::server
