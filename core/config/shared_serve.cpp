#include "config/shared_serve.hpp"

#include <fmt/format.h>

#include "config/lookup.hpp"
#include "config/reader.hpp"
#include "config/validate.hpp"

namespace pgcm::config {
namespace {

constexpr const char* http_config_hint = "write a [serve] section into a file, and specify it with --http-config FILE";

Result<Serve> load_serve_section(const std::string& path) {
    const auto file = read_file(path);
    if (!file) return fail(file.error());

    Config config;
    Reader reader{file->text, path, file->others_may_read};
    list_keys(reader, config);
    validate_serve_section(reader, config.serve);
    if (reader.error()) return fail(*reader.error());
    return config.serve;
}

// Empty: none.
std::string_view differing_serve_key(const Serve& one, const Serve& other) {
    if (one.token != other.token) return "serve.token";
    if (one.cert != other.cert) return "serve.cert";
    if (one.key != other.key) return "serve.key";
    return one.client_ca != other.client_ca ? "serve.client_ca" : "";
}

// One cluster's token or CA must not open the others.
Result<Serve> agreed_serve(const std::vector<DirectoryEntry>& entries) {
    const Config* first = nullptr;
    for (const auto& entry : entries) {
        if (!entry.config) continue;
        if (first == nullptr) first = &*entry.config;
        if (const auto key = differing_serve_key(first->serve, entry.config->serve); !key.empty())
            return fail(ErrorCode::usage,
                        fmt::format("cannot serve the clusters together: {} differs between {} and {}", key,
                                    first->path, entry.path),
                        http_config_hint);
    }
    if (first == nullptr)
        return fail(ErrorCode::usage, "no configuration could be loaded: " + entries.front().config.error().what,
                    "correct that file");

    auto serve = first->serve;
    serve.listen.clear();
    return serve;
}

}  // namespace

Result<Serve> shared_serve(const std::vector<DirectoryEntry>& entries, const std::optional<std::string>& http_config) {
    if (!http_config) return agreed_serve(entries);

    auto serve = load_serve_section(*http_config);
    if (!serve) return serve;
    for (const auto& entry : entries) {
        if (!entry.config) continue;
        const bool lacks_token = serve->token.empty() && !entry.config->serve.token.empty();
        const bool lacks_tls = serve->cert.empty() && !entry.config->serve.cert.empty();
        const auto* key = lacks_token ? "serve.token" : "serve.cert";
        if (lacks_token || lacks_tls)
            return fail(ErrorCode::usage,
                        fmt::format("{} has no {}, but {} requires one", *http_config, key, entry.path),
                        fmt::format("set {} in {}", key, *http_config));
    }
    return serve;
}

}  // namespace pgcm::config
