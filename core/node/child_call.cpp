#include "node/child_call.hpp"

#include "os/process.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::node {

asio::awaitable<Result<std::string>> call_in_child(std::string run_as, std::function<Result<std::string>()> function,
                                                   milliseconds timeout) {
    Invocation child;
    child.argv.emplace_back("pgcm-hba");
    child.run_as = std::move(run_as);
    child.timeout = timeout;
    child.function = [function = std::move(function)] { return pack_result(function()); };

    const auto outcome = co_await pgcm::run(child);
    if (!outcome) co_return fail(outcome.error());
    if (!outcome->ok()) co_return fail(pgcm::to_error(*outcome, child));
    if (outcome->truncated) co_return fail("the result of a child process exceeds 64 KiB");
    co_return unpack_result(outcome->output);
}

std::string pack(const Fields& fields) {
    std::string text;
    for (const auto& field : fields) text += field + '\0';
    return text;
}

Fields unpack(std::string_view text) {
    auto fields = postgres::split(text, '\0');
    if (!fields.empty()) fields.pop_back();
    return fields;
}

std::string pack_result(const Result<std::string>& result) {
    if (result) return "+" + *result;
    const auto& [code, what, hint] = result.error();
    if (code == ErrorCode::timeout) return pack({"timeout", what, hint});
    return pack({code == ErrorCode::refused ? "refused" : "failed", what, hint});
}

Result<std::string> unpack_result(const std::string& text) {
    if (text.starts_with('+')) return text.substr(1);
    const auto fields = unpack(text);
    if (fields.size() != 3) return fail("could not parse the result of another process");
    if (fields[0] == "timeout") return fail(ErrorCode::timeout, fields[1], fields[2]);
    return fail(fields[0] == "refused" ? ErrorCode::refused : ErrorCode::failed, fields[1], fields[2]);
}

}  // namespace pgcm::node
