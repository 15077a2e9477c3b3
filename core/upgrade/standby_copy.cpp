#include "upgrade/standby_copy.hpp"

#include <fmt/format.h>

#include "commands/commands.hpp"
#include "node/cipher.hpp"
#include "upgrade/access.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/seed.hpp"

namespace pgcm::upgrade {
namespace {

// With the configuration, and the link of pg_wal.
Result<void> create_empty_copy(UpgradeHost& host) {
    const auto& record = host.record();
    const auto& copy = record.new_copy;
    const auto carried =
        host.remove(copy).and_then([&] { return carry_over_configuration(record.old_copy, copy, record.settings); });
    if (!carried) return fail(carried.error());
    if (copy.wal_dir.empty()) return {};

    if (auto made = create_directory_like(copy.wal_dir, record.old_copy.paths.data_dir + "/pg_wal"); !made) return made;
    return make_symlink(copy.wal_dir, copy.paths.data_dir + "/pg_wal");
}

class SeededCopy {
  public:
    explicit SeededCopy(UpgradeHost& host) : host_(host), record_(host.record()), cluster_(host.config()) {}

    Result<void> create() {
        if (!can_be_seeded(record_.new_copy.version)) return fail("pg_upgrade renames the files before version 15");
        const ReadRemote read = [this](const auto& path, auto offset, auto bytes) {
            return read_file(path, offset, bytes);
        };
        const auto seed = reserve_wal().and_then([&] { return read_seed(read); });
        if (!seed) return fail(seed.error());
        if (auto stopped = stop_at(*seed); !stopped) return stopped;

        const auto& copy = record_.new_copy;
        const auto control = fill_from_seed(*seed, read, record_.old_copy, copy, record_.method_of(local()));
        if (!control) return fail(control.error());
        const auto access = access_of(record_.old_copy);
        if (!access) return fail(access.error());
        if (auto prepared = server::prepare_standby(copy.paths.data_dir, std::nullopt); !prepared) return prepared;
        if (auto applied = apply_access(*access, copy, AccessSync::by_caller); !applied) return applied;
        if (auto synced = sync_data_directory(copy); !synced) return synced;

        const auto version_file = facts_of(copy.paths.data_dir + "/PG_VERSION");
        if (!version_file) return fail("the seed has no PG_VERSION");
        return write_file(control_file_of(copy), *control, version_file->ownership);
    }

  private:
    const NodeName& local() const { return *host_.config().local; }

    // The new copy begins at the checkpoint of pg_upgrade, however long its files take.
    Result<void> reserve_wal() {
        const auto& config = host_.config();
        const auto slot = slot_name(config.server.slot, local());
        if (slot.empty()) return {};
        server::ServerConnection primary{cluster_.executor(), cluster_.resolver(),
                                         config.reach(*config.find(record_.coordinator)), record_.coordinator.str(),
                                         config.command_timeout};
        return cluster_.run(server::provide_slot(primary, slot)).transform([](const std::string&) {});
    }

    Result<std::string> read_file(const std::string& path, std::uint64_t offset, std::size_t bytes) {
        const auto sql = fmt::format("SELECT encode(pg_read_binary_file({}, {}, {}, false), 'hex')",
                                     postgres::Session::quote_literal(path), offset, bytes);
        const auto answer = cluster_.query(record_.coordinator, sql);
        if (!answer) return fail(answer.error());
        auto content = node::from_hex(answer->single().value_or(""));
        if (!content) return fail("could not decode " + path);
        return std::move(*content);
    }

    // The files of a standby are as good as the primary's only after it has replayed all WAL of the old version.
    Result<void> stop_at(const Seed& seed) {
        const auto checkpoint = seed.checkpoint;
        const auto& copy = record_.old_copy;
        const auto has_replayed = [&](const View& view) {
            const auto& server = *view.find(local());
            return server.replayed > checkpoint || !host_.is_running() ||
                   (server.reach == Reach::accepting && position(server) && position(server) <= checkpoint);
        };
        const bool is_delayed = host_.config().find(local())->delay > 0ms;
        if (!cluster_.wait_until(is_delayed ? 0ms : host_.config().command_timeout, has_replayed))
            return fail("this standby has not replayed all WAL of the old version");
        if (auto stopped = host_.stop(); !stopped) return stopped;

        return server::read_control_data(copy.paths.bin_dir, copy.paths.data_dir)
            .and_then([&](const server::ControlData& control) { return check_fits_seed(seed, control); });
    }

    UpgradeHost& host_;
    const UpgradeRecord& record_;
    operation::BlockingCluster cluster_;
};

}  // namespace

Result<bool> create_standby_copy(UpgradeHost& host) {
    if (auto created = create_empty_copy(host); !created) return fail(created.error());

    const SystemClock clock;
    const auto method = host.record().method_of(*host.config().local);
    operation::PlannedStep step{operation::PlannedStepKind::standbys,
                                fmt::format("{} this node's own files", name_of(method))};
    step.begin(clock.wall());
    auto seeded = SeededCopy{host}.create();
    if (!seeded) seeded.error().what += "; cloning the primary instead";
    step.end(seeded.transform([] { return std::string{}; }), clock.wall());
    host.cluster().record_in_history(host.record().operation, step);

    if (seeded) return true;
    return create_empty_copy(host).transform([] { return false; });
}

Result<void> attach_standby_copy(UpgradeHost& host) {
    auto& record = host.record();
    const bool has_data = exists(control_file_of(record.new_copy)).value_or(false);
    // After an interruption this may be a clone, which shares no files; the old copy is then given up needlessly.
    if (has_data && record.method_of(*host.config().local) == FileTransfer::link)
        if (auto spent = host.spend_old_copy(); !spent) return spent;

    // Otherwise a rejoin refuses after a few attempts, and waits for an operator.
    (void)host.forget_rejoin();
    const auto method = has_data ? server::Method::automatic : server::Method::basebackup;
    // A backup tool would restore the old version.
    auto config = host.config();
    config.server.methods = {RejoinMethod::basebackup};
    const auto attached = commands::by_hand(config, {.kind = ActionKind::rejoin, .method = method});
    if (!attached) return fail(attached.error());
    if (has_data) return {};
    return access_of(record.old_copy).and_then([&](const CopyAccess& access) {
        return apply_access(access, record.new_copy, AccessSync::each_file);
    });
}

}  // namespace pgcm::upgrade
