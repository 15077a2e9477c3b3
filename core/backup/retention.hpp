#pragma once
// Which backups a repository of pgBackRest keeps. No clock, socket or file.
#include "backup/catalog.hpp"
#include "backup/settings.hpp"

namespace pgcm::backup {

struct Retention {
    int full = 0;  // 0: no limit, as for the next two
    int differential = 0, archive = 0;
    bool is_in_days = false;   // `full` is an age
    bool is_automatic = true;  // false: the site expires backups itself

    bool expires() const { return is_automatic && full + differential + archive > 0; }
};

// The retention options of that repository as they apply after a backup, without their sections.
std::vector<Option> retention_options(const Settings& settings, int repository);
Retention retention_of(const Settings& settings, int repository);

// What settings without a retention of full backups get. They keep that of the `present` settings for the same stanza,
// and get pgcm's default only if the stanza is empty, so that no backup expires by a rule that nobody chose.
std::vector<Option> implied_retention(const Settings& settings, int repository, const Settings& present, bool is_empty);

// How many of the newest full backups must stay so that `wanted` of them count.
int full_backups_to_keep(const Backups& all, int wanted, const std::function<bool(const Backup&)>& counts);
// The labels of those that are gone after the next full backup, at most.
std::vector<std::string> expiring_backups(const Backups& all, const Retention& retention, WallTime now);
// Both, as sentences for a plan.
std::string describe_expiry(const Settings& settings, int repository, const Backups& all, WallTime now);

}  // namespace pgcm::backup
