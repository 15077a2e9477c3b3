#pragma once
// Whether an archive has more than one history. No clock, socket or file.
#include "backup/catalog.hpp"

namespace pgcm::backup {

// The history files of an archive.
using Histories = std::map<Timeline, std::string>;

// The timelines with WAL that a restore along `target.timeline` would leave out, although nothing shows that their
// clients have moved on. A trial restore that archives has the highest number, so that alone decides nothing.
std::set<Timeline> rival_timelines(const ArchiveListing& listing, const Histories& histories, const Target& target,
                                   std::uint64_t segment_bytes);

// "timeline 2 (left timeline 1 at 0/5000000; last archived at ...)"
std::string describe_branch(const ArchiveListing& listing, const Histories& histories, Timeline timeline);

}  // namespace pgcm::backup
