// Carries out the tasks of the UpgradeCoordinator on the primary's host.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "failover/promises.hpp"
#include "node/state_store.hpp"
#include "os/files.hpp"
#include "server/data_directory/structure.hpp"
#include "upgrade/background_pause.hpp"
#include "upgrade/carry_over.hpp"
#include "upgrade/layout.hpp"
#include "upgrade/primary_tasks.hpp"
#include "upgrade/programs.hpp"
#include "upgrade/replication_check.hpp"
#include "upgrade/seed.hpp"
#include "upgrade/statistics.hpp"
#include "upgrade/workers.hpp"

namespace pgcm::upgrade {
namespace {

// PgBouncer disconnects a client that has waited for query_wait_timeout, 120 s by default.
constexpr milliseconds longest_upgrade_pause = 100s;

class CoordinatorTasks final : public PrimaryTasks {
  public:
    using PrimaryTasks::PrimaryTasks;

  private:
    Detail prepare() override {
        if (const auto live = await_owing_consumers(record_.old_copy, config().command_timeout); !live)
            return fail(live.error());
        const auto survey = survey_primary(record_.old_copy, record_.new_copy.version);
        if (!survey) return fail(survey.error());
        record_.initdb_options = survey->initdb_options;
        record_.superuser = survey->superuser;
        auto created = create_new_copy();
        if (!created) return created;
        // From the next step on, no standby takes over from a primary that does not start.
        if (const auto damage = server::structural_damage(record_.old_copy.paths.data_dir); !damage.empty())
            return fail("the server would not start again: " + damage, "see `pgcm status`");
        // After a power loss, the first run of pg_upgrade uses this directory as it is.
        return sync_data_directory(record_.new_copy).transform([&] { return *created; });
    }

    Detail create_new_copy() {
        const Survey survey{record_.initdb_options, record_.superuser, {}, {}};
        return copies_.remove(record_.new_copy)
            .and_then([&] { return run_initdb(record_.old_copy, record_.new_copy, survey); })
            .and_then([&] { return carry_over_configuration(record_.old_copy, record_.new_copy, record_.settings); })
            .transform([this](const std::vector<std::string>& dropped) {
                return record_.new_copy.paths.data_dir +
                       (dropped.empty() ? "" : fmt::format("; without the settings {}", fmt::join(dropped, ", ")));
            });
    }

    Result<void> order_holds() override {
        auto nodes = participants_;
        std::erase_if(nodes, [this](const NodeName& node) { return shows(postgres::held_session, node); });
        const Target wanted{record_.new_copy.version, record_.bin_dir, record_.settings, record_.methods,
                            record_.keeper};
        auto arguments = begin_arguments(operation_.without_steps(), record_.coordinator, wanted);
        arguments["term"] = highest_term();
        operation::OrderClient agents{servers_};
        auto ordered = agents.open(nodes);
        for (const auto& node : nodes) {
            const auto answer = agents.send(node, Order::hold, arguments);
            if (!answer && ordered) ordered = fail(answer.error());
        }
        return ordered;
    }

    Result<void> pause_poolers() override {
        return config().poolers.empty() ? Result<void>{} : poolers_.emplace(config()).begin(longest_upgrade_pause);
    }

    Term highest_term() const override {
        const auto state = node::load_state(config().state_dir, boot_id()).state;
        const auto lease_term = node::load_lease_file(config().state_dir, boot_id()).record.term;
        return std::max(failover::highest_term(cluster_.view(), state, config().policy), lease_term);
    }

    // A shutdown gives up on a failing archiver, and the new version never archives the old one's WAL. pg_upgrade
    // starts the old copy without an archiver, so later files prove nothing.
    Result<void> note_unarchived_wal() {
        if (record_.has_unarchived_wal.has_value()) return {};
        return names_in(record_.old_copy.paths.data_dir + "/pg_wal/archive_status").and_then([&](const Paths& names) {
            const auto is_waiting = [](const std::string& name) { return name.ends_with(".ready"); };
            record_.has_unarchived_wal = std::ranges::any_of(names, is_waiting);
            return host_.save();
        });
    }

    Result<void> upgrade_data() override {
        if (auto noted = note_unarchived_wal(); !noted) return noted;
        // An interrupted pg_upgrade leaves a half-filled directory, and perhaps a server of either version.
        if (is_repeated_) {
            if (const auto fresh = create_new_copy(); !fresh) return fail(fresh.error());
            if (auto stopped = shut_down_cleanly(); !stopped) return stopped;
        }
        const auto& old_copy = record_.old_copy;
        const auto& new_copy = record_.new_copy;
        // pg_upgrade starts the old copy, and so writes checkpoints that no standby has.
        const auto control = server::read_control_data(old_copy.paths.bin_dir, old_copy.paths.data_dir);
        if (!control) return fail(control.error());
        const bool needs_seed = can_be_seeded(new_copy.version) && config().nodes.size() > 1;
        auto stamps = needs_seed ? stamp_relations(old_copy) : CopyStamps{};
        if (!stamps) return fail(stamps.error());

        auto done = run_pg_upgrade(old_copy, new_copy, record_.superuser, work_dir_of(config()),
                                   record_.method_of(record_.coordinator));
        // Stop the servers that a failed pg_upgrade left running, because they accept no clients.
        if (!done) (void)host_.stop();
        if (!done) (void)copies_.kill(new_copy);
        if (!done) return done;

        // This undoes allow_binary_upgrade().
        if (const auto carried = carry_over_configuration(old_copy, new_copy, record_.settings); !carried)
            return fail(carried.error());
        if (needs_seed) {
            const ReuseProof proof{std::move(*stamps), new_copy, relations_logged_since_transfer(new_copy)};
            if (auto written = write_seed(old_copy, new_copy, *control, proof); !written) return written;
        }
        return sync_data_directory(new_copy);
    }

    void note_probe(const View& view) override {
        for (const auto& node : participants_)
            if (shows(postgres::unseeded_session, node) || has_session(*view.local_node(), clone_session(node)))
                cloned_.insert(node.str());
    }

    Detail report_standbys() override {
        auto detail = await_standbys();
        if (!detail || cloned_.empty() || !goes_forward()) return detail;
        return fmt::format("{}{}{} had to be cloned; `pgcm history` there gives the reason", *detail,
                           detail->empty() ? "" : "; ", fmt::join(cloned_, ", "));
    }

    Detail serve() override {
        if (goes_forward()) (void)analyze_roughly(record_.new_copy);
        if (const auto commits = await_commits(); !commits) return fail(commits.error());

        forget_former_version();
        resume_poolers();
        const auto outage = describe_outage();
        return outage + (goes_forward() ? "" : wait_until_streaming());
    }

    // After a switchover on the new version, the agents must first rewind the old copy of the former primary.
    std::string wait_until_streaming() {
        std::vector<std::string> missing;
        const auto all_stream = [&](const View& view) {
            missing.clear();
            const auto& primary = present_primary();
            for (const auto& node : view.nodes)
                if (node.node != primary.node && !streams(node, primary, config().policy))
                    missing.push_back(node.node.str());
            return missing.empty();
        };
        if (cluster_.wait_until(config().command_timeout, all_stream)) return "";
        return fmt::format("; not streaming yet: {}; see `pgcm status`", fmt::join(missing, ", "));
    }

    // Also without a pause, which an interrupted upgrade has lost. A pooler that is down forgets it at its start.
    void forget_former_version() {
        for (const auto& pooler : config().poolers) {
            node::PoolerConsole console{servers_.executor(), config(), pooler};
            (void)servers_.run(console.reconnect());
        }
    }

    void resume_poolers() override {
        if (poolers_) poolers_->resume();
        poolers_.reset();
    }

    void remove_seed() override {
        if (operation_.kind == OperationKind::upgrade) (void)upgrade::remove_seed(record_.new_copy);
    }

    Detail analyze() override {
        // The last checkpoint is pg_upgrade's, with full_page_writes off, which rules out pg_rewind.
        host_.checkpoint();
        // The upgrade is complete, even if a failover has stopped the local server since.
        const auto analyzed = analyze_fully(record_.new_copy);
        return analyzed ? *analyzed : "run ANALYZE on the primary, because " + analyzed.error().what;
    }

    Detail remove_copy(const NodeName& node) override {
        if (config().find(node) == nullptr) return "it is no longer a node";
        if (node != record_.coordinator)
            return operation::OrderClient{servers_}
                .send(node, Order::remove_copy)
                .transform([](const nlohmann::json& answer) { return answer.get<std::string>(); });
        return copies_.remove_unused_copy();
    }

    std::optional<BackgroundPause> poolers_;
    std::set<std::string> cloned_;
};

}  // namespace

Result<void> coordinate(UpgradeHost& host) {
    return CoordinatorTasks{host}.run();
}

}  // namespace pgcm::upgrade
