#pragma once
// What the HTTP server is given: its certificate and token, and how much it grants its clients.
#include <cstddef>

#include "model/time.hpp"

namespace pgcm::http {

struct SecurityFiles {
    std::string cert, key;  // PEM, the chain in `cert`; both empty: no TLS
    std::string client_ca;  // PEM; certificates of clients are asked for, and who has a good one may read all
    std::string token;      // "": none
    bool operator==(const SecurityFiles&) const = default;
};

// So that no client can exhaust the process.
struct Limits {
    std::size_t header_bytes = 8 * 1024;  // request line and fields; more: 431
    std::size_t body_bytes = 1024;        // no request needs a body; more: 413
    std::size_t connections = 4096;       // at one time, over all listeners; more: the oldest idle one is closed. Never
                                          // more than half of what the process may open
    std::size_t by_address = 1024;        // of one address (IPv6: one /64); more: likewise, or 503 if all are streams
    std::size_t streams = 1024;           // of /events, and at most half of the connections; more: 503
    std::size_t turned_away = 64;         // connections that are told so at one time; more: closed at once
    milliseconds idle_time{30000};        // until a (further) request begins; then closed
    milliseconds request_time{10000};     // from a request's first byte to its last; more: 408
    milliseconds answer_time{10000};      // for the client to take an answer, or a part of a stream
    milliseconds linger_time{2000};       // for the client to close after the last answer
    milliseconds beat_time{5000};         // a stream that has nothing to tell says so this often
    milliseconds tick{1000};              // how exactly the times above are kept; never early, up to two late
    milliseconds accept_pause{100};       // after the system refused a file descriptor
};

}  // namespace pgcm::http
