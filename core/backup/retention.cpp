#include "backup/retention.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>

#include "model/assert.hpp"

namespace pgcm::backup {
namespace {

// The index of the oldest full backup that stays.
std::size_t first_kept(const Backups& all, const Retention& retention, WallTime now) {
    if (retention.full == 0) return 0;
    int counted = 0;
    for (auto index = all.size(); index-- > 0;) {
        if (!all[index].is_full()) continue;
        if (!all[index].is_damaged) ++counted;
        const auto age = std::chrono::floor<std::chrono::days>(now - all[index].ended).count();
        if ((retention.is_in_days ? age : counted) >= retention.full) return index;
    }
    return 0;
}

}  // namespace

std::vector<Option> retention_options(const Settings& settings, int repository) {
    std::vector<Option> found;
    for (const auto* section : {"backup", "", "expire"})
        for (const auto& [command, name, value] : settings.options) {
            const bool is_retention = name.starts_with(option_name(repository, "retention-"));
            if (command == section && is_retention && !std::ranges::contains(found, name, &Option::name))
                found.push_back({"", name, value});
        }
    return found;
}

Retention retention_of(const Settings& settings, int repository) {
    const Settings effective{settings.stanza, retention_options(settings, repository)};
    // pgBackRest rejects a value that is no number.
    const auto number = [&](std::string_view name) {
        const auto text = effective.value_of(option_name(repository, name));
        int value = 0;
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
        return error == std::errc{} && end == text.data() + text.size() ? std::max(value, 0) : 0;
    };
    return {.full = number("retention-full"),
            .differential = number("retention-diff"),
            .archive = number("retention-archive"),
            .is_in_days = effective.value_of(option_name(repository, "retention-full-type")) == "time",
            .is_automatic = settings.value_of("expire-auto", "backup") != "n"};
}

std::vector<Option> implied_retention(const Settings& settings, int repository, const Settings& present,
                                      bool is_empty) {
    const auto full = option_name(repository, "retention-full");
    const auto given = retention_options(settings, repository);
    if (std::ranges::contains(given, full, &Option::name)) return {};

    const auto stored = retention_of(present, repository);
    const bool is_in_days = retention_of(settings, repository).is_in_days;
    const bool has_unit = std::ranges::contains(given, full + "-type", &Option::name);
    const bool is_same_stanza = !present.is_off() && describe(present, repository) == describe(settings, repository);
    if (is_same_stanza && stored.is_automatic && stored.full > 0 && (!has_unit || is_in_days == stored.is_in_days)) {
        std::vector<Option> kept{{"", full, std::to_string(stored.full)}};
        if (stored.is_in_days && !has_unit) kept.push_back({"", full + "-type", "time"});
        return kept;
    }
    if (is_empty && !is_in_days) return {{"", full, "2"}};
    return {};
}

int full_backups_to_keep(const Backups& all, int wanted, const std::function<bool(const Backup&)>& counts) {
    PGCM_ASSERT(wanted > 0);
    int kept = 0, lacking = wanted;
    for (auto backup = all.rbegin(); backup != all.rend() && lacking > 0; ++backup) {
        if (!backup->is_full()) continue;
        ++kept;
        if (counts(*backup)) --lacking;
    }
    PGCM_ASSERT(kept + lacking >= wanted);
    return kept + lacking;
}

std::vector<std::string> expiring_backups(const Backups& all, const Retention& retention, WallTime now) {
    if (!retention.expires()) return {};
    auto with_next = all;
    with_next.emplace_back().type = "full";
    with_next.back().ended = now;
    const auto kept_from = first_kept(with_next, retention, now);

    // A full backup counts as a differential one. An incremental one expires with the backup on which it builds.
    const auto is_base = [](const Backup& backup) { return backup.is_full() || backup.type == "diff"; };
    auto later_bases = std::ranges::count_if(with_next, is_base);
    bool base_expires = false;
    std::vector<std::string> labels;
    for (std::size_t index = 0; index < all.size(); ++index) {
        if (is_base(all[index])) {
            --later_bases;
            base_expires = !all[index].is_full() && retention.differential > 0 && later_bases >= retention.differential;
        }
        if (index < kept_from || base_expires) labels.push_back(all[index].label);
    }
    return labels;
}

std::string describe_expiry(const Settings& settings, int repository, const Backups& all, WallTime now) {
    const auto retention = retention_of(settings, repository);
    if (!retention.is_automatic)
        return fmt::format("No backup in repo{} will expire, because of expire-auto=n.", repository);
    if (!retention.expires())
        return fmt::format("No backup in repo{0} will expire, so it grows until --options sets repo{0}-retention-full.",
                           repository);

    std::string text = "The retention is";
    for (const auto& option : retention_options(settings, repository))
        text += fmt::format(" {}={}", option.name, option.value);
    if (retention.archive > 0) text += ", so the WAL between older backups expires";
    auto labels = expiring_backups(all, retention, now);
    if (labels.empty()) return text + ". No backup will expire up to the next full one.";

    constexpr std::size_t most_labels = 200;  // the text travels in one answer of an agent
    const auto count = labels.size();
    if (count > most_labels) {
        labels[most_labels] = "and so on up to " + labels.back();
        labels.resize(most_labels + 1);
    }
    return fmt::format("{}. {} of {} backups WILL EXPIRE with their WAL, at the latest after the next full one: {}.",
                       text, count, all.size(), fmt::join(labels, ", "));
}

}  // namespace pgcm::backup
