#include "node/hooks.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <nlohmann/json.hpp>

#include "server/data_directory/operation_log.hpp"

namespace pgcm::node {
namespace {

constexpr std::size_t longest_queue = 100;

std::string first_line(const std::string& text) {
    const auto from = text.find_first_not_of(" \t\r\n");
    if (from == std::string::npos) return {};
    return text.substr(from, std::min(text.find_first_of("\r\n", from), text.size()) - from);
}

}  // namespace

Hooks::Hooks(asio::any_io_executor executor, const config::Config& config, const Clock& clock, Say say)
    : executor_(executor), config_(config), clock_(clock), say_(std::move(say)), news_(executor) {}

Hooks::Event Hooks::event_of(const std::string& name, const Facts& facts) const {
    nlohmann::ordered_json json{{"schema", "pgcm.event/1"},
                                {"event", name},
                                {"time", format_time(clock_.wall())},
                                {"cluster", config_.cluster},
                                {"node", config_.local ? config_.local->str() : ""}};
    for (const auto& fact : facts) std::visit([&](const auto& known) { json[fact.key] = known; }, fact.value);
    return {name, json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n"};
}

void Hooks::tell(const std::string& name, Facts facts) {
    if (!config_.hooks.on_event.empty()) queue(event_of(name, facts));
}

void Hooks::queue(Event event) {
    if (config_.hooks.on_event.empty() || stopped_) return;
    if (waiting_.size() >= longest_queue) {
        failed("on_event", waiting_.front().name,
               {ErrorCode::failed, "dropped: too many events wait for the hook", {}});
        waiting_.pop_front();
    }
    waiting_.push_back(std::move(event));
    if (running_) return;
    running_ = true;
    asio::co_spawn(executor_, work(), asio::bind_cancellation_slot(end_.slot(), [this](const std::exception_ptr& bug) {
                       running_ = false;
                       if (bug && !stopped_) std::rethrow_exception(bug);
                       news_.cancel();
                       if (when_idle) when_idle();
                   }));
}

void Hooks::tell(const OperationEvent& operation_event) {
    if (!operation_event.step.empty()) return;
    const bool begins = operation_event.state == EventState::begins;
    Facts facts{{"action", operation_event.action}, {"text", operation_event.text}};
    if (!begins) {
        facts.push_back({"result", std::string(name_of(operation_event.state))});
        facts.push_back({"took_ms", std::int64_t{operation_event.took.count()}});
    }
    if (!operation_event.user.empty()) facts.push_back({"user", operation_event.user});
    tell((begins ? "before_" : "after_") + operation_event.action, std::move(facts));
}

asio::awaitable<void> Hooks::work() {
    // Not at once: whoever told of it, perhaps of a fence, goes on first.
    co_await asio::post(executor_, asio::use_awaitable);
    while (!waiting_.empty() && !stopped_) {
        auto event = std::move(waiting_.front());
        waiting_.pop_front();
        current_ = event;
        (void)co_await run(config_.hooks.on_event, "on_event", std::move(event));
        current_.reset();
    }
}

// An Outcome with another status than 0 is an error of on_event, and an answer of before_promote.
asio::awaitable<Result<Outcome>> Hooks::run(const Command& command, const std::string& hook, Event event) {
    const Placeholders values{{"node", config_.local ? config_.local->str() : ""}};
    auto invocation = from(command, values);
    invocation.environment = {{"PGCM_EVENT", event.name}};
    invocation.input = std::move(event.json);
    invocation.timeout = config_.hooks.timeout;
    invocation.on_line = [this, hook, name = event.name](std::string_view line) {
        say_(Level::info, without_secrets(line), {{"hook", hook}, {"on", name}});
    };
    auto for_errors = invocation;
    for_errors.on_line = {};
    auto outcome = co_await pgcm::run(std::move(invocation));
    const bool answers = hook == "before_promote" && outcome && !outcome->timed_out && outcome->signal == 0;
    if (outcome && !outcome->ok() && !answers) outcome = fail(to_error(*outcome, for_errors));
    if (!outcome)
        failed(hook, event.name, outcome.error());
    else if (failure_ && failure_->hook == hook)
        failure_.reset();
    co_return outcome;
}

bool Hooks::permits(BootTime now) const {
    if (config_.hooks.before_promote.empty()) return true;
    const auto& policy = config_.policy;
    return permitted_at_ && now - *permitted_at_ <= 2 * policy.scan_period + policy.probe_timeout + 1s;
}

asio::awaitable<std::optional<std::string>> Hooks::ask() {
    permitted_at_.reset();
    auto event = event_of("before_promote", {});
    auto outcome = co_await run(config_.hooks.before_promote, "before_promote", std::move(event));
    if (!outcome && outcome.error().code == ErrorCode::interrupted) co_return "it was interrupted";
    if (!outcome || outcome->exit_status == 0) {
        permitted_at_ = clock_.now();
        co_return std::nullopt;
    }
    auto why = first_line(outcome->output);
    if (why.empty()) why = first_line(outcome->errors);
    if (why.empty()) why = "it ended with status " + std::to_string(outcome->exit_status);
    co_return without_secrets(why);
}

void Hooks::failed(const std::string& hook, const std::string& event, const Error& error) {
    if (error.code == ErrorCode::interrupted) return;
    failure_ = Failure{hook, event, error.what};
    say_(Level::error, error.what, {{"hook", hook}, {"on", event}, {"hint", error.hint}});
}

asio::awaitable<void> Hooks::settled() {
    while (!idle()) {
        news_.expires_at(asio::steady_timer::time_point::max());
        boost::system::error_code ignored;
        co_await news_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
}

void Hooks::stop() {
    if (stopped_) return;
    stopped_ = true;
    if (current_) waiting_.push_front(*std::exchange(current_, std::nullopt));
    end_.emit(asio::cancellation_type::terminal);
}

}  // namespace pgcm::node
