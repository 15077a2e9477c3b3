#include "os/invocation.hpp"

namespace pgcm {

// cmd.exe knows double quotes only, and takes them for the beginning and the end of one word.
std::vector<std::string> shell_command(std::string_view text, const Placeholders& values) {
    std::string out;
    bool quoted = false;
    for (std::size_t at = 0; at < text.size();) {
        const auto rest = text.substr(at);
        std::string found;
        for (const auto& [name, value] : values)
            for (const auto& written : {"{{" + name + "}}", "{" + name + "}"})
                if (found.empty() && rest.starts_with(written)) {
                    found = written;
                    out += quoted ? value : '"' + value + '"';
                }
        if (found.empty()) {
            quoted = quoted != (text[at] == '"');
            out += text[at];
        }
        at += std::max(found.size(), std::size_t{1});
    }
    return {"cmd.exe", "/d", "/s", "/c", out};
}

std::vector<std::string> shell_command_in(const std::string& directory, const std::string& text) {
    return shell_command("cd /d \"" + directory + "\" && " + text, {});
}

}  // namespace pgcm
