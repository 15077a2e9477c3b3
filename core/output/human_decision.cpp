#include <fmt/format.h>

#include "model/login.hpp"
#include "output/human.hpp"
#include "output/summary.hpp"
#include "output/units.hpp"
#include "output/words.hpp"

namespace pgcm::output {
namespace {

// "label    text"; an empty label continues the one above.
std::string entry(std::string_view label, const std::string& text, Paint paint, const Style& style) {
    return labelled(label, paint, text, style, "", 9);
}

std::string because(const Reasons& reasons, const Style& style) {
    std::string out;
    for (const auto& reason : reasons) out += entry(out.empty() ? "because" : "", words(reason), Paint::dim, style);
    return out;
}

// The first '|' of the line begins the performance data, so the text before has none.
std::string without_bars(std::string text) {
    std::ranges::replace(text, '|', '/');
    return text;
}

// A label may hold neither '=' nor the quote that encloses it.
std::string plugin_label(const NodeName& node) {
    auto text = without_bars("lag_" + printable(node.str()));
    std::ranges::replace(text, '=', '_');
    std::ranges::replace(text, '\'', '_');
    return "'" + text + "'";
}

}  // namespace

std::string election_table(const Election& election, const Style& style) {
    std::string out;
    if (election.primary)
        out = entry("primary", printable(election.primary->str()) + " stays", Paint::good, style);
    else if (election.winner)
        out = entry("winner", painted(printable(election.winner->str()), Paint::bold, style), Paint::good, style);
    else
        out = entry("winner", "nobody", Paint::bad, style);
    const auto candidates = candidates_table(election, style);
    return out + because(election.reasons, style) + (candidates.empty() ? "" : "\n" + candidates);
}

std::string candidates_table(const Election& election, const Style& style) {
    Table table{{"NODE", ">RANK", "ELIGIBLE", "WHY"}};
    for (const auto& candidate : election.candidates) {
        // Where a primary stays they are not ranked.
        const bool open = !candidate.eligible && candidate.reasons.empty();
        const auto why = joined(
            candidate.reasons, [](const Reason& reason) { return words(reason); }, "\n");
        const auto* eligible = open ? "" : candidate.eligible ? "yes" : "no";
        table.add(
            {Cell(printable(candidate.node.str()), candidate.node == election.winner ? Paint::bold : Paint::plain),
             candidate.rank ? std::to_string(*candidate.rank) : "",
             Cell(eligible, candidate.eligible ? Paint::good : Paint::dim), open ? "no objections" : why});
    }
    return table.empty() ? "" : table.str(style);
}

std::string decision_text(const Decision& decision, const Style& style) {
    std::string out;
    for (const auto& action : decision.actions)
        out += entry(out.empty() ? "do" : "", words(action), Paint::bold, style);
    if (out.empty()) out = entry("do", "nothing", Paint::bold, style);
    out += because(decision.reasons, style);
    if (!decision.election) return out;
    auto election = *decision.election;
    std::erase_if(election.reasons, [&](const Reason& reason) {  // those are told already
        return std::ranges::contains(decision.reasons, reason);
    });
    return out + "\n" + election_table(election, style);
}

std::string error_text(const Error& error, const Style& style) {
    std::string out = painted("error", Paint::bad, style) + "  " + printable(error.what) + "\n";
    if (!error.hint.empty()) out += painted("hint", Paint::dim, style) + "   " + printable(error.hint) + "\n";
    return out;
}

std::string step_text(const Step& step, const Style& style) {
    constexpr Paint paints[] = {Paint::plain, Paint::bold, Paint::good, Paint::dim, Paint::bad};  // by StepState
    std::string text =
        painted(fmt::format("{:<8}", name_of(step.state)), paints[static_cast<std::size_t>(step.state)], style);
    text += "  " + printable(step.what);
    if (step.state == StepState::done || step.state == StepState::failed)
        text += fmt::format(" ({})", duration(step.took));
    if (step.done_bytes) text += ": " + portion(*step.done_bytes, step.total_bytes.value_or(0));
    if (!step.detail.empty()) text += ": " + printable(step.detail);
    return text;
}

std::string operation_text(const std::string& action, const OperationReport& report, const Reasons& reasons,
                           const Style& style) {
    std::string text = fmt::format("{}{}\n", printable(action), report.dry_run ? " (dry run: nothing was done)" : "");
    for (const auto& step : report.steps) text += step_text(step, style) + "\n";
    if (report.steps.empty()) text += "nothing was left to do\n";
    for (const auto& reason : reasons) text += fmt::format("reason    {} ({})\n", words(reason), name_of(reason.rule));
    return text;
}

std::string replay_table(const std::vector<Replayed>& turns, const Style& style) {
    Table table{{"TIME", "DECIDED", "AGAIN", "WHY"}};
    for (const auto& turn : turns)
        table.add({time(turn.taken_at), names_of(turn.recorded.actions),
                   turn.same() ? Cell("the same", Paint::good)
                               : Cell(names_of(turn.again.actions) + " (differs)", Paint::bad),
                   turn.again.reasons.empty() ? "" : words(turn.again.reasons.back())});
    return table.str(style) + fmt::format("\n{} turn{} decided again, {} the same\n", turns.size(),
                                          turns.size() == 1 ? "" : "s", std::ranges::count_if(turns, &Replayed::same));
}

bool is_shut_out(const View& view, Verdict verdict) {
    if (verdict != Verdict::no_primary || std::ranges::none_of(view.nodes, rejects_login)) return false;
    // Standbys that answer, and receive no WAL, show a real outage.
    return !std::ranges::contains(view.nodes, Reach::accepting, &Observation::reach) ||
           std::ranges::any_of(view.nodes, [](const Observation& node) { return node.wal_receiver.has_value(); });
}

std::string verdict_words(const View& view, Verdict verdict) {
    return is_shut_out(view, verdict) ? "login failed, primary unknown" : words(verdict);
}

Alerts known_alerts(Alerts alerts, const View& view, Verdict verdict) {
    if (is_shut_out(view, verdict))
        std::erase_if(alerts, [](const Alert& alert) {
            return alert.code == AlertCode::no_primary || alert.code == AlertCode::no_standby ||
                   alert.code == AlertCode::lease_no_majority;
        });
    return alerts;
}

std::string plugin_line(const View& view, const Alerts& alerts, Verdict verdict) {
    if (is_shut_out(view, verdict)) {
        std::string text = printable(view.cluster) + ": pgcm may not log in, so nobody knows who is primary";
        for (const auto& node : view.nodes)
            if (node.reach == Reach::rejecting)
                text += fmt::format("; {}: {}", printable(node.node.str()), printable(node.message));
        return "PGCM UNKNOWN - " + without_bars(text);
    }
    const auto serving = primaries_of(view);
    std::size_t streaming = 0;
    std::string lags;
    for (const auto& node : view.nodes) {
        const auto seen = summary_of(view, node);
        streaming += seen.streaming ? 1 : 0;
        if (seen.lag_bytes) lags += fmt::format(" {}={}B", plugin_label(node.node), *seen.lag_bytes);
    }
    const auto* state = verdict == Verdict::healthy ? "OK" : verdict == Verdict::degraded ? "WARNING" : "CRITICAL";
    std::string text = fmt::format("{} - {}: {}", state, printable(view.cluster), words(verdict));
    if (!serving.empty())
        text += fmt::format(", {} {}", serving.size() > 1 ? "primaries" : "primary", names_of(serving));
    text += fmt::format(", {} standby{} streaming", streaming, streaming == 1 ? "" : "s");
    const auto worst = std::ranges::max_element(alerts, {}, &Alert::severity);  // of equals the first
    if (worst != alerts.end() && worst->severity != Severity::notice) text += "; " + words(*worst);
    for (const auto& alert : alerts)
        if (alert.code == AlertCode::paused) text += "; " + words(alert);
    return fmt::format("PGCM {} | primaries={} streaming={}{}", without_bars(text), serving.size(), streaming, lags);
}

}  // namespace pgcm::output
