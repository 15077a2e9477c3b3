#include "upgrade/seed.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "model/assert.hpp"
#include "model/json_reader.hpp"
#include "os/files.hpp"
#include "postgres/conninfo.hpp"
#include "server/data_directory/used_places.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/relation_files.hpp"

namespace pgcm::upgrade {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Seed::File, path, size, stored)

namespace {

constexpr std::size_t seed_chunk_bytes = std::size_t{4} << 20U;
const std::string seed_manifest = std::string{seed_directory} + "/manifest.json";
const std::string seed_contents = std::string{seed_directory} + "/contents";

bool is_tablespace(const std::string& path) {
    return parent_of(path) == "pg_tblspc";
}

// The place in the old copy for a path of the new one. Only a tablespace's directory has another name there.
std::string old_place(const Copy& from, const std::string& path) {
    auto parts = postgres::split(path, '/');
    if (parts.size() < 3 || parts[0] != "pg_tblspc") return from.paths.data_dir + "/" + path;

    auto place = fmt::format("{}/pg_tblspc/{}", from.paths.data_dir, parts[1]);
    for (const auto& name : names_in(place).value_or(Paths{}))
        if (server::is_tablespace_of_version(name, from.version)) parts[2] = name;
    for (std::size_t i = 2; i < parts.size(); ++i) place += "/" + parts[i];
    return place;
}

class SeedWriter {
  public:
    SeedWriter(const Copy& from, const Copy& to, const ReuseProof& proof) : from_(from), to_(to), proof_(proof) {}

    Result<void> write(const server::ControlData& stopped) {
        const auto names = names_in(to_.paths.data_dir);
        if (!names) return fail(names.error());
        if (auto removed = remove_file_unsynced(in_new_copy(seed_contents)); !removed) return removed;
        if (auto added = add_file("PG_VERSION"); !added) return added;
        for (const auto& name : *names) {
            if (!server::is_postgres_directory(name)) continue;
            if (auto added = add_directory(name); !added) return added;
        }

        const nlohmann::json manifest{{"checkpoint", stopped.checkpoint.value_or(Lsn{}).value},
                                      {"checksums", stopped.checksums},
                                      {"proven", true},
                                      {"directories", seed_.directories},
                                      {"files", seed_.files},
                                      {"relations", seed_.relations}};
        return write_unsynced(in_new_copy(seed_manifest), manifest.dump());
    }

  private:
    std::string in_new_copy(const std::string& path) const { return to_.paths.data_dir + "/" + path; }

    Result<void> add_directory(const std::string& path) {
        const auto names = names_in(in_new_copy(path));
        if (!names) return fail(names.error());
        seed_.directories.push_back(path);
        // Logical slots stay on the primary.
        if (path == "pg_replslot") return {};

        const auto left_out = add_relations(path);
        if (!left_out) return fail(left_out.error());
        for (const auto& name : *names) {
            const bool is_of_other_server = is_tablespace(path) && !server::is_tablespace_of_version(name, to_.version);
            if (left_out->contains(name) || is_of_other_server || name == "lost+found") continue;

            const auto entry = fmt::format("{}/{}", path, name);
            const bool is_directory = facts_of(in_new_copy(entry)).value_or(FileFacts{}).kind == FileKind::directory;
            if (auto added = is_directory ? add_directory(entry) : add_file(entry); !added) return added;
        }
        return {};
    }

    // Returns the files that the seed leaves out.
    Result<std::set<std::string>> add_relations(const std::string& directory) {
        std::set<std::string> left_out;
        if (!is_database_directory(directory)) return left_out;
        const auto relations = relation_files_in(in_new_copy(directory));
        if (!relations) return fail(relations.error());

        const auto old_directory = old_place(from_, directory);
        for (const auto& [number, files] : *relations) {
            const auto relation = fmt::format("{}/{}", directory, number);
            // Of an unlogged relation, a standby has only the init fork.
            const auto init_fork = number + "_init";
            const bool is_unlogged = std::ranges::contains(files, init_fork);
            const auto old_relation = fmt::format("{}/{}", old_directory, number);
            if (!is_unlogged && !proof_.is_unchanged(old_relation, in_new_copy(relation), files)) continue;

            if (!is_unlogged) seed_.relations[relation] = logged_size(in_new_copy(relation));
            left_out.insert(files.begin(), files.end());
            left_out.erase(init_fork);
        }
        return left_out;
    }

    Result<void> add_file(const std::string& path) {
        PGCM_ASSERT(!seed_.relations.contains(path));
        constexpr std::size_t largest_file = (std::size_t{1} << 30U) + 1;  // a segment of a relation or of WAL
        auto content = read_whole(in_new_copy(path), largest_file, Pipe::passed_over);
        if (!content) return fail(system_error("could not read", in_new_copy(path), content.error().value()));
        if (content->size() >= largest_file) return fail(in_new_copy(path) + " is larger than 1 GB");

        const auto stored = content->find_last_not_of('\0') + 1;  // npos + 1 is 0
        seed_.files.push_back({path, content->size(), stored});
        content->resize(stored);
        return append_unsynced(in_new_copy(seed_contents), *content);
    }

    const Copy& from_;
    const Copy& to_;
    const ReuseProof& proof_;
    Seed seed_;
};

// Reads the contents of a seed from their beginning, in large parts.
class ContentReader {
  public:
    explicit ContentReader(const ReadRemote& read) : read_(read) {}

    Result<std::string> next(const Seed::File& file) {
        std::string content;
        while (content.size() < file.stored) {
            if (unread_.empty()) {
                auto chunk = read_(seed_contents, offset_, seed_chunk_bytes);
                if (!chunk) return chunk;
                if (chunk->empty()) return fail("the seed ends before " + file.path);
                offset_ += chunk->size();
                chunk_ = std::move(*chunk);
                unread_ = chunk_;
            }
            const auto part = unread_.substr(0, file.stored - content.size());
            content += part;
            unread_.remove_prefix(part.size());
        }
        content.resize(file.size);
        return content;
    }

  private:
    const ReadRemote& read_;
    std::uint64_t offset_ = 0;
    std::string chunk_;
    std::string_view unread_;
};

// The seed comes from another host, and must not name a file outside of the server's own directories.
bool is_server_path(const std::string& path) {
    const auto parts = postgres::split(path, '/');
    const bool stays_inside = !std::ranges::contains(parts, "..");
    return path == "PG_VERSION" || (!parts.empty() && server::is_postgres_directory(parts[0]) && stays_inside);
}

// With group access, the data directory has mode 0750 and its files 0640.
std::uint32_t directory_mode_of(const Copy& copy) {
    return (facts_of(copy.paths.data_dir).value_or(FileFacts{}).ownership.mode & 0750U) | 0700U;
}

Result<void> create_directories(const Seed& seed, const Copy& from, const Copy& to) {
    const auto mode = directory_mode_of(to);
    for (const auto& path : seed.directories) {
        const auto place = to.paths.data_dir + "/" + path;
        // A standby's tablespace may have another location than the primary's.
        if (const auto old_link = old_place(from, path); is_tablespace(path) && is_link(old_link)) {
            if (auto linked = make_symlink_unsynced(resolved_path(old_link), place); !linked) return linked;
        } else if (auto made = make_directory_unsynced(resolved_path(place), mode); !made) {
            return made;
        }
    }
    return {};
}

Result<void> compare_relations(const Seed& seed, const Copy& from) {
    for (const auto& [relation, size] : seed.relations) {
        const auto own = old_place(from, relation);
        if (!exists(own).value_or(false)) return fail(own + " is missing");
        if (const auto own_size = logged_size(own); own_size != size)
            return fail(fmt::format("{} has {} bytes, but {} on the primary", own, own_size, size));
    }
    return {};
}

Result<void> transfer_relations(const Seed& seed, const Copy& from, const Copy& to, FileTransfer method) {
    std::set<std::string> directories;
    for (const auto& [relation, size] : seed.relations) directories.insert(parent_of(relation));
    for (const auto& directory : directories) {
        const auto old_directory = old_place(from, directory);
        const auto relations = relation_files_in(old_directory);
        if (!relations) return fail(relations.error());
        for (const auto& [number, files] : *relations) {
            if (!seed.relations.contains(fmt::format("{}/{}", directory, number))) continue;
            for (const auto& name : files) {
                auto done = transfer_file_unsynced(fmt::format("{}/{}", old_directory, name),
                                                   fmt::format("{}/{}/{}", to.paths.data_dir, directory, name), method);
                if (!done) return done;
            }
        }
    }
    return {};
}

Result<void> create_file(const std::string& path, const std::string& content, std::uint32_t mode) {
    return remove_file_unsynced(path).and_then([&] { return append_unsynced(path, content, mode); });
}

}  // namespace

Result<void> write_seed(const Copy& from, const Copy& to, const server::ControlData& stopped, const ReuseProof& proof) {
    return make_directory(fmt::format("{}/{}", to.paths.data_dir, seed_directory)).and_then([&] {
        return SeedWriter{from, to, proof}.write(stopped);
    });
}

Result<void> remove_seed(const Copy& copy) {
    return remove_tree(fmt::format("{}/{}", copy.paths.data_dir, seed_directory));
}

Result<Seed> read_seed(const ReadRemote& read) try {
    std::string text;
    for (bool has_more = true; has_more;) {
        const auto chunk = read(seed_manifest, text.size(), seed_chunk_bytes);
        if (!chunk) return fail(chunk.error());
        text += *chunk;
        has_more = chunk->size() == seed_chunk_bytes;
    }

    const auto manifest = read_json(text);
    Seed seed;
    manifest.at("checkpoint").get_to(seed.checkpoint.value);
    manifest.at("checksums").get_to(seed.has_checksums);
    seed.is_proven = manifest.value("proven", false);
    manifest.at("directories").get_to(seed.directories);
    manifest.at("files").get_to(seed.files);
    manifest.at("relations").get_to(seed.relations);
    const auto path_of = [](const auto& relation) { return relation.first; };
    if (std::ranges::all_of(seed.directories, is_server_path) &&
        std::ranges::all_of(seed.relations, is_server_path, path_of) &&
        std::ranges::all_of(seed.files, is_server_path, &Seed::File::path))
        return seed;
    return fail("the seed names a file that is not the server's");
} catch (const nlohmann::json::exception& error) {
    return fail(std::string{"could not parse the seed: "} + error.what());
}

Result<void> check_fits_seed(const Seed& seed, const server::ControlData& stopped) {
    // Such a standby streams, but its pages would be invalid under the seed's control file.
    if (stopped.checksums != seed.has_checksums) return fail("this standby and the primary differ in data checksums");
    if (stopped.cluster_state == "shut down in recovery" && stopped.checkpoint == seed.checkpoint) return {};
    return fail(fmt::format("this standby stopped at the checkpoint {} ({}), and the primary at {}",
                            to_string(stopped.checkpoint.value_or(Lsn{})), stopped.cluster_state.value_or(""),
                            to_string(seed.checkpoint)));
}

Result<std::string> fill_from_seed(const Seed& seed, const ReadRemote& read, const Copy& from, const Copy& to,
                                   FileTransfer method) {
    if (!seed.is_proven && server::has_login_triggers(from.version))
        return fail("the primary's release of pgcm lets login triggers write during pg_upgrade");
    auto done = compare_relations(seed, from).and_then([&] { return create_directories(seed, from, to); });
    if (!done) return fail(done.error());

    const auto mode = directory_mode_of(to) & 0640U;
    ContentReader contents{read};
    std::string control;
    for (const auto& file : seed.files) {
        auto content = contents.next(file);
        if (!content) return content;
        if (file.path == control_file)
            control = std::move(*content);
        else if (done = create_file(to.paths.data_dir + "/" + file.path, *content, mode); !done)
            return fail(done.error());
    }
    // This may take long, and the primary removes its seed when a majority of the voters is back.
    return transfer_relations(seed, from, to, method).transform([&] { return control; });
}

}  // namespace pgcm::upgrade
