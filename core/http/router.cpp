#include "http/router.hpp"

#include <fmt/chrono.h>
#include <boost/algorithm/string/predicate.hpp>
#include <cctype>

#include "http/fleet.hpp"
#include "http/page.hpp"
#include "http/patroni.hpp"
#include "output/json_fields.hpp"
#include "output/metrics.hpp"

namespace pgcm::http {

namespace {

using boost::algorithm::iequals;
using output::Json;

constexpr std::string_view json_type = "application/json";
constexpr std::string_view html_type = "text/html";
constexpr std::string_view metrics_type = "text/plain; version=0.0.4; charset=utf-8";
constexpr std::string_view allowed = "GET, HEAD, OPTIONS";

struct Asked {
    const Request& request;
    const Known& known;
    LocalStatus local_status;
    const Published* snapshot() const { return known.snapshot; }
};

Response json(int status, const Json& document) {
    return {status, json_type, print(document, output::Layout::line) + '\n', {}};
}

Response judged(bool well, std::string body) {
    return {well ? 200 : 503, json_type, std::move(body), {}};
}

Json age_or_null(const Asked& asked) {
    return asked.snapshot() != nullptr ? Json(asked.snapshot()->age(asked.known.now).count()) : Json(nullptr);
}

Response heartbeat(const Asked& asked) {
    const bool alive = asked.local_status.fresh();
    return json(alive ? 200 : 503, {{"schema", "pgcm.heartbeat/1"}, {"alive", alive}, {"age_ms", age_or_null(asked)}});
}

// pgcm.health/1; what was true a while ago is not told as if it still were.
Response health(const Asked& asked, int status) {
    Json document{
        {"schema", "pgcm.health/1"}, {"healthy", status == 200}, {"state", status == 200 ? "running" : "unknown"}};
    const auto* const seen = asked.snapshot() != nullptr ? &asked.snapshot()->seen() : nullptr;
    if (seen != nullptr) document["cluster"] = seen->view.cluster;
    document["node"] = seen != nullptr && seen->view.local ? Json(seen->view.local->str()) : Json(nullptr);
    const auto* const local = asked.local_status.local();
    document["role"] =
        asked.local_status.fresh() ? Json(name_of(local != nullptr ? local->role : Role::unknown)) : Json(nullptr);
    document["verdict"] = asked.local_status.fresh() ? Json(name_of(seen->verdict)) : Json(nullptr);
    document["age_ms"] = age_or_null(asked);
    return json(status, document);
}

Response check(const Asked& asked, std::string_view path, int status) {
    if (status == 400) return refusal(400, "invalid parameter: lag must be a size, and mode must be apply or write");
    if (path == "/health") return health(asked, status);
    return {status, json_type, patroni_json(asked.local_status), {}};
}

Response nothing_observed() {
    return refusal(503, "nothing was observed yet");
}

Response document(const Asked& asked, const std::string& (Published::*which)() const) {
    if (asked.snapshot() == nullptr) return nothing_observed();
    std::string body = (asked.snapshot()->*which)();
    if (asked.local_status.fresh()) return {200, json_type, std::move(body), {}};
    body.pop_back();  // its last brace; two fields more, without another rendering of what may be long
    body += ",\"stale\":true,\"age_ms\":" + std::to_string(asked.snapshot()->age(asked.known.now).count()) + "}\n";
    return {503, json_type, std::move(body), {}};
}

Response recent(const Asked& asked) {
    if (asked.known.recent == nullptr) return nothing_observed();
    return {200, json_type, asked.known.recent->json() + '\n', {}};
}

Response events(const Asked& asked) {
    Response response{200, "text/event-stream", "retry: 1000\n\n", {}};
    response.is_stream = asked.request.method == "GET";
    return response;
}

Response metrics(const Asked& asked) {
    if (asked.snapshot() == nullptr) return nothing_observed();
    Figures figures = asked.known.counted;
    const auto& seen = asked.snapshot()->seen();
    figures.fresh = asked.local_status.fresh();
    figures.leads = asked.local_status.leads();
    figures.paused = asked.local_status.paused();
    figures.age = asked.snapshot()->age(asked.known.now);
    figures.lease_left = asked.local_status.lease_left();
    if (const auto* local = seen.policy && seen.view.local ? seen.policy->find(*seen.view.local) : nullptr)
        figures.priority = local->nofailover ? 0 : local->priority;
    figures.turns = seen.turns;
    figures.operation = seen.operation;
    if (asked.known.recent != nullptr) {
        figures.failovers = asked.known.recent->failovers();
        figures.switchovers = asked.known.recent->switchovers();
        figures.last_outage = asked.known.recent->last_outage();
    }
    return {200,
            metrics_type,
            output::metrics(seen.view, seen.alerts, seen.verdict, figures, asked.snapshot()->guarantee()),
            {}};
}

struct Route {
    std::string_view path;
    Response (*answer)(const Asked&);
};
// Not for everybody.
constexpr auto routes = std::to_array<Route>({
    {"/status", [](const Asked& asked) { return document(asked, &Published::status_json); }},
    {"/view", [](const Asked& asked) { return document(asked, &Published::view_json); }},
    {"/decision", [](const Asked& asked) { return document(asked, &Published::decision_json); }},
    {"/alerts", [](const Asked& asked) { return document(asked, &Published::alerts_json); }},
    {"/patroni",
     [](const Asked& asked) {
         return judged(asked.local_status.local() != nullptr, patroni_json(asked.local_status));
     }},
    {"/cluster",
     [](const Asked& asked) { return judged(asked.local_status.fresh(), cluster_json(asked.local_status)); }},
    {"/config", [](const Asked& asked) { return judged(asked.local_status.fresh(), config_json(asked.local_status)); }},
    {"/history",
     [](const Asked& asked) { return judged(asked.local_status.fresh(), history_json(asked.local_status)); }},
    {"/recent", recent},
    {"/events", events},
    {"/metrics", metrics},
});

std::optional<Response> turned_away(const Asked& asked) {
    switch (judge(asked.request, asked.known.token, asked.known.names)) {
        case Access::granted: return std::nullopt;
        case Access::wrong_name:
            return refusal(403,
                           "untrusted Host header; use localhost, an address or the host's "
                           "own name, or set serve.token");
        case Access::closed:
            return refusal(403,
                           "beyond the loopback only health checks are answered, unless serve.token or "
                           "serve.client_ca is set");
        case Access::wants_token: break;
    }
    Response response = refusal(401, "a bearer token or a client certificate is required");
    response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"pgcm\", charset=\"UTF-8\"");
    response.headers.emplace_back("WWW-Authenticate", "Bearer realm=\"pgcm\"");
    return response;
}

Response root(const Asked& asked) {
    Response response;
    if (!accepts(asked.request.accept, html_type))
        response = check(asked, "/primary", health_status("/primary", asked.request.target, asked.local_status));
    else if (auto refused = turned_away(asked))
        response = std::move(*refused);
    else
        response = {asked.local_status.fresh() ? 200 : 503,
                    "text/html; charset=utf-8",
                    page(asked.snapshot(), asked.known.now),
                    {}};
    response.headers.emplace_back("Vary", "Accept");
    return response;
}

// There are no health checks: no answer could hold for all clusters.
Response route_fleet(const Asked& asked, std::string_view path) {
    const auto& board = *asked.known.fleet;
    if (path == "/heartbeat" || path == "/liveness") {
        const bool alive = board.is_alive(asked.known.now);
        return json(alive ? 200 : 503, {{"schema", "pgcm.heartbeat/1"}, {"alive", alive}});
    }
    if (path != "/" && path != "/status" && path != "/metrics")
        return refusal(404, "unknown path; for a directory of clusters there are /, /status and /metrics");
    if (auto refused = turned_away(asked)) return std::move(*refused);

    const auto fleet = board.read(asked.known.now);
    if (path == "/") return {200, "text/html; charset=utf-8", fleet_page(fleet), {}};
    if (path == "/status") return {200, json_type, output::fleet_json(fleet, false) + '\n', {}};
    return {200, metrics_type, output::fleet_metrics(fleet), {}};
}

// Printable ASCII without '#' (a fragment is never sent), each '%' followed by two hexadecimal digits.
bool is_clean(std::string_view target) {
    const auto is_digit = [&](std::size_t i) {
        return i < target.size() && std::isxdigit(static_cast<unsigned char>(target[i])) != 0;
    };
    for (std::size_t i = 0; i < target.size(); ++i) {
        const char c = target[i];
        if (c <= ' ' || c > '~' || c == '#' || (c == '%' && (!is_digit(i + 1) || !is_digit(i + 2)))) return false;
    }
    return true;
}

// The path, still encoded: every path of ours is plain, so that an encoded one is simply another. A server must
// take the absolute form as well (RFC 9112, 3.2.2). Empty: not a target.
std::optional<std::string_view> path_of(std::string_view target) {
    if (!is_clean(target)) return std::nullopt;
    for (const std::string_view scheme : {"http://", "https://"}) {
        if (!iequals(target.substr(0, scheme.size()), scheme)) continue;
        target.remove_prefix(scheme.size());
        const auto authority = std::min(target.find_first_of("/?"), target.size());
        if (authority == 0) return std::nullopt;
        target.remove_prefix(authority);
        if (target.empty() || target.front() == '?') return "/";
    }
    if (target.empty() || target.front() != '/') return std::nullopt;
    return target.substr(0, target.find('?'));
}

Response route(const Request& request, const Known& known) {
    const auto path = path_of(request.target);
    if (!path) return refusal(400, "the request target is malformed");
    if (request.method != "GET" && request.method != "HEAD" && request.method != "OPTIONS") {
        Response response = refusal(405, "method not allowed: the API is read-only");
        response.headers.emplace_back("Allow", allowed);
        return response;
    }
    const Asked asked{request, known, LocalStatus(known.snapshot, known.now)};
    if (const auto* const file = page_file(*path)) return {200, file->type, std::string(file->content), {}};
    if (known.fleet != nullptr) return route_fleet(asked, *path);
    if (*path == "/") return root(asked);
    if (const int status = health_status(*path, request.target, asked.local_status); status != 0)
        return check(asked, *path, status);
    if (*path == "/heartbeat") return heartbeat(asked);
    const auto* const found = std::ranges::find(routes, *path, &Route::path);
    if (found == routes.end()) return refusal(404, "unknown path; see pgcm-serve(1)");
    if (auto refused = turned_away(asked)) return std::move(*refused);
    return found->answer(asked);
}

std::string_view reason_phrase(int status) {
    switch (status) {
        case 200: return "OK";
        case 400: return "Bad Request";
        case 401: return "Unauthorized";
        case 403: return "Forbidden";
        case 404: return "Not Found";
        case 405: return "Method Not Allowed";
        case 408: return "Request Timeout";
        case 413: return "Content Too Large";
        case 431: return "Request Header Fields Too Large";
        case 503: return "Service Unavailable";
        default: return "Unknown";
    }
}

// The page consists of this server's files and of nothing else; no other site may frame it or send a form to it.
constexpr std::string_view fixed_fields =
    "Cache-Control: no-store\r\n"
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "X-Content-Type-Options: nosniff\r\n";

}  // namespace

bool accepts(std::string_view accept, std::string_view media_type) {
    while (!accept.empty()) {
        const auto end = std::min(accept.find(','), accept.size());
        auto range = accept.substr(0, end);
        range = range.substr(0, range.find(';'));
        range.remove_prefix(std::min(range.find_first_not_of(" \t"), range.size()));
        if (iequals(range.substr(0, range.find_last_not_of(" \t") + 1), media_type)) return true;
        accept.remove_prefix(std::min(end + 1, accept.size()));
    }
    return false;
}

Response refusal(int status, std::string_view what) {
    return json(status, {{"schema", "pgcm.error/1"}, {"error", what}});
}

Response answer(const Request& request, const Known& known) {
    const bool is_options = request.method == "OPTIONS";
    Response response = is_options && request.target == "*" ? Response{} : route(request, known);
    if (!is_options) return response;
    // A health check by OPTIONS wants the status line alone.
    return {response.status, {}, {}, {{"Allow", std::string(allowed)}}};
}

std::string http_date(WallTime time) {
    return fmt::format("{:%a, %d %b %Y %H:%M:%S} GMT", std::chrono::floor<std::chrono::seconds>(time));
}

std::string wire(const Response& response, std::string_view method, After after, WallTime now) {
    std::string bytes;
    bytes.reserve(640 + response.body.size());
    auto out = std::back_inserter(bytes);
    // "keep-alive" is the default of HTTP/1.1, but a client of 1.0 that asked for it waits for the word.
    fmt::format_to(out, "HTTP/1.1 {} {}\r\nDate: {}\r\nConnection: {}\r\n", response.status,
                   reason_phrase(response.status), http_date(now), after == After::close ? "close" : "keep-alive");
    // A stream ends with its connection.
    if (!response.is_stream) fmt::format_to(out, "Content-Length: {}\r\n", response.body.size());
    if (!response.content_type.empty()) fmt::format_to(out, "Content-Type: {}\r\n", response.content_type);
    for (const auto& [name, value] : response.headers) fmt::format_to(out, "{}: {}\r\n", name, value);
    bytes += fixed_fields;
    bytes += "\r\n";
    if (method != "HEAD") bytes += response.body;
    return bytes;
}

}  // namespace pgcm::http
