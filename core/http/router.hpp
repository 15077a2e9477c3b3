#pragma once
// Requests to answers, and answers to bytes, without a socket. Nothing that a client can ask for changes anything.

#include "http/access.hpp"
#include "http/recent.hpp"

namespace pgcm::http {

class FleetBoard;

// All of it may be absent, and lives during the call.
struct Known {
    const Published* snapshot = nullptr;  // null until the first turn is over
    BootTime now;
    const Recent* recent = nullptr;
    std::string_view token = {};              // serve.token
    Figures counted = {};                     // of the server: requests, connections, streams, the bytes of a copy
    std::span<const std::string> names = {};  // of this host, beside addresses and localhost
    const FleetBoard* fleet = nullptr;        // in place of one cluster
};

struct Response {
    int status = 200;
    std::string_view content_type;  // a literal; empty when there is no body
    std::string body;               // the whole of it for HEAD too: wire() leaves it out and keeps its length
    std::vector<std::pair<std::string_view, std::string>> headers;  // beside those that every answer has
    bool is_stream = false;  // the body is only the beginning, and the connection ends with it
};

// The paths are in pgcm-serve(1). For everybody: health checks, /heartbeat and what the page consists of. The loop's
// documents come with 503, "stale" and "age_ms" when they are outdated. Never throws but for want of memory.
Response answer(const Request& request, const Known& known);

// {"schema":"pgcm.error/1","error":what}
Response refusal(int status, std::string_view what);

// True when the field names this media type itself ("text/html"), not merely a wildcard.
bool accepts(std::string_view accept, std::string_view media_type);

enum class After { keep_open, close };  // what becomes of the connection

// The answer in HTTP/1.1 (RFC 9112), with the security fields that every answer has. Without the body for HEAD, whose
// Content-Length still is the body's (RFC 9110, 9.3.2).
std::string wire(const Response& response, std::string_view method, After after, WallTime now);

// "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110, 5.6.7).
std::string http_date(WallTime time);

}  // namespace pgcm::http
