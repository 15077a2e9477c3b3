#include "output/read_journal.hpp"

#include "failover/alerts.hpp"

namespace pgcm::output {
namespace {

NodeChange change_of(const Observation& node) {
    return {node.node, node.reach, node.role, node.timeline, node.reach == Reach::accepting ? "" : node.message};
}

// Those of `of` that are not in `other`.
Alerts without(Alerts of, const Alerts& other) {
    std::erase_if(of, [&](const Alert& alert) {
        return std::ranges::any_of(
            other, [&](const Alert& known) { return alert.code == known.code && alert.node == known.node; });
    });
    return of;
}

// What was decided, without its figures.
std::string gist(const Decision& decision) {
    std::string text;
    for (const auto& action : decision.actions) text += std::string(name_of(action.kind)) + " " + action.value + ";";
    for (const auto& reason : decision.reasons) text += std::string(name_of(reason.rule)) + ";";
    return text;
}

// Every switchover has a moment without a primary.
void lower_expected_alerts(std::vector<Entry>& entries, WallTime since) {
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        auto* decided = std::get_if<DecisionEntry>(&*entry);
        if (decided == nullptr) continue;
        if (decided->at < since) return;
        for (auto& alert : decided->raised)
            if (alert.code == AlertCode::no_primary || alert.code == AlertCode::lease_without_primary ||
                alert.code == AlertCode::election_blocked)
                alert.severity = Severity::notice;
    }
}

}  // namespace

void HistoryReader::add(WallTime at, Entry entry) {
    if (!history_.begins) history_.begins = at;
    history_.ends = at;
    if (!since_ || at >= *since_) history_.entries.push_back(std::move(entry));
}

void HistoryReader::damage(std::string what) {
    // It has no time of its own; it belongs to what stands around it.
    if (!since_ || (history_.ends && *history_.ends >= *since_))
        history_.entries.push_back(UnreadableLine{lines_, std::move(what)});
}

void HistoryReader::take(std::string_view line, bool whole) {
    ++lines_;
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) return;
    const auto schema = schema_of(line);
    if (schema == bundle_schema) return;
    if (!whole && line.back() != '}') return damage("it is cut short");
    if (schema == event_schema) {
        auto operation_event = read_event(line);
        if (!operation_event) return damage(operation_event.error().what);
        const bool out_of_recovery =
            operation_event->step == "wait" || (operation_event->step.empty() && operation_event->action == "start");
        if (incident_ && incident_->decided && out_of_recovery && operation_event->state == EventState::done)
            incident_->done = operation_event->at;
        return add(operation_event->at, std::move(*operation_event));
    }
    if (schema == forced_schema) {
        auto forced = read_forced(line);
        if (!forced) return damage(forced.error().what);
        return add(forced->at, std::move(*forced));
    }
    auto record = read_record(line);
    if (!record) return damage(record.error().what);
    take(std::move(*record));
}

std::vector<NodeChange> HistoryReader::news(const View& view) {
    std::vector<NodeChange> now, changed;
    for (const auto* group : {&view.nodes, &view.copies, &view.witnesses})
        for (const auto& node : *group) now.push_back(change_of(node));
    for (const auto& change : now) {
        const auto looked_so = [&](NodeChange old) {
            old.message = change.message;
            return old == change;
        };
        if (std::ranges::none_of(seen_, looked_so)) changed.push_back(change);
    }
    seen_ = std::move(now);
    return changed;
}

void HistoryReader::follow_incident(const JournalRecord& record, WallTime at) {
    const auto serving = primaries(record.view, cluster_system(record.view, record.state.system_identifier));
    requests_.observe(record.view);
    if (serving.empty() && !incident_ && (primary_ || record.state.last_primary)) {
        incident_.emplace();
        incident_->before = primary_ ? primary_ : record.state.last_primary;
        incident_->detected = at;
        const auto* lost = record.view.find(*incident_->before);
        if (lost != nullptr && lost->last_contact)
            incident_->last_heard =
                at - std::chrono::duration_cast<std::chrono::microseconds>(record.view.at - *lost->last_contact);
    }
    if (incident_ && !incident_->decided)
        for (const auto& action : record.decision.actions)
            if (action.kind == ActionKind::promote || action.kind == ActionKind::start) {
                incident_->decided = at;
                incident_->action = name_of(action.kind);
            }
    if (serving.size() != 1) return;
    primary_ = serving.front()->node;
    if (!incident_) return;
    incident_->after = primary_;
    incident_->over = at;
    incident_->is_switchover = requests_.take(*incident_->before, *primary_);
    if (incident_->is_switchover) lower_expected_alerts(history_.entries, incident_->detected);
    // What follows a promotion, slots and a checkpoint, may take longer than until it accepts.
    if (incident_->decided && !incident_->done && primary_ == record.view.local) incident_->done = at;
    if (!since_ || at >= *since_) history_.incidents.push_back(*incident_);
    incident_.reset();
}

void HistoryReader::take(JournalRecord record) {
    DecisionEntry decided;
    decided.number = ++history_.decisions;
    decided.at = record.view.taken_at;
    decided.event = record.event;
    history_.cluster = record.view.cluster;
    if (record.view.local) history_.node = record.view.local;
    follow_incident(record, decided.at);
    history_.ongoing = incident_;
    decided.seen = news(record.view);
    auto alerts = failover::assess(record.view, record.policy);
    decided.raised = without(alerts, standing_);
    decided.over = without(standing_, alerts);
    standing_ = std::move(alerts);
    auto now = gist(record.decision);
    decided.changed = now != decided_;
    decided_ = std::move(now);
    decided.decision = record.decision;
    if (decided.number == wanted_) found_ = std::move(record);
    const auto at = decided.at;
    add(at, std::move(decided));
}

std::vector<Phase> phases(const Incident& incident) {
    std::vector<Phase> phases;
    const auto add = [&](std::string name, WallTime from, WallTime until) {
        phases.push_back({std::move(name), std::max(to_ms(until - from), 0ms), until});
    };
    if (incident.last_heard) add("detection", *incident.last_heard, incident.detected);
    if (!incident.decided) return phases;
    add("election", incident.detected, *incident.decided);
    if (incident.done) add(incident.action == "promote" ? "promotion" : "start", *incident.decided, *incident.done);
    if (incident.over) add("first write", incident.done.value_or(*incident.decided), *incident.over);
    return phases;
}

}  // namespace pgcm::output
