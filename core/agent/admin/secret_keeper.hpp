#pragma once
// The agent's part of `pgcm rotate` (PROTOCOL.md, "Rotation"): keeps this host on the secrets that the primary accepts,
// also if the host has missed the command, and ends the rotation when nobody needs the previous ones.
#include "monitor/observer.hpp"
#include "node/admin/superuser.hpp"
#include "node/child_call.hpp"
#include "node/log.hpp"
#include "node/rotation.hpp"

namespace pgcm::agent {

class SecretKeeper {
  public:
    template <class T>
    using Task = boost::asio::awaitable<T>;

    // The references outlive it.
    SecretKeeper(const config::Config& config, monitor::Observer& observer, const Clock& clock, node::Log& log)
        : config_(config), observer_(observer), clock_(clock), log_(log) {}

    // Whether the local server's catalog has a rotation.
    void note_catalog(bool has_rotation);
    // Calls follow() from time to time during a rotation, and while a node rejects the password.
    Task<void> follow_if_due();
    // Returns who still has the other secrets, as pairs of a name and a reason.
    Task<Result<node::Fields>> follow();
    // Error: refused; a rotation would lock out this host, or another cluster.
    Task<Result<void>> check_may_rotate();
    // Error: this host could not fetch and store the next secrets.
    Task<Result<void>> prepare();

    // Why the rotation is not complete; empty: there is none.
    std::string obstacle() const;
    // Whether the admin key has changed since the last call.
    bool take_key_change() { return std::exchange(has_new_key_, false); }

  private:
    // What one node's server has told.
    struct Visit {
        NodeName node;
        std::string password;  // that it accepted; empty: none of this host's
        bool is_primary = false;
        std::optional<std::string> sealed{};  // of its rotation
    };
    struct Sides {
        node::Secrets wanted;
        std::optional<node::Secrets> other;
        bool wants_next = false;
    };

    Task<Result<node::LocalSecrets>> read_files();
    Task<Result<void>> change_files(std::function<Result<void>(const node::SecretFiles&)> change);
    Task<std::optional<Visit>> visit(NodeName name, std::string admin_key);
    Task<std::optional<Visit>> visit_as_superuser();
    Task<std::vector<Visit>> visit_nodes(std::string admin_key);
    static const Visit* only_primary(const std::vector<Visit>& visits);
    static std::optional<node::Rotation> current_rotation(const node::LocalSecrets& local,
                                                          const std::vector<Visit>& visits);
    static bool should_use_next(const node::LocalSecrets& local, const node::Rotation& rotation,
                                const std::vector<Visit>& visits);
    Task<Result<Sides>> adopt(node::LocalSecrets local, const std::vector<Visit>& visits);
    Task<node::Fields> find_stragglers(Sides sides, const std::vector<Visit>& visits, bool may_change_witnesses);
    Task<std::string> update_witness(config::Witness witness, Sides sides, bool may_change);
    Task<std::string> check_pooler(config::Pooler pooler, Sides sides);
    Task<Result<void>> check_witness_is_not_shared(postgres::Session& session, NodeName witness);
    Task<Result<void>> end_old_sessions(Sides sides, const std::vector<Visit>& visits);
    Task<Result<void>> end_rotation(bool in_catalog, bool in_files);
    bool takes_password_from_file(const postgres::Conninfo& conninfo, std::string_view role) const;
    Result<void> check_conninfos() const;

    const config::Config& config_;
    monitor::Observer& observer_;
    const Clock& clock_;
    node::Log& log_;
    std::optional<bool> has_file_;  // of a rotation; empty: not read yet
    bool is_in_catalog_ = false, has_new_key_ = false;
    BootTime due_at_{}, changed_at_ = clock_.now();
    std::vector<NodeName> primaries_;  // as last seen
    node::Fields stragglers_;          // the same
    std::string last_warning_;
    std::string sessions_ended_for_;  // the admin key of that rotation
};

}  // namespace pgcm::agent
