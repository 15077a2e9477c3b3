#include "server/data_directory/operation_log.hpp"

#include "os/files.hpp"
#include "output/json_fields.hpp"

namespace pgcm::server {

using output::JsonFields;

struct Progress {
    std::string step;
    Copied copied;
};
static void fields(JsonFields& f, Progress& progress) {
    f.required("step", progress.step);
    fields(f, progress.copied);
}

namespace {

constexpr const char* schema = "pgcm.operation/1";
constexpr const char* progress_schema = "pgcm.progress/1";

std::string path_in(const std::string& state_dir) {
    return state_dir + "/operation.json";
}

std::string progress_path(const std::string& state_dir) {
    return state_dir + "/progress.json";
}

}  // namespace

std::string write_operation_file(const OperationFile& file) {
    return print(JsonFields::written_document(schema, file, output::document_at), output::Layout::indented) + "\n";
}

Result<OperationFile> read_operation_file(const std::string& text) {
    return output::read_document<OperationFile>(text, schema, output::document_at);
}

Result<void> write_operation(const std::string& state_dir, const OperationFile& file) {
    return write_file(path_in(state_dir), write_operation_file(file));
}

Result<std::optional<OperationFile>> read_operation(const std::string& state_dir) {
    const auto text = read_file(path_in(state_dir));
    if (!text) return fail(text.error());
    if (!*text) return std::nullopt;
    auto file = read_operation_file(**text);
    if (!file) return fail(file.error());
    return std::move(*file);
}

Result<void> remove_operation(const std::string& state_dir) {
    return remove_file(path_in(state_dir));
}

Result<void> write_progress(const std::string& state_dir, const std::string& step, const Copied& copied) {
    const Progress progress{step, copied};
    const auto document = JsonFields::written_document(progress_schema, progress, output::document_at);
    return write_unsynced(progress_path(state_dir), print(document, output::Layout::line) + "\n");
}

void remove_progress(const std::string& state_dir) {
    (void)remove_file_unsynced(progress_path(state_dir));
}

std::optional<Copied> read_progress(const std::string& state_dir, const OperationFile& file) {
    const auto text = read_file(progress_path(state_dir));
    if (!text || !*text) return std::nullopt;
    const auto progress = output::read_document<Progress>(**text, progress_schema, output::document_at);
    if (!progress || progress->step != file.step || progress->copied.at < file.started) return std::nullopt;
    return progress->copied;
}

}  // namespace pgcm::server
