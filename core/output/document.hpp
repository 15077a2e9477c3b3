#pragma once
// The nouns as JSON documents, both ways: what `probe` prints, what `elect --view` reads, what the journal keeps.
//
// Each document begins with its schema. LSNs are strings as PostgreSQL prints them, system identifiers strings of
// digits (64 bits do not survive in every reader), durations and ages `_ms` (with a fraction where there is one),
// sizes `_bytes`, wall times RFC 3339 in UTC with microseconds; what is unknown is null.
// A BootTime means nothing outside its host, so it is written as its age against a moment `at`, and read back against
// another; an age of up to 50 days comes back to the nanosecond. Text that is not UTF-8 comes back with U+FFFD.
#include "model/alert.hpp"
#include "model/decision.hpp"
#include "model/state.hpp"
#include "model/view.hpp"

namespace pgcm::output {

enum class Layout { line, indented };  // one line, or indented by two spaces; neither ends with a newline

inline constexpr std::string_view view_schema = "pgcm.view/1";
inline constexpr std::string_view state_schema = "pgcm.state/1";
inline constexpr std::string_view policy_schema = "pgcm.policy/1";
inline constexpr std::string_view decision_schema = "pgcm.decision/1";
// The lines of the journal: decisions, what was done, and promotions by force.
inline constexpr std::string_view record_schema = "pgcm.record/1";
inline constexpr std::string_view event_schema = "pgcm.done/1";
inline constexpr std::string_view forced_schema = "pgcm.forced/1";
// The first line of what `history --export` writes; the journal's lines follow it.
inline constexpr std::string_view bundle_schema = "pgcm.bundle/1";

// The schema that a line begins with, or that of a reformatted line of a journal. Empty: neither.
std::string_view schema_of(std::string_view line);

// All that a decision was made from, and the decision, so that it can be made again.
struct JournalRecord {
    View view;
    State state;
    Policy policy;
    double jitter = 0;  // the dice of that turn, in [0, 1)
    Decision decision;
    std::string event;  // what made this turn worth a line; may be empty
    bool operator==(const JournalRecord&) const = default;
};

// A recorded decision, and what the same view, state and policy give now.
struct Replayed {
    BootTime at;  // of the view, on whatever clock its other times are
    WallTime taken_at;
    Decision recorded;
    Decision again;
    bool same() const { return recorded == again; }
};

// The moment that read_view() and read_record() give to View::at; all other times of the document are relative to it.
inline constexpr BootTime document_at{1h};

// Ages against View::at, and of a state against `at`. What the journal keeps is on one line.
std::string write_view(const View& view, Layout layout);
std::string write_state(const State& state, BootTime at, Layout layout);
std::string write_record(const JournalRecord& record);
std::string write_event(const OperationEvent& event);
std::string write_forced(const Forced& forced);

// The inverse: read(write(x)) == x. Fields that are not known are passed over, optional ones may be absent.
// Error (always usage): not JSON (line and column), cut short, another schema (named), a field that is missing or of a
// wrong type (its path, e.g. nodes[1].received), two nodes of one name.
[[nodiscard]] Result<View> read_view(std::string_view text);
[[nodiscard]] Result<State> read_state(std::string_view text, BootTime at);
[[nodiscard]] Result<JournalRecord> read_record(std::string_view line);
[[nodiscard]] Result<OperationEvent> read_event(std::string_view line);
[[nodiscard]] Result<Forced> read_forced(std::string_view line);

}  // namespace pgcm::output
