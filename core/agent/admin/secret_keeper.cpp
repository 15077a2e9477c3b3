#include "agent/admin/secret_keeper.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>

#include "agent/admin/old_sessions.hpp"
#include "agent/source_addresses.hpp"
#include "node/pooler/console.hpp"
#include "node/pooler/files.hpp"
#include "postgres/password.hpp"
#include "postgres/witness_record.hpp"

namespace pgcm::agent {

namespace asio = boost::asio;

namespace {

constexpr milliseconds rotation_login_timeout = 5s;
// A node or a pooler may stay behind for weeks, and each round costs a login on every server.
constexpr milliseconds eager_period = 60s, eager_interval = 2s, patient_interval = 30s;
constexpr std::string_view password_rejected = "28P01";

}  // namespace

void SecretKeeper::note_catalog(bool has_rotation) {
    if (std::exchange(is_in_catalog_, has_rotation) == has_rotation) return;
    due_at_ = changed_at_ = clock_.now();
}

asio::awaitable<void> SecretKeeper::follow_if_due() {
    if (!has_file_) {
        const auto local = co_await read_files();
        has_file_ = local && local->rotation;
    }
    const auto view = observer_.view();
    const bool is_rejected = std::ranges::contains(view.servers(), password_rejected, &Observation::sqlstate);
    if (!*has_file_ && !is_in_catalog_ && !is_rejected) co_return;

    // A new primary may lack the commit that changed the passwords.
    std::vector<NodeName> serving;
    for (const auto* primary : primaries(view, cluster_system(view))) serving.push_back(primary->node);
    if (std::exchange(primaries_, serving) != serving) due_at_ = changed_at_ = clock_.now();
    if (clock_.now() < due_at_) co_return;

    // Outside a rotation, the probes report a wrong password.
    const auto followed = co_await follow();
    if (followed || followed.error().code == ErrorCode::interrupted || (!*has_file_ && !is_in_catalog_)) co_return;
    if (std::exchange(last_warning_, followed.error().what) != followed.error().what)
        log_.say(node::Level::warning, "rotate", "could not follow the rotation of the secrets: " + last_warning_);
}

asio::awaitable<Result<node::Fields>> SecretKeeper::follow() {
    due_at_ = clock_.now() + (clock_.now() < changed_at_ + eager_period ? eager_interval : patient_interval);
    const auto local = co_await read_files();
    if (!local) co_return fail(local.error());
    const auto visits = co_await visit_nodes(local->present.admin_key);
    const auto sides = co_await adopt(*local, visits);
    if (!sides) co_return fail(sides.error());
    if (auto ended = co_await end_old_sessions(*sides, visits); !ended) co_return fail(ended.error());

    const auto* primary = only_primary(visits);
    const bool is_stored = primary != nullptr && primary->sealed;
    if (!is_stored && !sides->other) co_return node::Fields{};
    // The command has yet to change the passwords, and may do so at any time.
    if (is_stored && node::unseal_secrets(*primary->sealed, sides->wanted.admin_key)) {
        changed_at_ = clock_.now();
        co_return node::Fields{};
    }

    const bool is_primary = primary != nullptr && primary->node == config_.local;
    // While the catalog has the rotation, only the primary's agent changes a witness or ends it.
    const bool is_in_charge = is_primary || (primary != nullptr && !is_stored);
    const auto stragglers = co_await find_stragglers(*sides, visits, is_in_charge);
    if (std::exchange(stragglers_, stragglers) != stragglers && is_in_charge)
        for (std::size_t i = 0; i < stragglers.size(); i += 2)
            log_.say(node::Level::info, "rotate",
                     fmt::format("the previous secrets are kept, because {} {}", stragglers[i], stragglers[i + 1]));
    if (stragglers.empty() && is_in_charge)
        if (auto ended = co_await end_rotation(is_stored, sides->other.has_value()); !ended)
            co_return fail(ended.error());
    co_return stragglers;
}

std::string SecretKeeper::obstacle() const {
    if (!is_in_catalog_ || !std::ranges::contains(primaries_, config_.local)) return {};
    if (stragglers_.empty()) return "if `pgcm rotate` was interrupted, run it again";
    return stragglers_.at(0) + " " + stragglers_.at(1);
}

asio::awaitable<Result<void>> SecretKeeper::prepare() {
    const auto followed = co_await follow();
    if (!followed) co_return fail(followed.error());
    if (!has_file_.value_or(false)) co_return fail("its agent could not read the new secrets", "run pgcm rotate again");
    co_return Result<void>{};
}

// --- the files

asio::awaitable<Result<node::LocalSecrets>> SecretKeeper::read_files() {
    const auto read = [files = node::SecretFiles{config_}] { return files.read().transform(node::pack_secrets); };
    const auto packed = co_await node::call_in_child(config_.server.run_as, read);
    co_return packed.transform(node::unpack_secrets);
}

asio::awaitable<Result<void>> SecretKeeper::change_files(std::function<Result<void>(const node::SecretFiles&)> change) {
    const auto call = [change, files = node::SecretFiles{config_}] {
        return change(files).transform([] { return std::string{}; });
    };
    const auto changed = co_await node::call_in_child(config_.server.run_as, call);
    if (!changed) co_return fail(changed.error());
    co_return Result<void>{};
}

asio::awaitable<Result<SecretKeeper::Sides>> SecretKeeper::adopt(node::LocalSecrets local,
                                                                 const std::vector<Visit>& visits) {
    const auto rotation = current_rotation(local, visits);
    has_file_ = rotation.has_value();
    if (!rotation) co_return Sides{local.present, std::nullopt};

    const bool uses_next = should_use_next(local, *rotation, visits);
    const auto use = [&rotation, uses_next](const node::SecretFiles& files) { return files.use(*rotation, uses_next); };
    if (auto used = co_await change_files(use); !used) co_return fail(used.error());

    Sides sides{uses_next ? rotation->next : rotation->previous, uses_next ? rotation->previous : rotation->next,
                uses_next};
    if (sides.wanted != local.present) {
        has_new_key_ = true;
        due_at_ = changed_at_ = clock_.now();
        log_.say(node::Level::info, "rotate",
                 uses_next ? "this host now uses the new passwords and admin key"
                           : "this host uses the previous passwords and admin key again, because the primary does");
    }
    co_return sides;
}

// --- the nodes

asio::awaitable<std::optional<SecretKeeper::Visit>> SecretKeeper::visit(NodeName name, std::string admin_key) {
    postgres::Session session(co_await asio::this_coro::executor, observer_.resolver());
    auto conninfo = config_.reach(*config_.find(name));
    conninfo.set("dbname", "pgcm").set("application_name", "pgcm");
    auto opened = co_await session.connect(conninfo, rotation_login_timeout);
    Visit seen{name, session.password()};
    if (!opened && opened.error().sqlstate == password_rejected) {
        conninfo.set("user", node::rotation_role).set("password", node::rotation_password(admin_key));
        opened = co_await session.connect(conninfo, rotation_login_timeout);
        if (!opened && name == config_.local) co_return co_await visit_as_superuser();
    }
    if (!opened) co_return std::nullopt;

    std::string sql = "SELECT pg_is_in_recovery(), to_regclass('pgcm.rotation')";
    const auto state = co_await session.query(sql, rotation_login_timeout);
    if (!state) co_return std::nullopt;
    seen.is_primary = state->back().single() == "f";
    if (!state->back().rows.at(0).at(1)) co_return seen;

    sql = "SELECT sealed FROM pgcm.rotation";
    const auto sealed = co_await session.query(sql, rotation_login_timeout);
    if (!sealed) co_return std::nullopt;
    seen.sealed = sealed->back().single();
    co_return seen;
}

// A server that has replayed a rotation while its agent was stopped may be the only one left that has it.
asio::awaitable<std::optional<SecretKeeper::Visit>> SecretKeeper::visit_as_superuser() {
    node::LocalSuperuser superuser(co_await asio::this_coro::executor, config_, observer_.resolver());
    std::string sql = "SELECT pg_is_in_recovery(), sealed FROM pgcm.rotation";
    const auto rotation = co_await superuser.query(std::move(sql));
    if (!rotation || rotation->rows.empty()) co_return std::nullopt;

    Visit seen{*config_.local, ""};
    seen.is_primary = rotation->rows.front().at(0) == "f";
    seen.sealed = rotation->rows.front().at(1);
    co_return seen;
}

asio::awaitable<std::vector<SecretKeeper::Visit>> SecretKeeper::visit_nodes(std::string admin_key) {
    const auto view = observer_.view();
    std::vector<Visit> visits;
    for (const auto* server : view.servers()) {
        if (server->reach != Reach::accepting && server->sqlstate != password_rejected) continue;
        if (auto seen = co_await visit(server->node, admin_key)) visits.push_back(std::move(*seen));
    }
    co_return visits;
}

const SecretKeeper::Visit* SecretKeeper::only_primary(const std::vector<Visit>& visits) {
    if (std::ranges::count(visits, true, &Visit::is_primary) != 1) return nullptr;
    return &*std::ranges::find(visits, true, &Visit::is_primary);
}

// Only a host with the previous key can open the next secrets.
std::optional<node::Rotation> SecretKeeper::current_rotation(const node::LocalSecrets& local,
                                                             const std::vector<Visit>& visits) {
    const auto* primary = only_primary(visits);
    for (const auto& seen : visits) {
        if (!seen.sealed || (primary != nullptr && primary != &seen)) continue;
        const auto next = node::unseal_secrets(*seen.sealed, local.present.admin_key);
        if (next && (!local.rotation || local.rotation->next != *next)) return node::Rotation{local.present, *next};
    }
    return local.rotation;
}

// A standby and pg_rewind have only one password, so the primary decides. Without one, a standby that has the new
// passwords has the most WAL.
bool SecretKeeper::should_use_next(const node::LocalSecrets& local, const node::Rotation& rotation,
                                   const std::vector<Visit>& visits) {
    const auto has_next = [&](const Visit& seen) {
        return seen.password.empty() || seen.password == rotation.next.own_password();
    };
    if (const auto* primary = only_primary(visits)) return has_next(*primary);
    return local.present.passwords == rotation.next.passwords || std::ranges::any_of(visits, has_next);
}

// --- the end

// As soon as the local server accepts only the new passwords, whoever else stays behind.
asio::awaitable<Result<void>> SecretKeeper::end_old_sessions(Sides sides, const std::vector<Visit>& visits) {
    const auto local = std::ranges::find(visits, *config_.local, &Visit::node);
    const bool has_new_password =
        sides.wants_next && local != visits.end() && local->password == sides.wanted.own_password();
    if (!has_new_password || sessions_ended_for_ == sides.wanted.admin_key) co_return Result<void>{};

    std::set<std::string> addresses;
    for (const auto& member : config_.nodes) {
        auto host = node::client_address(member).host;
        const auto resolved = co_await observer_.resolver().resolve_all(std::move(host), config_.policy.probe_timeout);
        if (resolved) addresses.insert(resolved->begin(), resolved->end());
    }

    node::LocalSuperuser superuser(co_await asio::this_coro::executor, config_, observer_.resolver());
    const auto ended = co_await superuser.query(end_old_sessions_sql(config_, addresses));
    if (!ended) co_return fail(ended.error());
    sessions_ended_for_ = sides.wanted.admin_key;
    log_.say(node::Level::info, "rotate",
             "sessions from before the rotation that were ended: " + ended->single().value_or(""));
    co_return Result<void>{};
}

asio::awaitable<node::Fields> SecretKeeper::find_stragglers(Sides sides, const std::vector<Visit>& visits,
                                                            bool may_change_witnesses) {
    node::Fields stragglers;
    const auto note = [&](const NodeName& name, const std::string& reason) {
        if (!reason.empty()) stragglers.insert(stragglers.end(), {name.str(), reason});
    };

    const auto signers = read_source_reports(observer_.view(), config_, sides.wanted.admin_key).signers;
    for (const auto& node : config_.nodes) {
        const auto seen = std::ranges::find(visits, node.name, &Visit::node);
        if (seen == visits.end())
            note(node.name, "is unreachable");
        else if (seen->password != sides.wanted.own_password())
            note(node.name, "has not replayed the change yet");
        else if (!signers.contains(node.name))
            note(node.name, "has no agent with the new key");
    }
    for (const auto& witness : config_.witnesses) {
        const auto reason = co_await update_witness(witness, sides, may_change_witnesses);
        note(witness.name, reason);
    }
    for (const auto& pooler : config_.poolers) {
        const auto reason = co_await check_pooler(pooler, sides);
        note(pooler.name, reason);
    }
    co_return stragglers;
}

// Returns why the witness may still have the other password, or nothing. One with a password of its own keeps it.
asio::awaitable<std::string> SecretKeeper::update_witness(config::Witness witness, Sides sides, bool may_change) {
    auto conninfo = config_.reach(witness);
    if (!takes_password_from_file(conninfo, "pgcm")) co_return "";

    postgres::Session session(co_await asio::this_coro::executor, observer_.resolver());
    conninfo.set("application_name", "pgcm");
    const auto opened = co_await session.connect(conninfo, rotation_login_timeout);
    if (!opened) co_return "is unreachable: " + opened.error().message;
    if (!sides.other || session.password() != sides.other->own_password()) co_return "";
    if (!may_change) co_return "has the previous password";

    const auto alone = co_await check_witness_is_not_shared(session, witness.name);
    const auto verifier = postgres::scram_verifier(sides.wanted.own_password());
    if (!alone || !verifier)
        co_return "keeps the previous password: " + (alone ? verifier.error() : alone.error()).what;

    auto sql = "SET synchronous_commit = local; ALTER ROLE CURRENT_USER PASSWORD '" + *verifier + "'";
    const auto changed = co_await session.query(std::move(sql), rotation_login_timeout);
    if (!changed) co_return "keeps the previous password: " + changed.error().message;
    sql = end_old_witness_sessions_sql;
    (void)co_await session.query(std::move(sql), rotation_login_timeout);
    log_.say(node::Level::info, "rotate", "changed the password on the witness " + witness.name.str());
    co_return "";
}

asio::awaitable<std::string> SecretKeeper::check_pooler(config::Pooler pooler, Sides sides) {
    const auto conninfo = node::console_conninfo(config_, pooler);
    if (!takes_password_from_file(conninfo, "pgcm")) co_return "";

    postgres::Session session(co_await asio::this_coro::executor, observer_.resolver());
    const auto opened = co_await session.connect_to_console(conninfo, rotation_login_timeout);
    if (!opened) co_return "is unreachable: " + opened.error().message;
    if (!sides.other || session.password() != sides.other->own_password()) co_return "";
    co_return "has the previous password in its auth file";
}

asio::awaitable<Result<void>> SecretKeeper::end_rotation(bool in_catalog, bool in_files) {
    if (in_catalog) {
        node::LocalSuperuser superuser(co_await asio::this_coro::executor, config_, observer_.resolver());
        const auto dropped = co_await superuser.query(node::end_rotation_sql());
        if (!dropped) co_return fail(dropped.error());
    }
    if (in_files) {
        const auto end = [](const node::SecretFiles& files) { return files.end_rotation(); };
        if (auto removed = co_await change_files(end); !removed) co_return removed;
    }
    has_file_ = false;
    if (in_catalog) is_in_catalog_ = false;
    log_.say(node::Level::info, "rotate", "the rotation is complete");
    co_return Result<void>{};
}

// --- before a rotation

bool SecretKeeper::takes_password_from_file(const postgres::Conninfo& conninfo, std::string_view role) const {
    return conninfo.get("user") == role && !conninfo.get("password") &&
           postgres::passfile_for(conninfo) == node::SecretFiles{config_}.passfile();
}

Result<void> SecretKeeper::check_conninfos() const {
    const auto refuse = [&](const std::string& setting, std::string_view role, std::string_view how = "") {
        return fail(ErrorCode::refused,
                    fmt::format("{} does not log in as {} with the password of {}", setting, role,
                                node::SecretFiles{config_}.passfile()),
                    fmt::format("give it user={}, and neither a password nor another passfile{}", role, how));
    };
    for (const auto& node : config_.nodes)
        if (!takes_password_from_file(config_.reach(node), "pgcm"))
            return refuse("the conninfo of " + node.name.str(), "pgcm");

    const auto parsed = [](const std::string& text) {
        return postgres::Conninfo::parse(text).value_or(postgres::Conninfo{});
    };
    if (!takes_password_from_file(parsed(config_.server.replication_conninfo), "replicator"))
        return refuse("postgres.replication_conninfo", "replicator");

    // A primary keeps its last one. When it becomes a standby, the agent reuses what the configuration does not set.
    const auto view = observer_.view();
    auto upstream = parsed(view.local_node()->primary_conninfo.value_or(""));
    if (view.local_node()->role == Role::primary) upstream.merge(parsed(config_.server.replication_conninfo));
    if (upstream.get("user") == "replicator" && !takes_password_from_file(upstream, "replicator"))
        return refuse("primary_conninfo", "replicator", "; after a takeover from Patroni, run there: sudo pgcm follow");
    return {};
}

asio::awaitable<Result<void>> SecretKeeper::check_witness_is_not_shared(postgres::Session& session, NodeName witness) {
    const auto others =
        co_await session.query(postgres::WitnessRecord{config_.cluster}.find_other_clusters(), rotation_login_timeout);
    if (!others) co_return fail(postgres::to_error(others.error(), "could not query the witness " + witness.str()));
    if (others->back().rows.empty()) co_return Result<void>{};
    co_return fail(ErrorCode::refused, "another cluster uses the same role on the witness " + witness.str(),
                   "give the witness a password of its own, as in pgcm-witness(1)");
}

asio::awaitable<Result<void>> SecretKeeper::check_may_rotate() {
    const auto local = co_await read_files();
    if (!local) co_return fail(local.error());
    if (auto usable = check_conninfos(); !usable) co_return usable;

    // A login without a password would not show which one a server has.
    postgres::Session session(co_await asio::this_coro::executor, observer_.resolver());
    auto conninfo = config_.reach(*config_.find(*config_.local));
    conninfo.set("application_name", "pgcm");
    const auto opened = co_await session.connect(conninfo, rotation_login_timeout);
    if (!opened) co_return fail(postgres::to_error(opened.error(), "could not log in to the local server"));
    if (!session.was_asked_for_password())
        co_return fail(ErrorCode::refused, "its server admits pgcm without a password",
                       "move pgcm's block to the top of pg_hba.conf");
    if (!local->rotation && session.password() != local->present.own_password())
        co_return fail(ErrorCode::refused,
                       node::SecretFiles{config_}.passfile() + " has two passwords of pgcm for the nodes",
                       "delete the entry that no server uses");

    for (const auto& witness : config_.witnesses) {
        conninfo = config_.reach(witness);
        conninfo.set("application_name", "pgcm");
        if (!takes_password_from_file(conninfo, "pgcm")) continue;
        const auto reached = co_await session.connect(conninfo, rotation_login_timeout);
        if (!reached || session.password() != local->present.own_password()) continue;
        if (auto alone = co_await check_witness_is_not_shared(session, witness.name); !alone) co_return alone;
    }
    co_return Result<void>{};
}

}  // namespace pgcm::agent
