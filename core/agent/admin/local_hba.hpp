#pragma once
// Changes the cluster entries in the local pg_hba.conf. The server can validate only the file that is in place, and
// would not start with an invalid one, so the previous entries stay in the state directory until a change is confirmed.
#include "node/admin/cluster_hba.hpp"
#include "node/admin/superuser.hpp"

namespace pgcm::agent {

class LocalHba {
  public:
    using Task = boost::asio::awaitable<Result<void>>;

    // `session` is one of pgcm's role, which can reload the server even when the superuser is locked out.
    LocalHba(const config::Config& config, node::LocalSuperuser& superuser, postgres::Session& session)
        : config_(config), superuser_(superuser), session_(session) {}

    // Writes, validates and loads the entries. `added` is the number of a new one, which must be able to match, or 0.
    // Rolls back after an error; otherwise confirm() or roll_back() must follow.
    Task try_entries(std::string entries, std::int64_t added);
    Task confirm(std::int64_t version);
    // Also for a change of an earlier agent. Does nothing if there is none.
    Task roll_back();
    // Applies the table pgcm.hba, unless the file is newer.
    Task catch_up();

  private:
    boost::asio::awaitable<Result<node::ClusterHba>> read();
    Task validate(std::int64_t first_line, std::int64_t added);
    Task reload();
    Task discard_undo();
    std::string undo_path() const { return config_.state_dir + "/hba.undo"; }

    const config::Config& config_;
    node::LocalSuperuser& superuser_;
    postgres::Session& session_;
    std::string file_;
    std::optional<std::string> unconfirmed_;  // entries that passed the validation
    bool may_have_undo_ = true;
};

}  // namespace pgcm::agent
