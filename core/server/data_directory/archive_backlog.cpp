#include "server/data_directory/archive_backlog.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "model/wal_names.hpp"
#include "os/clock.hpp"
#include "os/files.hpp"
#include "postgres/timeline_history.hpp"
#include "server/data_directory/wal_archive.hpp"
#include "server/data_directory/wal_files.hpp"
#include "server/restore_wrapper.hpp"

namespace pgcm::server {
namespace {

// A failover may have left it restricted.
std::string site_restore_command(const std::string& configured_command) {
    const auto wrapper = parse_wrapper(configured_command);
    return wrapper ? wrapper->command : configured_command;
}

bool is_ready(const ServerFiles& place, const std::string& name) {
    return exists(place.data_dir + "/pg_wal/archive_status/" + name + ".ready").value_or(false);
}

class Backlog {
  public:
    Backlog(const ServerFiles& place, const BacklogRequest& request, milliseconds timeout)
        : place_(place),
          request_(request),
          timeout_(timeout),
          settings_(configured_all(place, {"archive_command", "archive_library", "restore_command"})),
          restore_command_(site_restore_command(settings_.at("restore_command"))) {}

    Result<BacklogResult> run(milliseconds budget) {
        constexpr int most_segments = 500;  // their names must fit into the answer of a child process
        if (auto read = read_directory(); !read) return fail(read.error());
        const Lsn end{lineage_.branch_point().value / segment_bytes_ * segment_bytes_};
        result_.resolved = result_.visited = Lsn{request_.from.value / segment_bytes_ * segment_bytes_};

        bool goes_on = archive_histories();
        const SystemClock clock;
        const auto deadline = clock.now() + budget;
        for (int count = 0; goes_on && result_.visited < end; ++count) {
            if (count == most_segments || clock.now() >= deadline) return result_;
            goes_on = handle(lineage_.segment_at(result_.visited, segment_bytes_));
            result_.visited.value += segment_bytes_;
            if (is_all_resolved_) result_.resolved = result_.visited;
        }
        result_.is_at_end = true;
        return result_;
    }

  private:
    Result<void> read_directory() {
        const auto control = read_control_data(place_.bin_dir, place_.data_dir);
        if (!control) return fail(control.error());
        if (control->wal_segment_bytes.value_or(0) == 0) return fail("pg_controldata printed no WAL segment size");
        segment_bytes_ = *control->wal_segment_bytes;

        const auto history = read_file(place_.data_dir + "/pg_wal/" + history_name(request_.timeline));
        if (!history) return fail(history.error());
        lineage_ = {request_.timeline, postgres::read_history(history->value_or(""))};

        return wal_files(place_.data_dir).transform([this](const std::vector<WalFile>& files) {
            for (const auto& file : files) present_.insert(file.name);
        });
    }

    // Of a predecessor that was lost just after its promotion. Recovery finds no timeline beyond a missing one.
    bool archive_histories() {
        for (std::size_t i = 1; i < lineage_.history.size(); ++i) {
            const auto name = history_name(lineage_.history[i].timeline);
            if (lineage_.history[i - 1].end >= result_.visited && present_.contains(name) && !handle(name))
                return false;
        }
        return true;
    }

    // Returns whether to go on with the next file.
    bool handle(const std::string& name) {
        if (is_ready(place_, name) || read_from_archive(place_, restore_command_, name, timeout_)) return true;
        if (!present_.contains(name)) {
            result_.lost.push_back(name);
            return true;
        }

        // A library cannot be called from outside. Those of PostgreSQL accept an identical duplicate.
        const bool has_command = settings_.at("archive_library").empty() && !settings_.at("archive_command").empty();
        const auto archived =
            has_command ? run_wal_command(place_, settings_.at("archive_command"), name, "pg_wal/" + name, timeout_)
                        : mark_ready(place_, name);
        if (archived) {
            result_.archived.push_back(name);
            return true;
        }

        const bool may_be_duplicate =
            has_command && restore_command_.empty() && archived.error().code != ErrorCode::timeout;
        if (may_be_duplicate && request_.trusts_refusals) {
            result_.presumed.push_back(name);
            return true;
        }
        is_all_resolved_ = false;
        if (!may_be_duplicate) result_.error = fmt::format("could not archive {}: {}", name, archived.error().what);
        return may_be_duplicate;
    }

    const ServerFiles& place_;
    const BacklogRequest& request_;
    milliseconds timeout_;
    std::map<std::string, std::string> settings_;
    std::string restore_command_;
    Lineage lineage_;
    std::uint64_t segment_bytes_ = 0;
    std::set<std::string> present_;
    bool is_all_resolved_ = true;
    BacklogResult result_;
};

}  // namespace

Result<BacklogResult> archive_backlog(const ServerFiles& place, const BacklogRequest& request, milliseconds budget,
                                      milliseconds timeout) {
    return Backlog{place, request, timeout}.run(budget);
}

bool is_in_archive(const ServerFiles& place, const std::string& name, milliseconds timeout) {
    return read_from_archive(place, site_restore_command(configured(place, "restore_command")), name, timeout)
        .has_value();
}

Result<std::string> skip_archived_duplicate(const ServerFiles& place, milliseconds timeout) {
    const auto files = wal_files(place.data_dir);
    if (!files) return fail(files.error());
    const auto command = site_restore_command(configured(place, "restore_command"));

    // The archiver takes history files first, so it is stuck at the first of either kind.
    std::set<bool> tried;
    for (const auto& file : *files) {
        if (!is_ready(place, file.name) || !tried.insert(file.name.ends_with(".history")).second) continue;
        const auto in_archive = read_from_archive(place, command, file.name, timeout);
        const auto local = read_wal_file(place.data_dir + "/pg_wal/" + file.name);
        if (in_archive && local && *in_archive == *local)
            return mark_archived(place, {file.name}).transform([&] { return file.name; });
    }
    return "";
}

void to_json(nlohmann::json& json, const BacklogResult& result) {
    json = {{"resolved", result.resolved.value},
            {"visited", result.visited.value},
            {"at_end", result.is_at_end},
            {"archived", result.archived},
            {"lost", result.lost},
            {"presumed", result.presumed},
            {"error", result.error}};
}

void from_json(const nlohmann::json& json, BacklogResult& result) {
    result = {Lsn{json.at("resolved")}, Lsn{json.at("visited")}, json.at("at_end"), json.at("archived"),
              json.at("lost"),          json.at("presumed"),     json.at("error")};
}

}  // namespace pgcm::server
