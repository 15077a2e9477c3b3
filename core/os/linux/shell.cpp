#include "os/invocation.hpp"

namespace pgcm {

std::vector<std::string> shell_command(std::string_view text, const Placeholders& values) {
    return {"/bin/sh", "-c", filled_shell(text, values)};
}

std::vector<std::string> shell_command_in(const std::string& directory, const std::string& text) {
    return {"/bin/sh", "-c", "cd " + shell_quoted(directory) + " || exit\n" + text};
}

}  // namespace pgcm
