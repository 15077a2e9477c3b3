#include "failover/alerts.hpp"

#include <fmt/format.h>

#include <sstream>

#include "failover/elect.hpp"
#include "failover/logical_slots.hpp"
#include "failover/manual_checks.hpp"
#include "failover/membership/recovery.hpp"
#include "failover/promises.hpp"
#include "failover/proxy_vote.hpp"
#include "failover/readiness.hpp"
#include "failover/rules.hpp"
#include "failover/site_lag.hpp"
#include "failover/sites.hpp"
#include "failover/sync_names.hpp"
#include "model/login.hpp"
#include "model/relay.hpp"
#include "model/slot_copies.hpp"
#include "model/slot_names.hpp"

namespace pgcm::failover {
namespace {

std::int64_t figure(std::uint64_t value) {
    return static_cast<std::int64_t>(value);
}

void add(std::string& list, const std::string& item) {
    list += (list.empty() ? "" : ", ") + item;
}

// The words of `one` that `other` has not.
std::string only_in(const std::string& one, const std::string& other) {
    std::string words;
    std::istringstream in{one};
    for (std::string word; in >> word;)
        if ((" " + other + " ").find(" " + word + " ") == std::string::npos) add(words, word);
    return words;
}

std::vector<Slot> slots_of(const Observation& node) {
    return node.inventory ? node.inventory->slots.value_or(std::vector<Slot>{}) : std::vector<Slot>{};
}

// From 17 on a standby keeps logical slots like the primary's, if primary_conninfo names a database
// (logicaldecoding-replication-slots-synchronization); before, an extension may.
bool has_logical(const Observation& node, const std::string& name) {
    constexpr int first_that_keeps_them = 170000;
    const bool keeps_none = node.role == Role::standby && node.server_version.value_or(0) >= first_that_keeps_them &&
                            node.primary_conninfo && !node.primary_conninfo->contains("dbname");
    const auto slots = slots_of(node);
    return !keeps_none &&
           std::ranges::any_of(slots, [&](const Slot& slot) { return !slot.physical && slot.name == name; });
}

bool is_unready_failover_slot(const Observation& node, const std::string& name) {
    return std::ranges::any_of(node.failover_slots,
                               [&](const FailoverSlot& slot) { return slot.name == name && !slot.ready; });
}

// The operator has asked for these to outlive a failover. A copy is temporary until the primary's slot has passed it.
std::optional<Alert> unready_failover_slots(const Observation& primary, const View& view,
                                            const std::optional<NodeName>& target) {
    std::string slots, standbys;
    for (const auto& node : view.nodes) {
        const auto missed = slots_missed(primary, node);
        if (missed.empty() || !accepts_as(Role::standby, node) || target.value_or(node.node) != node.node) continue;
        slots = missed;
        add(standbys, node.node.str());
    }
    if (slots.empty()) return std::nullopt;
    return Alert{AlertCode::logical_slots_missing,
                 Severity::warning,
                 primary.node,
                 {{"slots", slots}, {"standbys", standbys}, {"unready", slots}}};
}

AlertCode alert_of(Sickness sick) {
    switch (sick) {
        case Sickness::disk_hangs: return AlertCode::disk_stalled;
        case Sickness::disk_unwritable: return AlertCode::disk_unwritable;
        case Sickness::answers_late: return AlertCode::answers_late;
        case Sickness::packets_lost: return AlertCode::packets_lost;
        case Sickness::gave_way: return AlertCode::gave_way;
        case Sickness::not_serving:
        case Sickness::none:
        case Sickness::no_login: break;
    }
    return AlertCode::node_unreachable;
}

class Assessment {
  public:
    Assessment(const View& view, const Policy& policy, const Thresholds& thresholds)
        : view_(view),
          policy_(policy),
          limits_(thresholds),
          system_(cluster_system(view)),
          serving_(primaries(view, system_)) {}

    Alerts run() {
        cluster();
        for (const auto* server : view_.servers()) {
            const auto& node = *server;
            if (node.reach != Reach::accepting) {
                auto facts = facts_of_silence(node);
                if (word_of(node.node, view_, policy_).value_or(Word{}).starting) facts.push_back({"starting", true});
                raise(AlertCode::node_unreachable, Severity::warning, node.node, std::move(facts));
                continue;
            }
            if (other_system(node, system_))
                raise(AlertCode::system_differs, Severity::critical, node.node,
                      system_facts(*node.system_identifier, *system_));
            if (node.role == Role::standby) standby(node);
            const bool copies = policy_.find_copy(node.node) != nullptr;
            if (copies && node.role == Role::primary)
                raise(AlertCode::many_primaries, Severity::critical, node.node, {{"names", node.node.str()}});
            if (!copies && node.role == Role::primary && !other_system(node, system_)) {
                if (node.read_only.value_or(false)) raise(AlertCode::writes_refused, Severity::critical, node.node);
                synchronous(node);
                invalidated_failover_slots(node);
            }
            if (!node.sqlstate.empty()) lets_nobody_in(node);
            if (node.inventory) inventory(node);
            clock(node);
            grants(node);
        }
        if (policy_.quorum == Quorum::majority) votes();
        if (auto alert = assess_logical_slots(view_)) alerts_.push_back(std::move(*alert));
        rules();
        host();
        sick();
        for (auto& alert : assess_readiness(view_, policy_)) alerts_.push_back(std::move(alert));
        for (auto& alert : assess_sites(view_, policy_, limits_.lag_bytes)) alerts_.push_back(std::move(alert));
        if (auto pause = paused(view_, {})) raise(AlertCode::paused, Severity::notice, {}, std::move(pause->facts));
        std::ranges::stable_sort(alerts_, [](const Alert& a, const Alert& b) { return a.severity > b.severity; });
        for (auto& alert : alerts_) alert.instance = policy_.instance;
        return std::move(alerts_);
    }

  private:
    void raise(AlertCode code, Severity severity, std::optional<NodeName> node = {}, Facts facts = {}) {
        alerts_.push_back({code, severity, std::move(node), std::move(facts)});
    }

    void cluster() {
        if (serving_.empty()) raise(AlertCode::no_primary, Severity::critical);
        if (serving_.size() > 1) {
            std::string names;
            for (const auto* node : serving_) add(names, node->node.str());
            raise(AlertCode::many_primaries, Severity::critical, {}, {{"names", names}});
        }
        const bool any = std::ranges::any_of(view_.nodes, [&](const Observation& node) {
            return accepts_as(Role::standby, node) && !other_system(node, system_);
        });
        // A single server is what `pgcm init` makes. After a recovery it is what is left.
        const bool is_single = is_single_server(view_, policy_.members.term);
        if (!any) raise(AlertCode::no_standby, is_single ? Severity::notice : Severity::warning);
    }

    // Open sessions go on, also those of agents.
    void lets_nobody_in(const Observation& node) {
        constexpr std::string_view too_many_connections = "53300";
        const auto meets = node.sqlstate == too_many_connections ? Reach::rejecting : Reach::stalled;
        raise(AlertCode::node_unreachable, node.role == Role::primary ? Severity::critical : Severity::warning,
              node.node,
              {{"reach", std::string(name_of(meets))}, {"sqlstate", node.sqlstate}, {"message", node.message}});
    }

    void standby(const Observation& node) {
        const auto* source = serving_.size() == 1 ? serving_.front() : nullptr;
        const bool low = source != nullptr && settings(node, *source);
        // To resume a replay that PostgreSQL has paused for its settings shuts the server down.
        if (node.replay_paused.value_or(false) && !low) raise(AlertCode::replay_paused, Severity::warning, node.node);
        if (source == nullptr || other_system(node, source->system_identifier)) return;
        const auto* copy = policy_.find_copy(node.node);
        const bool is_delayed = copy != nullptr && copy->delay > 0ms;
        if (may_keep_lost_commits(node, view_, policy_)) {
            const auto end = position(node);
            return raise(AlertCode::commits_kept, Severity::warning, node.node,
                         end ? Facts{{"lsn", to_string(*end)}} : Facts{});
        }
        if (diverged(node, *source).value_or(false)) {
            Facts facts{{"timeline", to_string(*node.timeline)},
                        {"primary_timeline", to_string(*source->timeline)},
                        {"lsn", to_string(*position(node))}};
            // Two promotions to one timeline: the numbers alone look right (FACTS.md 1).
            if (other_mark(node.mark, source->mark)) facts.push_back({"promotion", node.mark->id});
            raise(AlertCode::diverged, Severity::critical, node.node, std::move(facts));
        } else if (!streams(node, copy != nullptr ? source_of(*copy, view_, *source, policy_) : *source, policy_) &&
                   !(is_delayed && node.replays_own_wal)) {
            Facts facts;
            if (node.upstream)
                facts.push_back({"upstream", node.upstream->host + ":" + std::to_string(node.upstream->port)});
            raise(AlertCode::not_following, Severity::warning, node.node, std::move(facts));
        }
        if (!source->written || !position(node)) return;
        const auto reached = is_delayed ? std::nullopt : node.replayed;
        const auto lag = bytes_between(reached.value_or(*position(node)), *source->written);
        if (lag > limits_.lag_bytes) raise(AlertCode::lag, Severity::warning, node.node, {{"lag_bytes", figure(lag)}});
    }

    // Whether the standby has less of a setting than its primary, so that its replay ends or will end.
    bool settings(const Observation& node, const Observation& source) {
        bool low = false;
        for (const auto& [setting, value] : node.replay_settings) {
            const auto needed = source.replay_settings.find(setting);
            if (needed == source.replay_settings.end() || value >= needed->second) continue;
            low = true;
            raise(AlertCode::settings_too_low, Severity::warning, node.node,
                  {{"setting", setting}, {"value", value}, {"needed", needed->second}});
        }
        return low;
    }

    // As whom the standbys stream, where that is not as the configuration calls them.
    Facts other_names(const Observation& node) const {
        const bool misnamed = std::ranges::any_of(view_.nodes, [&](const Observation& other) {
            return other.node != node.node && streams(other, node, policy_) && !is_named(other, node);
        });
        std::string names;
        for (const auto& replica : node.replicas.value_or(std::vector<Replica>{})) add(names, replica.application_name);
        return misnamed && !names.empty() ? Facts{{"applications", names}} : Facts{};
    }

    void synchronous(const Observation& node) {
        const auto names = node.synchronous_standby_names.value_or("");
        const auto others = other_names(node);
        const auto tell = [&](AlertCode code, Severity severity, Facts facts) {
            facts.push_back({"names", names});
            facts.insert(facts.end(), others.begin(), others.end());
            raise(code, severity, node.node, std::move(facts));
        };
        const auto longest_wait =
            policy_.sync_degrade_after < Policy::never ? policy_.sync_degrade_after : Policy{}.sync_degrade_after;
        if (node.commit_wait.value_or(0ms) > longest_wait)
            tell(AlertCode::commits_wait, Severity::critical, {{"wait_ms", node.commit_wait->count()}});
        if (policy_.sync_mode == SyncMode::off || view_.nodes.size() < 2) return;
        if (std::ranges::none_of(policy_.nodes, &NodePolicy::synchronous)) return;  // an asynchronous cluster
        const auto able = std::ranges::count_if(view_.nodes, [&](const Observation& other) {
            return !names.empty() && may_be_waited_for(other.node, node.node, policy_) &&
                   can_be_synchronous(other, node, policy_);
        });
        const int wanted = policy_.synchronous_standbys();
        if (able < wanted)
            tell(AlertCode::sync_degraded, Severity::warning, {{"synchronous", able}, {"wanted", wanted}});
    }

    // What the agents say of themselves on the servers that they look at.
    void rules() {
        const auto ours = rules_of(policy_);
        for (const auto* agent : view_.servers()) {
            const auto session = agent_session(agent->node);
            for (const auto& node : view_.nodes) {
                const auto theirs = node.rules.find(session);
                if (node.reach != Reach::accepting || theirs == node.rules.end()) continue;
                const std::string there{rules_in(theirs->second)};
                if (there == ours) continue;
                raise(AlertCode::configuration_differs, Severity::warning, agent->node,
                      {{"there", only_in(there, ours)}, {"here", only_in(ours, there)}});
                break;
            }
        }
    }

    void wraparound(const Observation& node, const Wraparound& found) {
        constexpr std::int64_t stop_age = (1LL << 31) - 1 - 3'000'000, few = 100'000'000;
        const auto left = std::max<std::int64_t>(stop_age - found.age, 0);
        Facts facts{{"database", found.database}, {"counter", found.counter}, {"left", left}};
        if (!found.holder.empty()) facts.push_back({"holder", found.holder});
        raise(AlertCode::wraparound, left < few ? Severity::critical : Severity::warning, node.node, std::move(facts));
    }

    void invalidated_failover_slots(const Observation& primary) {
        for (const auto& slot : primary.failover_slots)
            if (!slot.ready) raise(AlertCode::slot_lost, Severity::warning, primary.node, {{"slot", slot.name}});
    }

    void inventory(const Observation& node) {
        if (node.inventory->wraparound && node.role == Role::primary) wraparound(node, *node.inventory->wraparound);
        for (const auto& slot : node.inventory->slots.value_or(std::vector<Slot>{})) {
            if (is_current_slot_copy(slot, node, view_, policy_, limits_.retained_bytes)) continue;
            if (node.role == Role::primary && is_unready_failover_slot(node, slot.name)) continue;  // has its alert
            if (slot.wal_status == "lost")
                raise(AlertCode::slot_lost, Severity::warning, node.node, {{"slot", slot.name}});
            else if (const bool much = slot.retained_bytes.value_or(0) > limits_.retained_bytes;
                     much || is_left_behind(slot, node, view_, policy_))
                raise(AlertCode::slot_retains_wal, much ? Severity::warning : Severity::notice, node.node,
                      {{"slot", slot.name}, {"retained_bytes", figure(*slot.retained_bytes)}});
        }
        if (node.inventory->wal_bytes.value_or(0) > limits_.wal_bytes)
            raise(AlertCode::wal_grows, Severity::warning, node.node,
                  {{"wal_bytes", figure(*node.inventory->wal_bytes)},
                   {"wal_files", figure(node.inventory->wal_files.value_or(0))}});
    }

    void clock(const Observation& node) {
        if (!node.clock_skew || std::chrono::abs(*node.clock_skew) < limits_.clock_skew) return;
        raise(AlertCode::clock_skew, Severity::warning, node.node, {{"skew_ms", node.clock_skew->count()}});
    }

    void grants(const Observation& node) {
        if (node.missing.empty()) return;
        std::string fields;
        std::string wanted;
        auto severity = Severity::notice;
        for (const auto& [field, grant] : node.missing) {
            // Without it nobody sees whether a standby has parted from a lost primary, which a promotion waits for.
            if (field == "primary_conninfo") severity = Severity::warning;
            add(fields, field);
            if (!wanted.contains(grant)) add(wanted, grant);
        }
        raise(AlertCode::missing_grant, severity, node.node, {{"fields", fields}, {"grant", wanted}});
    }

    // Who holds the locks of the voters.
    void votes() {
        const auto voters = view_.voters();
        const auto count = [&](auto holds) {
            return std::ranges::count_if(voters, [&](const Observation* voter) { return holds(*voter); });
        };
        const auto held_by = [&](const NodeName& node) {
            return count([&](const Observation& voter) {
                return voter.reach == Reach::accepting && voter.vote && voter.vote->holder == node;
            });
        };
        const auto unknown =
            count([](const Observation& voter) { return voter.reach != Reach::accepting || !voter.vote; });
        const auto in_reach = count([&](const Observation& voter) {
            return can_vote(voter, view_, policy_) && !(voter.vote && voter.vote->stranger);
        });
        const Fact needed{"needed", majority_of(policy_.voters())};
        if (in_reach < majority_of(policy_.voters()))
            raise(AlertCode::lease_no_majority, Severity::critical, {},
                  {{"within_reach", in_reach},
                   {"voters", static_cast<std::int64_t>(policy_.voters())},
                   needed,
                   {"hosts_respond", majority_responds(view_)}});
        else if (auto blocked = assess_election(view_, policy_))
            alerts_.push_back(std::move(*blocked));
        for (const auto* primary : serving_)
            // Votes that cannot be seen from here may well be its own.
            if (const auto held = held_by(primary->node); held + unknown < majority_of(policy_.voters()))
                raise(AlertCode::primary_without_lease, Severity::warning, primary->node, {{"votes", held}, needed});
        const auto holder = lease_holder(view_, policy_);
        if (holder && !std::ranges::contains(serving_, *holder, &Observation::node))
            raise(AlertCode::lease_without_primary, Severity::warning, holder, {{"votes", held_by(*holder)}, needed});
        const auto stranger = [&](const Observation& voter) {
            if (voter.reach == Reach::accepting && voter.vote && voter.vote->stranger)
                raise(AlertCode::lease_stranger, Severity::warning, voter.node,
                      voter.vote->session.empty() ? Facts{} : Facts{{"session", voter.vote->session}});
        };
        for (const auto& node : view_.nodes) stranger(node);
        for (const auto& witness : view_.witnesses) {
            stranger(witness);
            if (witness.reach != Reach::accepting && witness.reach != Reach::unknown)
                raise(AlertCode::witness_unreachable, Severity::warning, witness.node, facts_of_silence(witness));
        }
    }

    void host() {
        if (!view_.host) return;
        if (view_.host->disk_stalled) raise(AlertCode::disk_stalled, Severity::critical, view_.local);
        if (const auto& error = view_.host->disk_error; !error.empty())
            raise(AlertCode::disk_unwritable, Severity::critical, view_.local, {{"message", error}});
        if (view_.host->network == Network::down)
            raise(AlertCode::network_down, Severity::critical, view_.local, {{"message", view_.host->network_message}});
    }

    // What agents say of their own nodes, unless it is known here already.
    void sick() {
        for (const auto& node : policy_.nodes) {
            const auto word = word_of(node.name, view_, policy_);
            if (!word || word->sick == Sickness::none) continue;
            if (word->sick == Sickness::not_serving) continue;  // the agent reports that with the error
            const auto code = alert_of(word->sick);
            const bool known = std::ranges::any_of(
                alerts_, [&](const Alert& alert) { return alert.code == code && alert.node == node.name; });
            if (!known) raise(code, code == AlertCode::gave_way ? Severity::notice : Severity::warning, node.name);
        }
    }

    const View& view_;
    const Policy& policy_;
    const Thresholds& limits_;
    std::optional<std::uint64_t> system_;
    std::vector<const Observation*> serving_;
    Alerts alerts_;
};

}  // namespace

Facts facts_of_silence(const Observation& voter) {
    Facts facts{{"reach", std::string(name_of(voter.reach))}};
    if (!voter.sqlstate.empty()) facts.push_back({"sqlstate", voter.sqlstate});
    if (!voter.message.empty()) facts.push_back({"message", voter.message});
    return facts;
}

std::optional<Alert> assess_logical_slots(const View& view, const std::optional<NodeName>& target) {
    const auto serving = primaries(view, cluster_system(view));
    if (serving.size() != 1) return std::nullopt;
    if (auto alert = unready_failover_slots(*serving.front(), view, target)) return alert;

    std::string names, standbys;
    const auto slots = slots_of(*serving.front());
    std::vector<bool> missing(slots.size());
    for (const auto& node : view.nodes) {
        if (!accepts_as(Role::standby, node) || !node.inventory || (target && node.node != *target)) continue;
        bool complete = true;
        for (std::size_t i = 0; i < slots.size(); ++i) {
            if (slots[i].physical || has_logical(node, slots[i].name)) continue;
            missing[i] = true;
            complete = false;
        }
        if (!complete) add(standbys, node.node.str());
    }
    for (std::size_t i = 0; i < slots.size(); ++i)
        if (missing[i]) add(names, slots[i].name);
    if (names.empty()) return std::nullopt;
    return Alert{AlertCode::logical_slots_missing,
                 Severity::notice,
                 serving.front()->node,
                 {{"slots", names}, {"standbys", standbys}}};
}

bool is_left_behind(const Slot& slot, const Observation& node, const View& view, const Policy& policy) {
    if (slot.active || !slot.retained_bytes || slot.name == archive_slot) return false;
    const auto owns = [&](const NodePolicy& one) { return slot_name(policy.slot, one.name) == slot.name; };
    if (slot.physical) {
        // A copy that follows another node needs none here.
        const auto copy = std::ranges::find_if(policy.copies, owns);
        const bool waits = copy != policy.copies.end() && (!copy->follows || copy->follows == node.node);
        return !waits && std::ranges::none_of(policy.nodes, owns);
    }
    const auto serving = primaries(view, cluster_system(view));
    return node.role == Role::standby && serving.size() == 1 && serving.front()->inventory &&
           !has_logical(*serving.front(), slot.name);
}

Alerts assess(const View& view, const Policy& policy, const Thresholds& thresholds) {
    auto alerts = Assessment(view, policy, thresholds).run();
    if (!std::ranges::all_of(view.nodes, rejects_login)) return alerts;

    for (auto& alert : alerts)
        if (alert.code == AlertCode::no_primary || alert.code == AlertCode::node_unreachable)
            alert.facts.push_back({"login_failed", true});
    return alerts;
}

bool is_caused_by_reload(AlertCode code) {
    return code == AlertCode::agent_missing || code == AlertCode::configuration_differs ||
           code == AlertCode::primary_without_lease || code == AlertCode::agent_cannot_connect;
}

bool majority_responds(const View& view) {
    const auto voters = view.voters();
    const auto responding = std::ranges::count_if(voters, [&](const Observation* voter) {
        const auto streams_from = [&](const Observation& server) { return is_named(*voter, server); };
        const bool is_unreachable = voter->reach == Reach::silent || voter->reach == Reach::unresolved;
        return !is_unreachable || std::ranges::any_of(view.nodes, streams_from);
    });
    return responding >= majority_of(voters.size());
}

Verdict verdict(const View& view, const Alerts& alerts) {
    const auto serving = primaries(view, cluster_system(view)).size();
    if (serving > 1) return Verdict::many_primaries;
    if (serving == 0) return Verdict::no_primary;
    const bool degraded =
        std::ranges::any_of(alerts, [](const Alert& alert) { return alert.severity != Severity::notice; });
    return degraded ? Verdict::degraded : Verdict::healthy;
}

}  // namespace pgcm::failover
