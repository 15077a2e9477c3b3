#pragma once
// What the parts of diagnose() share; private to them.

#include "preflight/diagnose.hpp"

namespace pgcm::preflight {

using enum FindingCode;
using enum Severity;

struct PreflightContext {
    const View& view;
    const Checkup& checkup;
    const Policy& policy;
    const ServerSettings& server;
    const failover::Thresholds& limits;
    const Observation* primary;    // the only one, or null
    const ServerAudit* reference;  // where roles and databases are looked at: the primary's, else the first node's
    CheckResults found;

    void raise(FindingCode code, Severity severity, std::optional<NodeName> node = {}, Facts facts = {}) {
        found.push_back({code, severity, std::move(node), std::move(facts)});
    }
    int standbys() const { return static_cast<int>(policy.nodes.size()) - 1; }
    // Whether pgcm itself would run the tool.
    bool rewinds() const;
    bool clones() const;
    // What it means that one of the two ways to rejoin is barred.
    Severity barred(RejoinMethod method) const;
    bool serves(const NodeName& node) const { return primary != nullptr && primary->node == node; }
};

// A setting that is a number, in the unit of pg_settings; empty when it is not known.
std::optional<std::int64_t> number(const ServerAudit& server, const std::string& setting);
// Whether it is known and is this.
bool is(const ServerAudit& server, const std::string& setting, std::string_view value);

void check_answers(PreflightContext& context);      // who answers, and as what
void check_replication(PreflightContext& context);  // whether standbys can stream
void check_slots(PreflightContext& context);
void check_rejoin(PreflightContext& context);
void check_role(PreflightContext& context);
void check_settings(PreflightContext& context);
void check_promises(PreflightContext& context);  // durability and availability

}  // namespace pgcm::preflight
