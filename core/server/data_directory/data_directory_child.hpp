#pragma once
// All that reads or changes the data directory runs in a child, with a deadline: a hung disk stops the child, never the
// agent (FACTS.md 8).
#include <boost/asio/awaitable.hpp>
#include <nlohmann/json_fwd.hpp>

#include "model/settings.hpp"
#include "os/server_processes.hpp"
#include "server/data_directory/data_directory.hpp"
#include "server/data_directory/operation_log.hpp"

namespace pgcm::server {

namespace asio = boost::asio;
using Json = nlohmann::ordered_json;
template <class T>
struct Returned;

// The functions of the other headers in this folder, each call in a child. Error: timeout, when the child
// does not answer in time.
class DataDirectory {
  public:
    // `state_dir` is pgcm's; the part of the server's user, state_dir/server, is made when it is first needed.
    DataDirectory(ServerSettings settings, std::string state_dir, const Clock& clock, milliseconds command_timeout);

    // Makes the server's part of the state directory. Else the first operation does, which may be in a hurry.
    asio::awaitable<Result<void>> claim();
    // Past the timeout it is no Error: disk_stalled is set, and Process is what /proc alone tells.
    asio::awaitable<Result<LocalHost>> inspect(milliseconds timeout);
    asio::awaitable<Result<Survey>> survey();
    asio::awaitable<Result<DiskUse>> try_disk(milliseconds timeout);
    asio::awaitable<Result<std::optional<PostmasterFile>>> postmaster(int awaited);

    asio::awaitable<Result<void>> prepare_start();
    asio::awaitable<Result<void>> prepare_return(Upstream upstream);
    asio::awaitable<Result<void>> prepare_runtime_files();
    asio::awaitable<Result<void>> prepare_recovery();
    asio::awaitable<Result<void>> record_timeline(Timeline timeline, std::string history);
    asio::awaitable<Result<void>> prepare_standby(std::string directory, std::optional<Upstream> upstream);
    asio::awaitable<Result<void>> prepare_waiting_standby();
    // Empty: it is not there.
    asio::awaitable<Result<std::string>> read_wal(std::vector<Timeline> timelines, std::uint64_t segment_bytes,
                                                  Lsn from, std::uint64_t bytes);
    // These two work on the data directory or on a clone.
    asio::awaitable<Result<Lsn>> end_of_last_segment(std::string directory, Timeline timeline);
    asio::awaitable<Result<void>> write_segment(std::string directory, Timeline timeline, Lsn begin,
                                                std::uint64_t segment_bytes, std::string wal);
    asio::awaitable<Result<std::map<std::string, int>>> needed_settings();
    asio::awaitable<Result<void>> keep_upstream(std::string primary_conninfo);
    asio::awaitable<Result<std::string>> kept_upstream();
    asio::awaitable<Result<void>> clear_signals();
    asio::awaitable<Result<void>> set_parameters(Parameters parameters);
    asio::awaitable<Result<void>> reset_parameter(std::string name);
    asio::awaitable<Result<void>> sync_data_directory(std::string directory);
    asio::awaitable<Result<void>> mark_rewinding(std::string why);
    asio::awaitable<Result<void>> clear_rewinding();
    asio::awaitable<Result<void>> save_configuration();
    asio::awaitable<Result<void>> keep_wal(TimelineSwitch fork, std::uint64_t segment_bytes, bool again);
    asio::awaitable<Result<void>> restore_wal();
    asio::awaitable<Result<void>> restore_configuration();
    asio::awaitable<Result<void>> adopt_configuration(std::string directory);
    asio::awaitable<Result<void>> discard_configuration();

    asio::awaitable<Result<void>> set_own_files_aside();
    asio::awaitable<Result<void>> restore_own_files();
    asio::awaitable<Result<std::string>> rewind_hazard();
    asio::awaitable<Result<std::string>> replacement_hazard();

    asio::awaitable<Result<std::string>> clone_path();
    asio::awaitable<Result<std::string>> place_for_clone(std::string chosen, std::string stamp);
    asio::awaitable<Result<std::string>> wal_place_for_clone(std::string wal, std::string stamp, bool in_place);
    asio::awaitable<Result<void>> make_place(std::string directory);
    asio::awaitable<Result<void>> move_wal(std::string directory, std::string to);
    asio::awaitable<Result<void>> discard_clone();
    asio::awaitable<Result<bool>> is_restored_in_part();
    asio::awaitable<Result<void>> accept_clone();
    asio::awaitable<Result<void>> swap_in(bool keeps_old);
    asio::awaitable<Result<bool>> finish_swap();
    asio::awaitable<Result<int>> discard_old(bool keep_first);
    asio::awaitable<Result<void>> keep_old();
    asio::awaitable<Result<void>> empty_in_place();

    asio::awaitable<Result<std::vector<std::string>>> unarchived_wal(std::optional<TimelineSwitch> fork);
    asio::awaitable<Result<void>> archive_wal_file(std::string name);
    asio::awaitable<Result<void>> mark_archived(std::vector<std::string> names);
    asio::awaitable<Result<void>> clear_copied_archive_status();
    asio::awaitable<Result<std::string>> saved_wal_root();
    asio::awaitable<Result<void>> save_wal_files(std::vector<std::string> names, std::string path);
    asio::awaitable<Result<bool>> save_diverged_wal(std::optional<TimelineSwitch> fork, std::string path);
    asio::awaitable<Result<bool>> may_have_commits_after(TimelineSwitch fork);
    asio::awaitable<Result<TimelineSwitch>> end_of_wal_on_disk();
    asio::awaitable<Result<StartingStandby>> inspect_starting_standby();
    asio::awaitable<Result<bool>> has_lost_wal_before(TimelineSwitch reached);
    asio::awaitable<Result<bool>> crashed_without_snapshot();
    asio::awaitable<Result<int>> major_version();

    // In pgcm's own part of the state directory, as pgcm's own user.
    asio::awaitable<Result<void>> write_operation(OperationFile file);
    asio::awaitable<Result<std::optional<OperationFile>>> read_operation(std::optional<milliseconds> patience = {});
    asio::awaitable<Result<void>> remove_operation();
    asio::awaitable<Result<void>> register_saved_wal(std::string line);
    asio::awaitable<Result<bool>> is_saved_wal_registered(std::string line);
    asio::awaitable<Result<std::string>> log_tail();
    // From the server's log, wherever that is (server_error.hpp). Empty: none was found.
    asio::awaitable<std::string> server_error();
    asio::awaitable<std::string> exit_error();  // see server_error.hpp
    asio::awaitable<std::string> startup_failure();

    // Where the server's output goes when no log of its own is known.
    std::string own_log() const { return state_dir_ + "/server.log"; }
    // Where it went before pgcm started the server, as inspect() saw it last; empty: not known, or not writable.
    const std::string& server_log() const { return server_log_; }
    // As inspect() and prepare_start() saw it last; until then as configured, and known by its path alone.
    const ServedDirectory& directory() const { return directory_; }
    const ServerSettings& settings() const { return settings_; }
    const Clock& clock() const { return clock_; }

  private:
    asio::awaitable<std::string> search_logs(std::string (*find)(const std::string& log));
    struct How {
        bool as_ourselves = false;                 // rather than as the server's user
        bool claims = false;                       // the server's part of the state directory is made first
        std::optional<milliseconds> timeout = {};  // empty: that of all commands
        bool while_progress = false;               // the timeout counts only time without progress
    };
    How change(int patience = 1) const { return {.claims = true, .timeout = patience * command_timeout_}; }
    How long_change() const;
    template <class R, class... Parameters, class... Arguments>
    auto call(How how, R (*function)(Parameters...), Arguments... arguments)
        -> asio::awaitable<Result<typename Returned<R>::Value>>;
    asio::awaitable<Result<Json>> ask(std::function<Json()> function, How how);
    ServerFiles files() const;

    ServerSettings settings_;
    std::string state_dir_;
    const Clock& clock_;
    milliseconds command_timeout_;
    std::string server_log_;
    ServedDirectory directory_;
    bool claimed_ = false;
};

}  // namespace pgcm::server
