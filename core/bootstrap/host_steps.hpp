#pragma once
// The steps that init and join share. Each does nothing where it was done before.
#include "bootstrap/host_server.hpp"
#include "bootstrap/set_up.hpp"
#include "os/clock.hpp"

namespace pgcm::bootstrap {

// The roles, their grants and the database: examples/least-privilege.sql.
extern const std::string_view roles_sql;

struct Setting {
    std::string name, value;
    bool restarts;  // the server, before it is in force
};
// What a failover, pg_rewind and further standbys need, and this server has not.
Result<std::vector<Setting>> missing_settings(const HostServer& server);
Result<std::string> set_settings(const HostServer& server, const std::vector<Setting>& settings);
std::string words_of(const std::vector<Setting>& settings);  // "hot_standby = on, ..."
bool need_restart(const std::vector<Setting>& settings);

class HostSteps {
  public:
    explicit HostSteps(const SetUpRequest& request, std::string operation) : request_(request) {
        done.report = {std::move(operation), request.dry_run, {}};
    }

    // Tells the step, and does it unless it is a dry run. `work` gives back what came of it.
    Result<void> step(std::string name, std::string what, const std::function<Result<std::string>()>& work);

    // pg_hba.conf lets pgcm's roles in, above all other lines: the first that matches decides.
    Result<std::string> let_roles_in(const HostServer& server, const std::string& hba_file) const;
    // The lines that are not there yet, in the passfile of the user who runs the agent.
    Result<std::string> add_passwords(const HostServer& server, const std::string& lines) const;
    // `toml` for this host. The state directory is made, too.
    Result<std::string> write_configuration(const HostServer& server, const std::string& toml) const;
    // As a service. It starts the server: the system must not do so before the agent has looked at the other nodes. An
    // ordinary user is told how to start it.
    Result<void> start_agent(const HostServer& server);

    SetUp done;

  private:
    const SetUpRequest& request_;
    SystemClock clock_;
};

// Error: this user may not set up a host.
Result<void> may_set_up(const SetUpRequest& request);
std::string short_host_name();  // how a node is called
// A configuration file with what only this host has: the node's name, where the host's is another one, and the state
// directory of an ordinary user.
std::string for_this_host(std::string toml, const std::string& node, const HostServer& server);
// Several nodes on one machine have a loopback address each, and listen there.
std::string http_address(const std::string& address);
// Error: the other hosts would not find this one there. `on_loopback`: they are all on this machine.
Result<void> check_address(const std::string& address, bool on_loopback);
std::string passfile_of(const HostServer& server);

}  // namespace pgcm::bootstrap
