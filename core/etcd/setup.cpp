#include "etcd/setup.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/use_awaitable.hpp>

#include "etcd/credentials.hpp"
#include "etcd/store.hpp"
#include "os/clock.hpp"
#include "os/invocation.hpp"

namespace pgcm::etcd {
namespace {

// Long enough for an election in etcd. A lost etcd must not hold up a change for the whole command timeout.
constexpr milliseconds timeout = 5s;
// etcd rounds a lease up to seconds, and looks for expired ones twice a second.
constexpr milliseconds expiry_delay = 2s;

struct Session {
    explicit Session(const config::Config& config, std::string_view only = {})
        : store(config.lease.etcd, config.cluster, resolver, clock, only),
          deadline(clock.now() + std::min(config.command_timeout, timeout)) {}

    SystemClock clock;
    postgres::Resolver resolver;
    Store store;
    BootTime deadline;
};

std::unexpected<Error> unusable(const config::Config& config, const Failure& failure) {
    std::string hint;
    if (failure.reach != Reach::rejecting) hint = "check the URL, and that this host can reach etcd's client port";
    if (failure.mentions("permission denied"))
        hint = "etcdctl role grant-permission ROLE --prefix readwrite " + shell_quoted(key_prefix(config.cluster));
    return fail(ErrorCode::refused, "could not use etcd: " + failure.message, std::move(hint));
}

std::unexpected<Error> name_is_taken(const config::Config& config) {
    return fail(ErrorCode::refused, fmt::format("another cluster with the name \"{}\" uses this etcd", config.cluster),
                "each cluster needs a name of its own (for a new one: pgcm init --cluster NAME); if the other one no "
                "longer exists: "
                "etcdctl del --prefix " +
                    shell_quoted(key_prefix(config.cluster)));
}

bool has_vote(const Snapshot& snapshot) {
    return snapshot.at(vote_key(NodeName::make(first_etcd_voter).value())).revision != 0;
}

// A physical copy of a cluster has the same system identifier, but nodes of its own.
bool has_vote_of_stranger(const Snapshot& snapshot, const config::Config& config) {
    const auto entry = snapshot.vote(NodeName::make(first_etcd_voter).value()).entry;
    return entry && config.find(entry->node) == nullptr;
}

asio::awaitable<Result<Snapshot>> read_snapshot(const config::Config& config, Session& session) {
    auto snapshot = co_await session.store.read(session.deadline);
    if (!snapshot) co_return unusable(config, snapshot.error());
    co_return std::move(*snapshot);
}

asio::awaitable<Result<void>> set_key(const config::Config& config, std::string key, std::optional<std::string> value) {
    Session session(config);
    const auto set = co_await session.store.set(std::move(key), std::move(value), session.deadline);
    if (!set) co_return unusable(config, set.error());
    co_return Result<void>{};
}

// etcd asks for them only while its authentication is on, which may be later.
Result<void> check_credentials(const config::Etcd& settings) {
    if (settings.auth_file.empty()) return {};
    return read_credentials(settings.auth_file).transform([](const Credentials&) {});
}

asio::awaitable<Result<void>> check_access(const config::Config& config, Session& session) {
    auto checked = config::check_etcd_endpoints(config.lease.etcd);
    if (checked) checked = check_credentials(config.lease.etcd);
    if (!checked) co_return checked;

    const auto snapshot = co_await read_snapshot(config, session);
    if (!snapshot) co_return fail(snapshot.error());
    const auto writable = co_await session.store.test_update(session.deadline);
    if (!writable) co_return unusable(config, writable.error());
    co_return Result<void>{};
}

// It must mean the same member on every host, and must not get the password with less protection than the others.
bool may_be_added(const std::string& url, const config::Etcd& settings) {
    const auto endpoint = config::parse_etcd_endpoint(url);
    const auto first = config::parse_etcd_endpoint(settings.endpoints.front());
    if (!endpoint || !first || endpoint->uses_tls != first->uses_tls) return false;

    constexpr std::array<std::string_view, 5> this_host{"localhost", "127.0.0.1", "::1", "0.0.0.0", "::"};
    return !std::ranges::contains(this_host, endpoint->host);
}

// Whether this is the etcd that has the lease `marker`; the first call creates one, without keys. Cluster IDs would not
// tell: all servers that run alone with the default peer URL have the same.
asio::awaitable<Result<bool>> has_marker(const config::Config& config, std::string only, LeaseId& marker) {
    constexpr milliseconds marker_ttl = 2min;
    Session session(config, only);
    if (const auto usable = co_await check_access(config, session); !usable) co_return fail(usable.error());

    const auto granted = co_await session.store.grant_lease(marker_ttl, session.deadline, marker);
    if (granted) co_return std::exchange(marker, *granted) == 0;
    if (granted.error().mentions("lease already exists")) co_return true;
    co_return unusable(config, granted.error());
}

}  // namespace

asio::awaitable<Result<void>> check_any_endpoint(const config::Config& config) {
    Session session(config);
    co_return co_await check_access(config, session);
}

asio::awaitable<Result<void>> check_each_endpoint(const config::Config& config) {
    const auto& endpoints = config.lease.etcd.endpoints;
    LeaseId marker = 0;
    for (const auto& url : endpoints) {
        const auto is_same = co_await has_marker(config, url, marker);
        if (!is_same) co_return fail(is_same.error());

        // Each would give its vote to another node.
        if (!*is_same)
            co_return fail(ErrorCode::usage,
                           fmt::format("{} and {} belong to different etcd clusters", endpoints.front(), url),
                           "list only the members of one");
    }
    co_return Result<void>{};
}

asio::awaitable<Result<std::vector<std::string>>> usable_unlisted_members(const config::Config& config) {
    std::vector<std::string> usable;
    Session session(config);
    auto members = co_await session.store.members(session.deadline);
    if (members) std::erase_if(*members, [](const Member& member) { return member.client_urls.empty(); });
    const auto& listed = config.lease.etcd.endpoints;
    // As many endpoints as members are taken for other names of them.
    if (!members || members->size() <= listed.size()) co_return usable;

    for (const auto& member : *members) {
        const auto& urls = member.client_urls;
        if (std::ranges::find_first_of(urls, listed) != urls.end()) continue;
        for (const auto& url : urls) {
            if (!may_be_added(url, config.lease.etcd)) continue;
            auto trial = config;
            trial.lease.etcd.endpoints.insert(trial.lease.etcd.endpoints.end(), usable.begin(), usable.end());
            trial.lease.etcd.endpoints.push_back(url);
            if (const auto checked = co_await check_each_endpoint(trial); !checked) continue;
            usable.push_back(url);
            break;
        }
    }
    co_return usable;
}

asio::awaitable<Result<bool>> share_etcd(const config::Config& one, const config::Config& other) {
    LeaseId marker = 0;
    auto marked = co_await has_marker(one, {}, marker);
    if (marked) marked = co_await has_marker(other, {}, marker);
    co_return marked;
}

asio::awaitable<Result<void>> check_name(const config::Config& config, std::string system) {
    Session session(config);
    asio::steady_timer pause(co_await asio::this_coro::executor);
    const auto expired_by = session.clock.now() + failover::idle_limit(config.policy) + expiry_delay;
    for (;;) {
        const auto snapshot = co_await read_snapshot(config, session);
        if (!snapshot) co_return fail(snapshot.error());

        // If etcd has lost the claim with its data, only the vote shows the other cluster. Ours of a moment ago
        // expires.
        const auto owner = snapshot->at(owner_key);
        const bool has_our_system = !system.empty() && owner.text == system;
        if (owner.revision != 0 && !has_our_system) co_return name_is_taken(config);
        const bool is_used = has_our_system ? has_vote_of_stranger(*snapshot, config) : has_vote(*snapshot);
        if (!is_used) co_return Result<void>{};
        if (session.clock.now() >= expired_by) co_return name_is_taken(config);

        pause.expires_after(200ms);
        co_await pause.async_wait(asio::use_awaitable);
        session.deadline += 200ms;
    }
}

asio::awaitable<Result<void>> claim_name(const config::Config& config, std::string system) {
    if (auto is_free = co_await check_name(config, system); !is_free) co_return is_free;

    Session session(config);
    const auto before = co_await read_snapshot(config, session);
    if (!before) co_return fail(before.error());

    Update claim{owner_key, 0, system};
    const auto claimed = co_await session.store.update(std::move(claim), session.deadline);
    if (!claimed) co_return unusable(config, claimed.error());
    if (claimed->snapshot.at(owner_key).text != system) co_return name_is_taken(config);

    // An earlier cluster of this name may have left a higher version.
    co_return co_await set_key(config, members_key, to_string(config.policy.members));
}

asio::awaitable<Result<void>> release_name(const config::Config& config, Edition last) {
    auto done = co_await record_membership(config, last);
    if (done) done = co_await clear_logins(config);
    if (done) done = co_await set_key(config, sync_record_key, std::nullopt);
    if (done) done = co_await set_key(config, owner_key, std::nullopt);
    co_return done;
}

asio::awaitable<Result<void>> record_membership(const config::Config& config, Edition edition) {
    Session session(config);
    for (;;) {
        const auto snapshot = co_await read_snapshot(config, session);
        if (!snapshot) co_return fail(snapshot.error());
        if (snapshot->members() > edition) co_return fail("etcd has a newer membership version");

        Update record{members_key, snapshot->at(members_key).revision, to_string(edition)};
        const auto recorded = co_await session.store.update(std::move(record), session.deadline);
        if (!recorded) co_return unusable(config, recorded.error());
        if (recorded->succeeded) co_return Result<void>{};
    }
}

asio::awaitable<Result<void>> clear_logins(const config::Config& config) {
    const auto nodes = co_await read_logins(config);
    if (!nodes) co_return fail(nodes.error());

    for (const auto& node : *nodes)
        if (auto cleared = co_await set_key(config, login_key(node), std::nullopt); !cleared) co_return cleared;
    co_return Result<void>{};
}

asio::awaitable<Result<void>> record_login(const config::Config& config) {
    if (const auto checked = co_await check_each_endpoint(config); !checked) co_return fail(checked.error());
    co_return co_await set_key(config, login_key(*config.local), std::string{"ok"});
}

asio::awaitable<Result<std::vector<NodeName>>> read_logins(const config::Config& config) {
    Session session(config);
    const auto snapshot = co_await read_snapshot(config, session);
    if (!snapshot) co_return fail(snapshot.error());

    std::vector<NodeName> nodes;
    for (const auto& node : config.nodes)
        if (snapshot->keys.contains(login_key(node.name))) nodes.push_back(node.name);
    co_return nodes;
}

}  // namespace pgcm::etcd
