#include "etcd/store.hpp"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <boost/beast/core/detail/base64.hpp>
#include "model/json_reader.hpp"

namespace pgcm::etcd {
namespace {

namespace base64 = boost::beast::detail::base64;
using nlohmann::json;

std::string encoded(std::string_view bytes) {
    std::string text(base64::encoded_size(bytes.size()), '\0');
    text.resize(base64::encode(text.data(), bytes.data(), bytes.size()));
    return text;
}

std::string decoded(const std::string& text) {
    std::string bytes(text.size(), '\0');
    bytes.resize(base64::decode(bytes.data(), text.data(), text.size()).first);
    return bytes;
}

// The gateway writes 64-bit integers as strings.
std::int64_t integer_in(const json& value) {
    return std::stoll(value.get<std::string>());
}

std::unexpected<Failure> invalid_response() {
    return std::unexpected(Failure{Reach::rejecting, "could not parse the response of etcd"});
}

std::optional<failover::EtcdEntry> parse_entry(const std::string& text) try {
    const auto value = read_json(text);
    const auto name = [&](const char* field) { return NodeName::make(value.at(field).get<std::string>()).value(); };

    failover::EtcdEntry entry{name("node")};
    if (value.contains("favours")) entry.favours = name("favours");
    entry.term = value.at("term");
    entry.told = {std::clamp<milliseconds>(milliseconds{value.at("ttl_ms").get<std::int64_t>()}, 0ms, 1h),
                  value.at("counts")};
    return entry;
} catch (const std::exception&) {
    return std::nullopt;
}

}  // namespace

Snapshot::Value Snapshot::at(const std::string& key) const {
    const auto found = keys.find(key);
    return found == keys.end() ? Value{} : found->second;
}

failover::EtcdKey Snapshot::vote(const NodeName& voter) const {
    const auto value = at(vote_key(voter));
    if (value.revision == 0) return {};
    return {value.revision, parse_entry(value.text)};
}

Edition Snapshot::members() const {
    return parse_edition(at(members_key).text).value_or(Edition{});
}

std::string vote_key(const NodeName& voter) {
    return "vote/" + voter.str();
}

std::string login_key(const NodeName& node) {
    return "login/" + node.str();
}

// The prefix of one cluster must not begin with that of another.
std::string key_prefix(std::string_view cluster) {
    std::string name{cluster};
    boost::replace_all(name, "%", "%25");
    boost::replace_all(name, "/", "%2F");
    return "/pgcm/" + name + "/";
}

std::string entry_text(const failover::EtcdEntry& entry) {
    json value{{"node", entry.node.str()},
               {"term", entry.term},
               {"ttl_ms", entry.told.ttl.count()},
               {"counts", entry.told.counts}};
    if (entry.favours) value["favours"] = entry.favours->str();
    return value.dump();
}

Store::Store(const config::Etcd& settings, std::string_view cluster, postgres::Resolver& resolver, const Clock& clock,
             std::string_view only)
    : prefix_(key_prefix(cluster)), client_(settings, resolver, clock, only) {}

json Store::range() const {
    auto end = prefix_;
    end.back() += 1;
    return {{"key", encoded(prefix_)}, {"range_end", encoded(end)}};
}

// The gateway omits empty and zero fields. Throws if one is missing that cannot be empty.
Snapshot Store::snapshot_of(const json& range, const Response& response) const {
    Snapshot snapshot{{}, response.date};
    for (const auto& pair : range.value("kvs", json::array()))
        snapshot.keys[decoded(pair.at("key")).substr(prefix_.size())] = {decoded(pair.value("value", "")),
                                                                         integer_in(pair.at("mod_revision"))};
    return snapshot;
}

asio::awaitable<Answer<Snapshot>> Store::read(BootTime deadline) {
    Request request{"kv/range", range()};
    const auto response = co_await client_.read(std::move(request), deadline);
    if (!response) co_return std::unexpected(response.error());
    try {
        co_return snapshot_of(response->body, *response);
    } catch (const std::exception&) {
        co_return invalid_response();
    }
}

asio::awaitable<Answer<Updated>> Store::update(Update update, BootTime deadline) {
    const auto key = encoded(prefix_ + update.key);
    json unchanged{{"key", key}, {"target", update.if_value.empty() ? "MOD" : "VALUE"}, {"result", "EQUAL"}};
    if (update.if_value.empty())
        unchanged["mod_revision"] = std::to_string(update.if_revision);
    else
        unchanged["value"] = encoded(update.if_value);
    const json read_all{{"request_range", range()}};
    json change;
    if (update.value)
        change["request_put"] = {
            {"key", key}, {"value", encoded(*update.value)}, {"lease", std::to_string(update.lease)}};
    else
        change["request_delete_range"] = {{"key", key}};

    Request request{"kv/txn",
                    {{"compare", json::array({unchanged})},
                     {"success", json::array({change, read_all})},
                     {"failure", json::array({read_all})}}};
    const auto response = co_await client_.write(std::move(request), deadline);
    if (!response) co_return std::unexpected(response.error());
    try {
        const bool succeeded = response->body.value("succeeded", false);
        const auto& keys = response->body.at("responses").at(succeeded ? 1 : 0).at("response_range");
        co_return Updated{succeeded, snapshot_of(keys, *response)};
    } catch (const std::exception&) {
        co_return invalid_response();
    }
}

asio::awaitable<Answer<void>> Store::set(std::string key, std::optional<std::string> value, BootTime deadline) {
    for (;;) {
        const auto snapshot = co_await read(deadline);
        if (!snapshot) co_return std::unexpected(snapshot.error());

        Update change{key, snapshot->at(key).revision, value};
        const auto updated = co_await update(std::move(change), deadline);
        if (!updated) co_return std::unexpected(updated.error());
        if (updated->succeeded) co_return Answer<void>{};
    }
}

// etcd checks the permissions and the space for a whole transaction, even if its condition is false.
asio::awaitable<Answer<void>> Store::test_update(BootTime deadline) {
    Update never{owner_key, std::numeric_limits<std::int64_t>::max(), ""};
    const auto updated = co_await update(std::move(never), deadline);
    if (!updated) co_return std::unexpected(updated.error());
    co_return Answer<void>{};
}

asio::awaitable<Answer<LeaseId>> Store::grant_lease(milliseconds ttl, BootTime deadline, LeaseId id) {
    Request request{"lease/grant",
                    {{"TTL", std::chrono::ceil<std::chrono::seconds>(ttl).count()}, {"ID", std::to_string(id)}}};
    const auto response = co_await client_.write(std::move(request), deadline);
    if (!response) co_return std::unexpected(response.error());
    try {
        co_return integer_in(response->body.at("ID"));
    } catch (const std::exception&) {
        co_return invalid_response();
    }
}

asio::awaitable<void> Store::keep_alive(LeaseId lease, BootTime deadline) {
    Request request{"lease/keepalive", {{"ID", std::to_string(lease)}}};
    (void)co_await client_.write(std::move(request), deadline);
}

asio::awaitable<Answer<std::vector<Member>>> Store::members(BootTime deadline) {
    Request request{"cluster/member/list", json::object()};
    const auto response = co_await client_.read(std::move(request), deadline);
    if (!response) co_return std::unexpected(response.error());
    try {
        using Urls = std::vector<std::string>;
        std::vector<Member> voting;
        for (const auto& member : response->body.at("members"))
            if (!member.value("isLearner", false))
                voting.push_back({member.value("clientURLs", Urls{}), member.value("peerURLs", Urls{})});
        co_return voting;
    } catch (const std::exception&) {
        co_return invalid_response();
    }
}

asio::awaitable<std::string> Store::alarm(BootTime deadline) {
    Request request{"maintenance/status", json::object()};
    auto response = co_await client_.read(std::move(request), deadline);
    if (!response && response.error().mentions("permission denied")) {
        // Later versions show their status only to the role root.
        const auto tested = co_await test_update(deadline);
        if (!tested && tested.error().mentions("space exceeded")) co_return "NOSPACE";
    }
    if (!response) co_return "";

    // "memberID:123 alarm:NOSPACE "
    const auto errors = response->body["errors"].dump();
    for (const char* alarm : {"NOSPACE", "CORRUPT"})
        if (errors.contains(alarm)) co_return alarm;
    co_return "";
}

}  // namespace pgcm::etcd
