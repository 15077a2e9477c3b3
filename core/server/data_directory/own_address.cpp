#include "server/data_directory/own_address.hpp"

#include "os/files.hpp"

namespace pgcm::server {

static std::string own_address_path(const std::string& state_dir) {
    return state_dir + "/address.conf";
}

Result<void> remember_own_address(const std::string& state_dir, const Parameters& settings) {
    const auto path = own_address_path(state_dir), text = with_parameters("", settings);
    return read_file(path).value_or(std::nullopt) == text ? Result<void>{} : write_file(path, text);
}

Result<void> restore_own_address(const std::string& state_dir, const std::string& clone) {
    const auto remembered = read_file(own_address_path(state_dir)).value_or(std::nullopt).value_or("");
    for (const std::string name : {"/postgresql.conf", "/postgresql.auto.conf"}) {
        const auto text = read_file(clone + name);
        if (!text) return fail(text.error());
        if (!*text) return {};  // the configuration is elsewhere, and is still this node's

        Parameters settings;
        for (const auto* setting : {"listen_addresses", "port", "unix_socket_directories"}) {
            const auto value = parameter_in(remembered, setting);
            if (value && (name == "/postgresql.conf" || parameter_in(**text, setting)))
                settings.emplace_back(setting, *value);
        }
        if (settings.empty()) continue;
        if (auto written = write_file(clone + name, with_parameters(**text, settings)); !written) return written;
    }
    return {};
}

}  // namespace pgcm::server
