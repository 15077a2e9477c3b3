#include "postgres/failure.hpp"

#include <libpq-fe.h>

#include <cctype>

namespace pgcm::postgres {

namespace {

std::string trimmed(std::string text) {
    while (!text.empty() && std::isspace(static_cast<unsigned char>(text.back())) != 0) text.pop_back();
    return text;
}

// In libpq's verbose form a server's message reads "...FATAL:  53300: text"; the code stands nowhere else for a
// refused connection.
std::pair<std::string, std::string> split_sqlstate(const std::string& message) {
    for (auto at = message.find(":  "); at != std::string::npos; at = message.find(":  ", at + 1)) {
        const auto code = message.substr(at + 3, 5);
        bool plausible = code.size() == 5 && message.compare(at + 8, 2, ": ") == 0;
        for (const char c : code)
            plausible = plausible && (std::isdigit(static_cast<unsigned char>(c)) != 0 || (c >= 'A' && c <= 'Z'));
        if (plausible) return {code, message.substr(at + 10, message.find('\n', at) - at - 10)};
    }
    return {"", message.substr(0, message.find('\n'))};
}

bool mentions(const std::string& text, std::initializer_list<const char*> words) {
    for (const char* word : words)
        if (text.contains(word)) return true;
    return false;
}

}  // namespace

// libpq has no code for a failed PQconnectPoll but the system's words, which stay in the C locale as pgcm never calls
// setlocale().
Failure failed_login(PGconn* connection) {
    const std::string whole = trimmed(PQerrorMessage(connection));
    auto [sqlstate, message] = split_sqlstate(whole);
    if (!sqlstate.empty()) return {Reach::rejecting, sqlstate, message};
    if (mentions(whole, {"No route to host", "Network is unreachable", "Host is down", "timed out",
                         "Cannot assign requested address", "Address family not supported"}))
        return {Reach::silent, {}, message};
    if (mentions(whole, {"could not translate host name"})) return {Reach::unresolved, {}, message};
    if (mentions(whole, {"Connection refused", "No such file or directory", "closed the connection", "reset by peer"}))
        return {Reach::refused, {}, message};
    return {Reach::rejecting, {}, message};  // it speaks, but not to us: authentication, TLS, pg_hba.conf
}

Failure lost_session(PGconn* connection) {
    const auto [sqlstate, message] = split_sqlstate(trimmed(PQerrorMessage(connection)));
    return {Reach::refused, sqlstate, message.empty() ? "the connection was lost" : message};
}

Failure refused_statement(const PGresult* result) {
    const char* sqlstate = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char* message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    return {Reach::accepting, sqlstate != nullptr ? sqlstate : "",
            message != nullptr ? message : trimmed(PQresultErrorMessage(result))};
}

Error to_error(const Failure& failure, std::string_view what) {
    std::string text{what};
    text += ": " + (failure.message.empty() ? std::string(name_of(failure.reach)) : failure.message);
    if (!failure.sqlstate.empty()) text += " (" + failure.sqlstate + ")";
    const bool late = failure.reach == Reach::silent || failure.reach == Reach::stalled;
    return {late ? ErrorCode::timeout : ErrorCode::failed, text, {}};
}

}  // namespace pgcm::postgres
