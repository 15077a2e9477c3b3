#pragma once
// Finds out from a server's log why it does not start or stream.
#include <string>

namespace pgcm::server {

// The last FATAL or PANIC message since the server last started, with its DETAIL and without the line prefix. Rejected
// connections do not count. Empty: there is none.
std::string last_server_error(const std::string& log);

// The same, if the server has exited because of it: not after a shutdown request, a kill, or an error of one client.
std::string exit_error(const std::string& log);

// The line which reports that the startup process of the last server in the log has failed. Its pid tells one start
// from another. Empty: there is none.
std::string startup_failure(const std::string& log);

// The end of the file that the logging collector wrote last. Blocks.
std::string collected_log_tail(const std::string& data_dir);

}  // namespace pgcm::server
