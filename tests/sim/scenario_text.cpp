// Worlds as text: what a person can read, change and play again.
#include <cstdio>
#include <sstream>
#include <stdexcept>

#include "scenario.hpp"

namespace pgcm::sim {
namespace {

std::string seconds(Time time) {
    char text[40];
    std::snprintf(text, sizeof text, "%.6fs", static_cast<double>(time.count()) / 1e9);
    return text;
}

char letter_of(int node) {
    return node == the_primary ? '*' : static_cast<char>('a' + node);
}

int number_of(const std::string& letter) {
    return letter == "*" ? the_primary : letter[0] - 'a';
}

Time parse_seconds(const std::string& text) {
    return Time{static_cast<std::int64_t>(std::stod(text) * 1e9 + 0.5)};
}

// The settings that name hosts by their letters.
const std::map<std::string, std::string Setting::*> host_lists{
    {"strict_files", &Setting::strict_files},
    {"two_syncs", &Setting::two_syncs},
    {"misnamed", &Setting::misnamed},
    {"unreadable", &Setting::unreadable},
    {"older", &Setting::older},
    {"outside", &Setting::outside},
    {"nofailover", &Setting::nofailover},
    {"maintenance", &Setting::maintenance},
    {"copies", &Setting::copies},
    {"cascaded", &Setting::cascaded},
    {"second_site", &Setting::second_site},
    {"hosts_witness", &Setting::hosts_witness},
};

void read_setting(Scenario& scenario, const std::string& key, const std::string& value) {
    auto& s = scenario.setting;
    const auto duration = [&] { return milliseconds{std::stoll(value)}; };
    if (key == "seed")
        scenario.seed = std::stoull(value);
    else if (host_lists.contains(key))
        s.*host_lists.at(key) = value;
    else if (key == "nodes")
        s.nodes = std::stoi(value);
    else if (key == "witnesses")
        s.witnesses = std::stoi(value);
    else if (key == "etcd")
        s.etcd = value == "1";
    else if (key == "ttl")
        s.ttl = duration();
    else if (key.rfind("ttl_", 0) == 0)
        s.shorter_ttl[key[4] - 'a'] = duration();
    else if (key == "margin")
        s.fence_margin = duration();
    else if (key == "scan")
        s.scan_period = duration();
    else if (key == "timeout")
        s.probe_timeout = duration();
    else if (key == "after")
        s.failover_after = duration();
    else if (key == "on_crash")
        s.on_crash = from_name<OnCrash>(value).value();
    else if (key == "strict")
        s.strict = value == "1", s.sync = s.strict ? SyncMode::quorum : SyncMode::automatic;
    else if (key == "adaptive")
        s.adaptive = value == "1";
    else if (key == "quorum")
        s.quorum = from_name<Quorum>(value).value();
    else if (key == "trust_refused")
        s.trust_refused = value == "1";
    else if (key == "late_names")
        s.late_names = value == "1";
    else if (key == "reconfigured")
        s.reconfigured = from_name<Reconfigured>(value).value();
    else if (key == "default_patience")
        s.default_patience = value == "1";
    else if (key == "liveness")
        s.liveness = value == "1";
    else if (key == "loses")
        s.loses = number_of(value);
    else if (key == "round_trip")
        s.round_trip = duration();
    else if (key == "repair")
        s.repair_takes = duration();
    else if (key == "wal_kept")
        s.wal_kept = std::stoi(value);
    else if (key == "suspect")
        s.suspect_after = duration();
    else if (key == "most_promotions")
        s.most_promotions = std::stoi(value);
    else if (key == "promotion_by")
        s.promotion_by = duration();
    else if (key == "commit_by")
        s.commit_by = duration();
    else if (key == "follow")
        s.follow_takes = duration();
    else if (key == "checkpoint")
        s.checkpoint_takes = duration();
    else if (key == "stops_no_server")
        s.stops_no_server = value == "1";
    else if (key == "stays_synchronous")
        s.stays_synchronous = value == "1";
    else if (key == "hasty_shutdown")
        s.hasty_shutdown = value == "1";
    else if (key == "calm")
        s.calm = value == "1";
    else
        throw std::runtime_error("a world has no " + key);
}

Fault read_fault(std::istringstream& words, const std::string& line) {
    std::string at, kind, node, other, lasts;
    if (!(words >> at >> kind >> node >> other >> lasts)) throw std::runtime_error("words are missing in: " + line);
    const auto known = from_name<FaultKind>(kind);
    if (!known) throw std::runtime_error("no such fault: " + line);
    return {parse_seconds(at), *known, number_of(node), number_of(other), parse_seconds(lasts)};
}

}  // namespace

// Late: others overtake it. Very late: whoever waits for it has given up.
Time delay_of(Fate fate) {
    return fate == Fate::late ? 40ms : 600ms;
}

std::string write(const Scenario& scenario) {
    const auto& s = scenario.setting;
    std::ostringstream out;
    out << "world seed=" << scenario.seed << " nodes=" << s.nodes << " witnesses=" << s.witnesses
        << " ttl=" << s.ttl.count() << " margin=" << s.fence_margin.count() << " scan=" << s.scan_period.count()
        << " timeout=" << s.probe_timeout.count() << " after=" << s.failover_after.count()
        << " on_crash=" << name_of(s.on_crash) << " strict=" << s.strict << " trust_refused=" << s.trust_refused;
    if (s.quorum != Quorum::majority) out << " quorum=" << name_of(s.quorum);
    for (const auto& [node, ttl] : s.shorter_ttl) out << " ttl_" << letter_of(node) << "=" << ttl.count();
    for (const auto& [key, list] : host_lists)
        if (!(s.*list).empty()) out << " " << key << "=" << s.*list;
    if (s.has_sites() && !s.liveness)
        out << " round_trip=" << s.round_trip.count() << " suspect=" << s.suspect_after.count();
    if (s.adaptive) out << " adaptive=1";
    if (s.etcd) out << " etcd=1";
    if (s.late_names) out << " late_names=1";
    if (s.reconfigured != Reconfigured::nothing) out << " reconfigured=" << name_of(s.reconfigured);
    if (s.default_patience) out << " default_patience=1";
    if (s.liveness)
        out << " liveness=1 round_trip=" << s.round_trip.count() << " repair=" << s.repair_takes.count()
            << " wal_kept=" << s.wal_kept << " suspect=" << s.suspect_after.count();
    if (s.loses) out << " loses=" << letter_of(*s.loses);
    if (s.most_promotions) out << " most_promotions=" << *s.most_promotions;
    if (s.promotion_by) out << " promotion_by=" << s.promotion_by->count();
    if (s.commit_by) out << " commit_by=" << s.commit_by->count();
    if (s.follow_takes > 0ms) out << " follow=" << s.follow_takes.count();
    if (s.checkpoint_takes > 0ms) out << " checkpoint=" << s.checkpoint_takes.count();
    if (s.stops_no_server) out << " stops_no_server=1";
    if (s.stays_synchronous) out << " stays_synchronous=1";
    if (s.hasty_shutdown) out << " hasty_shutdown=1";
    if (s.calm) out << " calm=1";
    out << "\n";
    for (const auto& fault : scenario.faults)
        out << "at " << seconds(fault.at) << " " << name_of(fault.kind) << " " << letter_of(fault.node) << " "
            << static_cast<char>('a' + fault.other) << " " << seconds(fault.lasts) << "\n";
    for (const auto& [number, fate] : scenario.messages) out << "message " << number << " " << name_of(fate) << "\n";
    out << "heal " << seconds(scenario.heals_at) << "\n";
    return out.str();
}

Scenario read(const std::string& text) {
    Scenario scenario;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line) && line.rfind("----", 0) != 0;) {
        if (line.empty() || line[0] == '#') continue;
        std::istringstream words(line);
        std::string word;
        words >> word;
        if (word == "world") {
            while (words >> word)
                read_setting(scenario, word.substr(0, word.find('=')), word.substr(word.find('=') + 1));
        } else if (word == "at") {
            scenario.faults.push_back(read_fault(words, line));
        } else if (std::uint64_t number = 0; word == "message" && words >> number >> word) {
            const auto fate = from_name<Fate>(word);
            if (!fate) throw std::runtime_error("nothing can become of a message that is " + word);
            scenario.messages[number] = *fate;
        } else if (word == "heal" && words >> word) {
            scenario.heals_at = parse_seconds(word);
        } else {
            throw std::runtime_error("not a line of a world: " + line);
        }
    }
    return scenario;
}

}  // namespace pgcm::sim
