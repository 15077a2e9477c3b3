#pragma once
// What libpq and the server say when something fails, as a fact that rules can use.

#include "model/observation.hpp"

struct pg_conn;
struct pg_result;

namespace pgcm::postgres {

// How far it came, and what was said. Never holds a password. A statement that the server refuses leaves `reach` at
// accepting: the server is there, only this statement was not to be had.
struct Failure {
    Reach reach = Reach::unknown;
    std::string sqlstate;
    std::string message;
};
template <class T>
using Answer = std::expected<T, Failure>;

// "what: message (SQLSTATE)", for callers that deal in Error.
Error to_error(const Failure& failure, std::string_view what);

// Of a login that libpq calls failed, a session that broke, and a statement that the server refused.
Failure failed_login(pg_conn* connection);
Failure lost_session(pg_conn* connection);
Failure refused_statement(const pg_result* result);

inline constexpr std::string_view too_many_connections = "53300";

}  // namespace pgcm::postgres
