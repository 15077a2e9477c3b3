#include "config/directory.hpp"

#include "config/load.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

constexpr std::string_view toml_suffix = ".toml";

// Reading a named pipe would wait for a writer.
bool is_special_file(const std::string& path) {
    const auto facts = facts_of(path);
    return facts && facts->kind != FileKind::regular;
}

}  // namespace

bool is_unedited_example(const std::string& path) {
    const auto file = read_file(path);
    return file && file->text.contains("\nrefused_until_edited");
}

bool is_directory(const std::string& path) {
    const auto facts = facts_of(path);
    return facts && facts->kind == FileKind::directory;
}

Result<std::vector<DirectoryEntry>> load_directory(const std::string& directory) {
    const auto names = names_in(directory);
    if (!names) return fail(ErrorCode::usage, names.error().what, "run pgcm as a user who may read the directory");

    std::vector<DirectoryEntry> entries;
    for (const auto& file : *names) {
        if (file.starts_with('.') || !file.ends_with(toml_suffix)) continue;
        const auto name = file.substr(0, file.size() - toml_suffix.size());
        const auto path = without_trailing_slash(directory) + "/" + file;
        if (is_special_file(path))
            entries.push_back({name, path, fail(ErrorCode::usage, path + ": is not a regular file", "rename it")});
        else if (file != "pgcm.toml" || !is_unedited_example(path))
            entries.push_back({name, path, load(path)});
    }
    return entries;
}

}  // namespace pgcm::config
