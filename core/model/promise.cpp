#include "model/promise.hpp"

#include <fmt/format.h>

#include "model/status_text.hpp"

namespace pgcm {
namespace {

using status_text::halves;
using status_text::plain;
using status_text::read_node;
using status_text::read_number;

void read_flag(Word& word, std::string_view key) {
    if (key == "promises") word.promises = word.can_promise = true;
    if (key == "can_promise") word.can_promise = true;
    if (key == "unsure") word.unsure = true;
    if (key == "promoting") word.promoting = true;
    if (key == "unelected") word.unelected = true;
    if (key == "misses_primary") word.misses = true;
    if (key == "repairing") word.repairing = true;
    if (key == "starting") word.starting = true;
    if (key == "no_majority") word.no_majority = true;
    if (key == "abstains") word.abstains = true;
    if (key == "site_active") word.site_is_active = true;
    if (key == "record_fails") word.record_fails = true;
}

// The items whose value begins with "NUMBER:MILLISECONDS".
void read_timed_item(Word& word, std::string_view key, Term number, std::string_view rest,
                     const std::vector<NodeName>& nodes) {
    const auto [time, name] = halves(rest, ':');
    const auto count = read_number<std::int64_t>(time);
    if (!count) return;

    const milliseconds duration{*count};
    if (key == "stalls") word.stalls = {number, duration};
    if (key == "proxy_request") word.proxy_request = ProxyRequest{number, duration};
    if (key != "proxy_vote") return;
    if (const auto to = read_node(name, nodes)) word.proxy_vote = ProxyVote{*to, {number, duration}};
}

std::string time_item(std::string_view key, const std::optional<WallTime>& time) {
    return time ? fmt::format(" {}={}", key, time->time_since_epoch() / 1s) : "";
}

constexpr std::string_view separator = " | ";

}  // namespace

std::string to_string(const Progress& progress) {
    return fmt::format("{}:{}", progress.term, to_string(progress.lsn));
}

std::optional<Progress> parse_progress(std::string_view text) {
    const auto [number, position] = halves(text, ':');
    const auto term = read_number<Term>(number);
    const auto lsn = parse_lsn(position);
    return term && lsn ? std::optional(Progress{*term, *lsn}) : std::nullopt;
}

std::string_view rules_in(std::string_view remark) {
    return remark.substr(0, remark.find(separator));
}

std::string_view word_in(std::string_view remark) {
    const auto at = remark.find(separator);
    return at == std::string_view::npos ? std::string_view{} : remark.substr(at + separator.size());
}

std::string text_of(const Word& word) {
    std::string text = word.promises ? "promises" : word.can_promise ? "can_promise" : word.unsure ? "unsure" : "";
    if (word.sick != Sickness::none) text += fmt::format(" sick={}", name_of(word.sick));
    if (word.misses) text += " misses_primary";
    if (word.promoting) text += " promoting";
    if (word.unelected) text += " unelected";
    if (word.above != 0) text += fmt::format(" above={}", word.above);
    if (word.free != 0) text += fmt::format(" free={}", word.free);
    if (word.promotes != 0) text += fmt::format(" promotes={}", word.promotes);
    if (word.promise) text += fmt::format(" promise={}:{}", word.promise->term, plain(word.promise->to));
    if (word.reached) text += " wal=" + to_string(*word.reached);
    if (word.repairing) text += " repairing";
    if (word.starting) text += " starting";
    if (const auto& request = word.proxy_request)
        text += fmt::format(" proxy_request={}:{}", request->term, request->at.count());
    if (const auto& vote = word.proxy_vote)
        text += fmt::format(" proxy_vote={}:{}:{}", vote->request.term, vote->request.at.count(), plain(vote->to));
    if (word.no_majority) text += " no_majority";
    if (word.abstains) text += " abstains";
    if (word.site_is_active) text += " site_active";
    if (word.record) text += " record=" + to_string(*word.record);
    if (!word.keeper.empty()) text += " keeper=" + word.keeper;
    if (word.record_fails) text += " record_fails";
    if (word.stalls.count != 0) text += fmt::format(" stalls={}:{}", word.stalls.count, word.stalls.longest.count());
    text += time_item("stalls_end", word.stalls_end);
    text += time_item("restarted", word.remedies.restart) + time_item("replaced", word.remedies.failover);
    return text.substr(text.starts_with(' ') ? 1 : 0);
}

Word read_word(std::string_view text, const std::vector<NodeName>& nodes) {
    Word word;
    while (!text.empty()) {
        const auto [item, following] = halves(text, ' ');
        text = following;
        const auto [key, value] = halves(item, '=');
        const auto [number, rest] = halves(value, ':');
        const auto term = read_number<Term>(number);
        read_flag(word, key);
        if (key == "sick") word.sick = from_name<Sickness>(value).value_or(Sickness::none);
        if (key == "above") word.above = term.value_or(0);
        if (key == "free") word.free = term.value_or(0);
        if (key == "promotes") word.promotes = term.value_or(0);
        if (key == "wal") word.reached = parse_progress(value);
        if (key == "record") word.record = parse_sync_record(value, nodes);
        if (key == "keeper") word.keeper = value;
        if (!term) continue;

        if (key == "stalls_end") word.stalls_end = WallTime{std::chrono::seconds{*term}};
        if (key == "restarted") word.remedies.restart = WallTime{std::chrono::seconds{*term}};
        if (key == "replaced") word.remedies.failover = WallTime{std::chrono::seconds{*term}};
        if (const auto to = key == "promise" ? read_node(rest, nodes) : std::nullopt)
            word.promise = Promise{*term, *to};
        read_timed_item(word, key, *term, rest, nodes);
    }
    return word;
}

}  // namespace pgcm
