#pragma once
// The steps of a rejoin (operations.hpp). rejoin.cpp chooses the method, rewind.cpp and clone.cpp carry it out,
// histories.cpp compares the local WAL with the primary's, verify_streaming.cpp sees that the standby streams.

#include "os/process.hpp"
#include "server/operation_runner.hpp"
#include "server/upstream.hpp"

namespace pgcm::server {

// "pg_rewind", "pgbackrest".
std::string program_of(RejoinMethod method);

class Rejoin {
  public:
    Rejoin(asio::any_io_executor executor, Site& site, RejoinRequest request, OperationFile file);

    asio::awaitable<Result<OperationReport>> run(std::optional<OperationFile> previous);

  private:
    // rejoin.cpp
    Done look();
    Done survey_again();
    Result<void> check_system() const;
    Done look_for_ourselves();
    std::string against_rewind() const;
    asio::awaitable<std::string> against_clone(RejoinMethod method);
    asio::awaitable<std::string> hazard_of(RejoinMethod method);
    asio::awaitable<Result<std::vector<RejoinMethod>>> possible();
    Done check_source_files();
    Done by_any_method();
    Done sync_earlier_recovery();
    Done retry_clone();
    Done by(RejoinMethod method);
    Done by_reattaching();
    Done provide_our_slot();
    Detail await_turn(bool may_wait);
    Done stop_local();
    Done stop_server();
    Done ask_primary_again();
    Detail start();
    Done start_and_verify();
    Detail drop_old(bool keep_first);
    Detail drop_all_old();
    Detail drop_peer_slots();

    // histories.cpp
    std::string diagnostics() const;
    asio::awaitable<void> read_history();
    asio::awaitable<std::string> against_reattaching();
    std::optional<WalEnd> fork_by_numbers() const;
    asio::awaitable<std::string> against_the_fork();
    asio::awaitable<std::optional<bool>> has_same_wal_before(WalEnd end);
    asio::awaitable<std::optional<TimelineSwitch>> fork_of_two_promotions();
    Done check_wal_after_fork();
    Done mark_unusable(std::string why);

    // preserve_wal.cpp
    asio::awaitable<std::optional<TimelineSwitch>> proven_fork();
    Detail saved_wal_path(std::string kind);
    Done persist_conflict();
    Done check_no_commit_is_lost();
    Detail archive_wal();
    Detail save_diverged_wal();
    Done preserve_wal();

    // rewind.cpp
    Done by_rewind();
    asio::awaitable<bool> primary_is_checkpointing();
    Detail checkpoint_primary();
    Detail recover_alone();
    Detail keep_wal(bool again);
    Detail rewind();
    Done restore_node_files();
    Done restore();
    Detail make_standby();
    Done clear_mark(bool was_standby);
    Placeholders placeholders(const std::string& directory) const;
    Conninfo for_tools(const Conninfo& conninfo, const std::string& application) const;
    Invocation copying(Invocation invocation, const Conninfo& conninfo) const;
    Invocation tool_invocation(std::string_view name, const Conninfo& conninfo) const;
    Detail run_to_end(Invocation invocation);
    Detail run_with_progress(Invocation invocation);
    Detail run_command(const Command& command);
    Detail run_copying_command(const Command& command, const std::string& directory);

    // clone.cpp
    void note_replacement();
    Done by_clone_beside();
    Done stop_if_in_the_way();
    Done reserve_wal();
    Done start_clone();
    Done by_clone_in_place();
    Done clone_into(std::string directory, bool in_place);
    Detail copy(std::string directory, bool in_place);
    Detail copy_unsynced(std::string directory, bool in_place);
    asio::awaitable<Result<void>> place_outside(bool in_place);
    Detail discard_clone();
    Detail copy_server(std::string directory);
    Detail restore_backup(std::string directory);
    asio::awaitable<bool> slot_is_free(milliseconds patience);
    Done empty_place();
    Detail rehearse();

    // fetch_wal.cpp
    asio::awaitable<Result<Lsn>> flush_primary_wal();
    Detail fetch_wal_since(Lsn begin, std::string directory);
    Detail complete_rewind();
    Detail complete_clone(std::string directory);

    // verify_streaming.cpp
    // What one end tells of the stream; an end that the role may not see into, or that lets nobody in, is hidden.
    enum class End { no, hidden, streams };
    struct Ends {
        End local = End::no, primary = End::no;
        std::optional<Lsn> replayed;
        std::string trouble;
        bool starting = false;  // the local server is up, and lets nobody in yet
        bool damaged = false;   // its logins fail with a system error
        bool busy = false;      // its startup process is not waiting for WAL
        bool lost = false;      // no answer from the primary
        bool both() const;
    };
    Detail verify_streaming();
    asio::awaitable<bool> streams_already();
    asio::awaitable<Ends> both_ends(ServerConnection& local);
    asio::awaitable<void> ask_local(ServerConnection& local, Ends& ends);
    asio::awaitable<void> ask_primary(Ends& ends);
    asio::awaitable<postgres::Answer<postgres::Table>> walsenders();

    DataDirectory& data() { return site_.server.data(); }
    const ServerSettings& settings() const { return site_.server.settings(); }
    bool visible() const { return survey_.host.directory_role != DataDirectoryRole::empty; }
    Upstream upstream() const;

    asio::any_io_executor executor_;
    Site& site_;
    RejoinRequest request_;
    WallTime started_;          // of the first attempt
    std::string last_failure_;  // of the previous attempt; empty: none
    OperationRunner runner_;
    ServerConnection primary_;
    std::optional<ServerConnection> turn_;     // the session that holds the lock of request_.rebuild_lock
    ServerFacts facts_;                        // of the primary
    std::string mark_;                         // of its last promotion, as it stands there; empty: none seen
    std::vector<TimelineSwitch> history_;      // of its timeline; empty where that is the first, or could not be read
    std::optional<Timeline> reused_timeline_;  // both servers are on a timeline of this number, but with other WAL
    std::string history_file_;                 // the same as text
    Survey survey_;
    Conninfo conninfo_;                     // primary_conninfo as it will be
    std::set<std::string> old_walsenders_;  // pids, of before the start
    RejoinMethod clones_by_ = RejoinMethod::basebackup;
    // What lies outside the data directory, and where the clone has it: tablespaces by name and old place, and pg_wal.
    struct Tablespace {
        std::string name, there, here;
    };
    std::vector<Tablespace> tablespaces_;
    std::string wal_directory_;
    std::optional<ServerConnection> wal_reservation_;  // the session that owns a temporary slot for the clone
    bool streams_during_copy_ = false;                 // the old standby runs, and may use this node's slot
    bool follows_primary_ = false;                     // it does use it, so its WAL is the primary's
    bool stopped_ = false;                             // this attempt has stopped the server
    bool wal_preserved_ = false;
    bool source_unreadable_ = false;  // the attempt ended before it changed anything, and does not count
    bool goes_on_ = false;            // a restore that was interrupted
    bool cloned_ = false;             // in place, by the rehearsal: there was nothing in the way
    bool untouched_ = false;          // pg_rewind failed, but before it changed anything
};

}  // namespace pgcm::server
