#pragma once
// The JSON documents for people's scripts and pages. Fields are added, never repurposed; text that is not UTF-8 comes
// out with U+FFFD. The fields are those of output/document.hpp, with a sentence beside each code.
#include "model/alert.hpp"
#include "model/history.hpp"
#include "model/policy.hpp"
#include "model/settings.hpp"
#include "output/document.hpp"

namespace pgcm::output {

// pgcm.status/1: cluster, verdict, primary (null unless there is one), alerts with their text, and all of
// `view_document`, which is the same view as write_view() gives it; each node has besides lag_bytes, follows, streaming
// and sync_state (output/summary), and with a policy nofailover.
std::string status_json(const View& view, const Alerts& alerts, Verdict verdict, std::string_view view_document,
                        Layout layout, const Policy* policy = nullptr);
// pgcm.alerts/1: [{code, severity, node, facts, text}].
std::string alerts_json(const Alerts& alerts, Layout layout);
// pgcm.election/1: primary, winner, candidates, reasons; each reason {rule, node, facts, text}.
std::string election_json(const Election& election, Layout layout);
// pgcm.decision/1, with a text for each action and reason; look_again_in_ms from `at`.
std::string decision_json(const Decision& decision, BootTime at, Layout layout);
// pgcm.error/1: code, what, hint (null where there is none).
std::string error_json(const Error& error, Layout layout);
// pgcm.operation_report/1: operation, action, dry_run, steps, reasons with their text. `action` is what was asked for,
// e.g. "promote p2"; `reasons` what was weighed.
std::string operation_json(const std::string& action, const OperationReport& report, const Reasons& reasons,
                           Layout layout);
// pgcm.step/1 on one line, for a step as it goes.
std::string settings_json(const std::vector<NodeName>& nodes, const std::vector<SettingRow>& rows, Layout layout);
std::string step_json(const Step& step);
// Its inverse, and that of error_json(), for a pgcm that runs another one; any other line is neither.
std::optional<Step> read_step(std::string_view line);
std::optional<Error> read_error(std::string_view line);
// pgcm.replay/1: turns, same, differing, and the last decision.
std::string replay_json(const std::vector<Replayed>& turns, Layout layout);
// pgcm.history/1, every decision.
std::string history_json(const History& history, Layout layout);

}  // namespace pgcm::output
