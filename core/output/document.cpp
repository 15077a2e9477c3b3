#include "output/document.hpp"

#include "model/json_reader.hpp"
#include "output/json_fields.hpp"
#include "output/words.hpp"

namespace pgcm::output {

void fields(JsonFields& f, Error& error) {
    auto code = static_cast<int>(error.code);
    f.required("code", code);
    f.required("what", error.what);
    f.required("hint", error.hint);
    error.code = static_cast<ErrorCode>(std::clamp(code, 0, static_cast<int>(ErrorCode::interrupted)));
}

void fields(JsonFields& f, Address& address) {
    f.required("host", address.host);
    f.required("port", address.port);
}

void fields(JsonFields& f, PromotionMark& mark) {
    f.required("id", mark.id);
    f.required("timeline", mark.timeline);
    f.optional("term", mark.term);
}

static void fields(JsonFields& f, Promise& promise) {
    f.required("term", promise.term);
    f.required("to", promise.to);
}

void fields(JsonFields& f, Progress& progress) {
    f.required("term", progress.term);
    f.required("lsn", progress.lsn);
}

static void fields(JsonFields& f, ProxyRequest& request) {
    f.required("term", request.term);
    f.required("at_ms", request.at);
}

static void fields(JsonFields& f, ProxyVote& vote) {
    f.required("to", vote.to);
    f.required("request", vote.request);
}

static void fields(JsonFields& f, Stalls& stalls) {
    f.required("count", stalls.count);
    f.required("longest_ms", stalls.longest);
}

static void fields(JsonFields& f, SyncRecord& record) {
    f.required("id", record.id);
    f.required("serial", record.serial);
    f.required("state", record.state);
    f.required("term", record.term);
    f.required("primary", record.primary);
    f.rare("lsn", record.lsn);
    f.rare("since", record.since);
}

static void fields(JsonFields& f, Word& word) {
    f.optional("can_promise", word.can_promise);
    f.optional("promises", word.promises);
    f.optional("misses_primary", word.misses);
    f.optional("above", word.above);
    f.optional("free", word.free);
    f.optional("promotes", word.promotes);
    f.optional("promise", word.promise);
    f.optional("reached", word.reached);
    f.optional("sick", word.sick);
    f.optional("unsure", word.unsure);
    f.rare("promoting", word.promoting);
    f.rare("unelected", word.unelected);
    f.rare("repairing", word.repairing);
    f.rare("starting", word.starting);
    f.rare("proxy_request", word.proxy_request);
    f.rare("proxy_vote", word.proxy_vote);
    f.rare("no_majority", word.no_majority);
    f.rare("abstains", word.abstains);
    f.rare("stalls", word.stalls);
    f.rare("record", word.record);
    f.rare("keeper", word.keeper);
    f.rare("record_fails", word.record_fails);
    f.rare("stalls_end", word.stalls_end);
    f.rare("restarted", word.remedies.restart);
    f.rare("replaced", word.remedies.failover);
    f.rare("site_active", word.site_is_active);
}

static void fields(JsonFields& f, Promoted& promotion) {
    f.required("from", promotion.from);
    f.required("term", promotion.term);
    f.required("postmaster_pid", promotion.postmaster_pid);
    f.optional("only_planned", promotion.only_planned);
}

void fields(JsonFields& f, Pause& pause) {
    f.required("by", pause.by);
    f.text("why", pause.why);
    f.required("since", pause.since);
    f.optional("until", pause.until);
}

void fields(JsonFields& f, SwitchoverRequest& request) {
    f.required("id", request.id);
    f.required("from", request.from);
    f.required("to", request.to);
    f.required("timeline", request.timeline);
    f.required("by", request.by);
    f.required("at", request.at);
    f.required("until", request.until);
    f.text("declined", request.declined);
}

void fields(JsonFields& f, RebuildRequest& request) {
    f.required("node", request.node);
    f.required("by", request.by);
    f.required("at", request.at);
    f.rare("restarts", request.restarts);
}

void fields(JsonFields& f, Copied& copied) {
    f.required("done_bytes", copied.done_bytes);
    f.required("total_bytes", copied.total_bytes);
    f.required("took_ms", copied.took);
    f.required("at", copied.at);
}

void fields(JsonFields& f, OperationFile& file) {
    f.required("operation", file.operation);
    f.text("from", file.from);
    f.text("to", file.to);
    f.text("step", file.step);
    f.text("method", file.method);
    f.required("started", file.started);
    f.required("attempts", file.attempts);
    f.text("why", file.why);
    f.optional("copied", file.copied);
    f.rare("has_all_commits", file.has_all_commits);
}

void fields(JsonFields& f, Alert& alert) {
    f.required("code", alert.code);
    f.required("severity", alert.severity);
    f.optional("node", alert.node);
    f.optional("facts", alert.facts);
    f.words([&] { return words(alert); });
}

void fields(JsonFields& f, Reason& reason) {
    f.required("rule", reason.rule);
    f.optional("node", reason.node);
    f.optional("facts", reason.facts);
    f.words([&] { return words(reason); });
}

void fields(JsonFields& f, Action& action) {
    f.required("action", action.kind);
    f.optional("node", action.node);
    f.optional("value", action.value);
    f.words([&] { return words(action); });
}

static void fields(JsonFields& f, Candidate& candidate) {
    f.required("node", candidate.node);
    f.required("eligible", candidate.eligible);
    f.optional("rank", candidate.rank);
    f.required("reasons", candidate.reasons);
}

void fields(JsonFields& f, Election& election) {
    f.optional("primary", election.primary);
    f.optional("winner", election.winner);
    f.required("candidates", election.candidates);
    f.required("reasons", election.reasons);
}

static void fields(JsonFields& f, LeaseWish& wish) {
    f.required("kind", wish.kind);
    f.optional("above", wish.above);
    f.optional("to", wish.to);
    f.optional("soon", wish.soon);
    f.optional("in_turn", wish.in_turn);
    f.optional("quietly", wish.quietly);
    f.optional("promised", wish.promised);
}

void fields(JsonFields& f, Decision& decision) {
    f.required("actions", decision.actions);
    f.required("reasons", decision.reasons);
    f.optional("election", decision.election);
    f.ahead("look_again_in_ms", decision.look_again_at);
    f.optional("wish", decision.wish);
    f.ahead("fence_in_ms", decision.fence_at);
    f.optional("promises", decision.promises);
    f.optional("says", decision.says);
    f.rare("records", decision.records);
}

void fields(JsonFields& f, OperationEvent& event) {
    f.required("time", event.at);
    f.required("node", event.node);
    f.text("action", event.action);
    f.text("step", event.step);
    f.required("state", event.state);
    f.optional("took_ms", event.took);
    f.text("text", event.text);
    f.text("user", event.user);
}

void fields(JsonFields& f, Forced& forced) {
    f.required("time", forced.at);
    f.required("node", forced.node);
    f.optional("user", forced.user);
    f.text("why", forced.why);
    f.optional("overridden", forced.overridden);
}

static void fields(JsonFields& f, TriedSwitchover& tried) {
    f.required("id", tried.id);
    f.text("why", tried.why);
    f.optional("ended_age_ms", tried.ended_at);
}

static void promise_fields(JsonFields& f, State& state) {
    f.optional("by_promises", state.by_promises);
    f.optional("promise", state.promise);
    f.rare("promise_is_final", state.promise_is_final);
    f.rare("replayed_mark", state.replayed_mark);
    f.optional("asked", state.asked);
    f.optional("follows", state.follows);
    f.optional("promotes", state.promotes);
    f.optional("promises_kept", state.promises_kept);
    f.optional("promised_age_ms", state.promised_at);
    f.optional("cut_for", state.cut_for);
    f.optional("asked_age_ms", state.asked_at);
    f.optional("outbid_for_ms", state.outbid_since);
}

void fields(JsonFields& f, State& state) {
    f.optional("last_primary", state.last_primary);
    f.identifier("system_identifier", state.system_identifier);
    f.optional("last_timeline", state.last_timeline);
    f.optional("last_lsn", state.last_lsn);
    f.optional("last_mark", state.last_mark);
    f.optional("last_sync_names", state.last_sync_names);
    f.optional("pause", state.pause);
    f.optional("tried_switchover", state.tried);
    f.optional("gave_way", state.gave_way);
    f.rare("locked_out", state.locked_out);
    promise_fields(f, state);
    f.optional("memory_lost", state.memory_lost);
    f.optional("no_primary_for_ms", state.no_primary_since);
    f.optional("led_for_ms", state.led_since);
    f.optional("conflict_for_ms", state.conflict_since);
    f.optional("rejecting_for_ms", state.rejecting_since);
    f.optional("local_down_for_ms", state.local_down_since);
    f.optional("local_ran_age_ms", state.local_ran_at);
    f.optional("local_started_age_ms", state.local_started_at);
    f.optional("sick_for_ms", state.sick_since);
    f.optional("unsynced_for_ms", state.unsynced_since);
    f.optional("not_following_for_ms", state.not_following_since);
    f.optional("serving_for_ms", state.serving_since);
    f.optional("unleased_for_ms", state.unleased_since);
    f.optional("found_for_ms", state.found_since);
    f.optional("fencing_for_ms", state.fencing_since);
    f.optional("backed_for_ms", state.backed_since);
    f.optional("agentless_for_ms", state.agentless_since);
    f.ahead("not_before_in_ms", state.not_before);
    f.optional("hands_over_to", state.hands_over_to);
    f.optional("hands_over_for_ms", state.hands_over_since);
    f.optional("starts_in_vain", state.starts_in_vain);
    f.optional("parted_from", state.parted_from);
    f.rare("sole_primary_seen_age_ms", state.sole_primary_seen_at);
    f.rare("promoted_itself", state.promoted_itself);
    f.optional("vetoed", state.vetoed);
    f.optional("operation", state.operation);
    f.rare("rejoin_source", state.rejoin_source);
    f.rare("no_majority_for_ms", state.no_majority_since);
    f.rare("majority_back_age_ms", state.majority_back_at);
    f.rare("stream_stalled_for_ms", state.stream_stalled_since);
    f.rare("in_contact_age_ms", state.in_contact_at);
    f.rare("stalled_age_ms", state.stalled_at);
    f.rare("stalls", state.stalls);
    f.rare("sync_record", state.sync_record);
    f.rare("record_status", state.record_status);
    f.rare("record_keeper", state.record_keeper);
    f.rare("record_fails", state.record_fails);
    f.rare("keeper_fails_age_ms", state.keeper_fails_since);
    f.rare("standby_verified", state.standby_verified);
    f.rare("restarted_for_fault", state.remedies.restart);
    f.rare("replaced_for_fault", state.remedies.failover);
    f.rare("failing_for_ms", state.failing_since);
    f.rare("last_commit", state.last_commit);
    f.rare("committed_age_ms", state.committed_at);
    f.rare("replay_stalled_for_ms", state.replay_stalled_since);
    f.rare("stalled_replay", state.stalled_replay);
    f.rare("follows_in_vain", state.follows_in_vain);
    f.rare("standby_restarted_age_ms", state.standby_restarted_at);
    f.rare("leader_seen_age_ms", state.leader_seen_at);
    f.rare("predates_recovery", state.predates_recovery);
    f.rare("has_lost_commits", state.has_lost_commits);
}

static void fields(JsonFields& f, JournalRecord& record) {
    f.text("event", record.event);
    f.required("jitter", record.jitter);
    f.document("view", view_schema, record.view);
    f.document("state", state_schema, record.state);
    f.document("policy", policy_schema, record.policy);
    f.document("decision", decision_schema, record.decision);
}

std::string write_state(const State& state, BootTime at, Layout layout) {
    return print(JsonFields::written_document(state_schema, state, at), layout);
}
Result<State> read_state(std::string_view text, BootTime at) {
    return read_document<State>(text, state_schema, at);
}

std::string write_record(const JournalRecord& record) {
    return print(JsonFields::written_document(record_schema, record, record.view.at), Layout::line);
}
Result<JournalRecord> read_record(std::string_view line) {
    return read_document<JournalRecord>(line, record_schema, document_at);
}

std::string write_event(const OperationEvent& event) {
    return print(JsonFields::written_document(event_schema, event, document_at), Layout::line);
}
Result<OperationEvent> read_event(std::string_view line) {
    return read_document<OperationEvent>(line, event_schema, document_at);
}

std::string write_forced(const Forced& forced) {
    return print(JsonFields::written_document(forced_schema, forced, document_at), Layout::line);
}
Result<Forced> read_forced(std::string_view line) {
    return read_document<Forced>(line, forced_schema, document_at);
}

// A tool such as jq has changed the order of the keys, or the spaces.
static std::string_view schema_of_reformatted(std::string_view line) {
    const auto document = read_json(line, IfMalformed::discard);
    if (!document.is_object() || !document.contains("schema")) return {};

    for (const auto schema : {record_schema, event_schema, forced_schema, bundle_schema})
        if (document["schema"] == schema) return schema;
    return {};
}

std::string_view schema_of(std::string_view line) {
    constexpr std::string_view opening = R"({"schema":")";
    if (!line.starts_with(opening)) return schema_of_reformatted(line);
    line.remove_prefix(opening.size());
    return line.substr(0, std::min(line.find('"'), line.size()));
}

}  // namespace pgcm::output
