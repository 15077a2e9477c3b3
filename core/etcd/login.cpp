#include "etcd/login.hpp"

#include <algorithm>

namespace pgcm::etcd {
namespace {

constexpr milliseconds between_denied_logins = 3s;
// An etcd that is only overloaded must not get a login for each timeout.
constexpr milliseconds between_doubts = 15s;

}  // namespace

SharedLogin& SharedLogin::of(const config::Etcd& settings) {
    static std::mutex mutex;
    static std::map<std::pair<std::string, std::vector<std::string>>, SharedLogin> logins;
    const std::lock_guard lock(mutex);
    return logins[{settings.auth_file, settings.endpoints}];
}

std::string SharedLogin::token() const {
    const std::lock_guard lock(mutex_);
    return token_;
}

std::optional<Failure> SharedLogin::denial(BootTime now) const {
    const std::lock_guard lock(mutex_);
    return now - denied_at_ < between_denied_logins ? denial_ : std::nullopt;
}

void SharedLogin::doubt(const std::string& token, BootTime now) {
    const std::lock_guard lock(mutex_);
    if (token_.empty() || token_ != token || (doubted_at_ && now - *doubted_at_ < between_doubts)) return;
    token_.clear();
    doubted_at_ = now;
}

bool SharedLogin::begin(const Connection& member, BootTime now) {
    const std::lock_guard lock(mutex_);
    if (in_progress_ == &member) return true;
    if (in_progress_ != nullptr) {
        const bool is_deserted = awaited_until_ && now - *awaited_until_ >= allowed_absence_;
        if (!is_deserted && now - begun_at_ < patience_) return false;

        patience_ = std::min(patience_ * 2, most_patience);
        allowed_absence_ = std::min(allowed_absence_ * 2, most_patience);
    }

    in_progress_ = &member;
    begun_at_ = now;
    awaited_until_.reset();
    return true;
}

void SharedLogin::wait_until(const Connection& member, BootTime deadline) {
    const std::lock_guard lock(mutex_);
    if (in_progress_ == &member) awaited_until_ = deadline;
}

void SharedLogin::succeed(const Connection& member, std::string token) {
    {
        const std::lock_guard lock(mutex_);
        token_ = std::move(token);
        denial_.reset();
        patience_ = std::max(patience_ / 2, least_patience);
        allowed_absence_ = least_absence;
    }
    abandon(member);
}

void SharedLogin::deny(const Connection& member, Failure failure, BootTime now) {
    {
        const std::lock_guard lock(mutex_);
        denial_ = std::move(failure);
        denied_at_ = now;
    }
    abandon(member);
}

void SharedLogin::abandon(const Connection& member) {
    const std::lock_guard lock(mutex_);
    if (in_progress_ == &member) in_progress_ = nullptr;
}

}  // namespace pgcm::etcd
