#pragma once
// The seed is what pg_upgrade has created on the primary: the new data directory without the tables and indexes that
// it took over unchanged. A standby makes its new copy from the seed and from its own files (PROTOCOL.md, "Major
// upgrades").
#include <functional>

#include "server/data_directory/control_data.hpp"
#include "upgrade/reuse_proof.hpp"

namespace pgcm::upgrade {

// In the new data directory. pg_basebackup and pg_rewind skip that name.
inline constexpr std::string_view seed_directory = "pgsql_tmp.pgcm-seed";

// From version 15 on, pg_upgrade keeps the names of the files.
constexpr bool can_be_seeded(int new_version) {
    return new_version >= 15;
}

// After pg_upgrade, and before the new copy starts. `stopped` is of the old copy before pg_upgrade. Nothing is synced.
Result<void> write_seed(const Copy& from, const Copy& to, const server::ControlData& stopped, const ReuseProof& proof);
Result<void> remove_seed(const Copy& copy);

// Returns up to `bytes` of a file, whose path is relative to the primary's data directory.
using ReadRemote = std::function<Result<std::string>(const std::string& path, std::uint64_t offset, std::size_t bytes)>;

// A seed as a standby sees it.
struct Seed {
    struct File {
        std::string path;
        std::uint64_t size = 0;
        std::uint64_t stored = 0;  // the rest is zeros
    };

    Lsn checkpoint;
    bool has_checksums = false;
    bool is_proven = false;                          // by a ReuseProof, which pgcm 0.2.0 lacks
    std::vector<std::string> directories;            // each after its parent
    std::vector<File> files;                         // in the order of their contents
    std::map<std::string, std::uint64_t> relations;  // that the standby has itself, each with its logged_size()
};

Result<Seed> read_seed(const ReadRemote& read);
// Error: the files of a standby that has stopped with this control data do not fit the seed.
Result<void> check_fits_seed(const Seed& seed, const server::ControlData& stopped);

// Fills the new data directory, except for global/pg_control, which it returns: the copy is complete when that is
// written. The old copy must fit the seed. Error: also, a relation differs from the primary's.
Result<std::string> fill_from_seed(const Seed& seed, const ReadRemote& read, const Copy& from, const Copy& to,
                                   FileTransfer method);

}  // namespace pgcm::upgrade
