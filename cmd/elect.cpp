#include "failover/elect.hpp"

#include "commands/monitoring_host.hpp"
#include "exit.hpp"
#include "node/state_store.hpp"
#include "output/guarantee.hpp"
#include "output/human.hpp"
#include "output/json.hpp"
#include "replay.hpp"
#include "saved.hpp"

namespace pgcm::cmd {
namespace {

// The agents rank the standbys first, and find out only then that the best one gets no lease.
Election with_quorum_checked(Election election, const View& view, const Policy& policy) {
    const auto reachable = std::ranges::count(view.voters(), Reach::accepting, &Observation::reach);
    const auto needed = majority_of(policy.voters());
    if (!election.winner || policy.quorum != Quorum::majority || reachable >= needed) return election;

    election.reasons.push_back({Rule::lease_out_of_reach,
                                std::exchange(election.winner, std::nullopt),
                                {{"within_reach", reachable}, {"needed", needed}}});
    return election;
}

Result<int> show(const View& view, const State& state, const Policy& policy, const Options& options) {
    const auto election = with_quorum_checked(failover::elect(view, state, policy), view, policy);
    return print(options.for_people() ? output::election_table(election, options.style())
                                      : output::election_json(election, output::Layout::indented),
                 election.primary || election.winner ? done : refused);
}

Result<int> show_without(const std::string& name, const View& view, const Policy& policy, const Options& options) {
    const auto lost = NodeName::make(name);
    if (!lost || view.find_voter(*lost) == nullptr)
        return fail(ErrorCode::usage, "--without: \"" + name + "\" is not a node or witness of the cluster",
                    "`pgcm status` lists them");

    const auto outlook = failover::outlook_without(*lost, view, policy);
    return print(options.for_people() ? output::outlook_text(outlook, options.style())
                                      : output::outlook_json(outlook, output::Layout::indented),
                 outlook.primary ? done : refused);
}

// No agent remembers the primary of a saved view. For failover.max_lag, the view tells how far it had come at least.
State state_for(const View& view) {
    State state;
    for (const auto& node : view.nodes) state.last_lsn = std::max({state.last_lsn, node.written, position(node)});
    return state;
}

Result<int> show(const std::vector<output::Replayed>& turns, const Options& options) {
    const bool same = std::all_of(turns.begin(), turns.end(),
                                  [](const output::Replayed& turn) { return turn.recorded == turn.again; });
    return print(options.for_people() ? output::replay_table(turns, options.style())
                                      : output::replay_json(turns, output::Layout::indented),
                 same ? done : failed);
}

// A journal or bundle is decided again: the same views must give the same decisions.
Result<int> replay(const std::string& path, const Options& options) {
    std::vector<output::Replayed> turns;
    RecordReader reader(path, options);
    const auto read = each_line({path}, [&](std::string_view line, bool) {
        if (const auto record = reader.take(line)) turns.push_back(replay_record(*record, line));
    });
    if (!read) return fail(read.error());
    if (turns.empty())
        return fail(ErrorCode::usage, path + ": it contains no decision record",
                    "take a journal, or make a bundle with pgcm history --export FILE");
    return show(turns, options);
}

struct ElectArguments {
    std::optional<std::string> path, journal, without;
};

Result<int> run(const ElectArguments& arguments, const Options& options) {
    const auto& [path, journal, without] = arguments;
    if (journal && without)
        return fail(ErrorCode::usage, "--without and --replay contradict each other", "give one of them");
    if (path && journal) return fail(ErrorCode::usage, "--view and --replay contradict each other", "give one of them");
    if (journal) return replay(*journal, options);
    if (path) {
        const auto saved = read_saved(*path, options);
        if (!saved) return fail(saved.error());
        const auto& last = saved->records.back();
        if (without) return show_without(*without, last.view, last.policy, options);
        if (!saved->journal) return show(last.view, state_for(last.view), last.policy, options);
        std::vector<output::Replayed> turns;
        turns.reserve(saved->records.size());
        for (std::size_t i = 0; i < saved->records.size(); ++i)
            turns.push_back(replay_record(saved->records[i], saved->lines[i]));
        return show(turns, options);
    }
    const auto config = options.configuration_to_look();
    if (!config) return fail(config.error());
    const auto [current, view] = commands::probe_current_cluster(*config, options.clock, false);
    if (without) return show_without(*without, view, current.policy, options);

    // What this host's agent has seen of the primary tells how many standbys are needed.
    auto known = config->local ? node::load_state(config->state_dir, {}).state : State{};
    if (const auto serving = primaries(view, cluster_system(view)); serving.size() == 1)
        known.last_sync_names = serving.front()->synchronous_standby_names.value_or("");
    known.memory_lost = false;
    return show(view, known, current.policy, options);
}

}  // namespace

Command add_elect(CLI::App& app, Options& options) {
    auto* command = app.add_subcommand("elect", "Show which node should be primary, with the reasons for each node");
    auto arguments = std::make_shared<ElectArguments>();
    command->add_option("--without", arguments->without, "Show what would happen if this node or witness were lost now")
        ->type_name("NODE");
    command->add_option("--view", arguments->path, "Evaluate a saved view, or replay a journal; - is standard input")
        ->type_name("FILE");
    command
        ->add_option("--replay", arguments->journal, "Replay the decisions of a journal or export; - is standard input")
        ->type_name("FILE");
    return {command, [arguments, &options] { return run(*arguments, options); }};
}

}  // namespace pgcm::cmd
