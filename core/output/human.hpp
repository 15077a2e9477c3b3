#pragma once
// What a person at a terminal reads. Every text ends with a newline but plugin_line's and step_text's, and is printable
// whatever the servers said; the only escape sequences are colours, and those only with Style::color.
#include "model/alert.hpp"
#include "model/history.hpp"
#include "model/settings.hpp"
#include "output/document.hpp"
#include "output/table.hpp"

namespace pgcm::output {

// A head line (cluster, verdict, primary, time), one row a node ("*" is the local one), under quorum = "majority" one
// row a voter and who holds the lease, the inventory where the view has one, the alerts.
std::string status_table(const View& view, const Alerts& alerts, Verdict verdict, const Policy& policy,
                         const Style& style);

// How each node and witness was reached, what it is, what it said, the votes as above, and the grants that are missing.
std::string probe_table(const View& view, const Policy& policy, const Style& style);

// Who should be primary and, node by node, why or why not.
std::string election_table(const Election& election, const Style& style);
std::string candidates_table(const Election& election, const Style& style);  // only its rows

// The actions, the reasons, and the election where there was one.
std::string decision_text(const Decision& decision, const Style& style);

// "error  what" and, where there is one, "hint  ..." below: how a command tells of a failure on standard error.
std::string error_text(const Error& error, const Style& style);

// What a command that changes something did, or would do. `action` is what was asked for, e.g. "promote p2"; `reasons`
// what was weighed.
std::string operation_text(const std::string& action, const OperationReport& report, const Reasons& reasons,
                           const Style& style);
// One step as it goes: "running   rewind the server: 1.2 MiB of 2.0 MiB, 60 %".
std::string step_text(const Step& step, const Style& style);

// Where settings differ, a column for each node; "*": this value waits for a restart.
std::string settings_table(const std::vector<NodeName>& nodes, const std::vector<SettingRow>& rows, const Style& style);

// Decisions of a journal, made again.
std::string replay_table(const std::vector<Replayed>& turns, const Style& style);

// A journal: a day's heading, an entry's moment, the decision's number, and what is to be told. A decision that differs
// from the one before in figures only is left out.
std::string history_text(const History& history, const Style& style);

// What an agent remembered when it decided, a line each.
std::string state_text(const State& state, BootTime at, const Style& style);

// Whether nobody is known to be primary because a server does not let us in: no state of the cluster, but UNKNOWN.
bool is_shut_out(const View& view, Verdict verdict);
// The verdict in words, and the alerts, without what such a view cannot show: roles and votes.
std::string verdict_words(const View& view, Verdict verdict);
Alerts known_alerts(Alerts alerts, const View& view, Verdict verdict);
// One line for monitoring plugins (Nagios, Icinga) with performance data: the count of primaries and of streaming
// standbys, and each standby's lag in bytes.
std::string plugin_line(const View& view, const Alerts& alerts, Verdict verdict);

// --- the live screen of `status --watch`; the terminal is cmd's

enum class SortBy { file, name, role, lag };

struct Screen {
    View view;
    Alerts alerts;
    Verdict verdict = Verdict::no_primary;
    History history;             // the end of the journal of this host's agent
    std::string without_agent;   // why there is none; empty: there is
    SortBy sort = SortBy::file;  // of the nodes
    bool reversed = false;
};

// At most `rows` lines, each ended but the last one, which names the keys. What has no room is left out, the latest
// events first.
std::string screen_text(const Screen& screen, const Policy& policy, const Style& style, int rows);

}  // namespace pgcm::output
