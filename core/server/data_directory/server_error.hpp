#pragma once
// Finds out from a server's log why it does not start or stream.
#include <string>

namespace pgcm::server {

// The last FATAL or PANIC message since the server last started, with its DETAIL and without the line prefix. Rejected
// connections do not count. Empty: there is none.
std::string last_server_error(const std::string& log);

// The same of the file that the logging collector wrote last. Blocks.
std::string error_in_collected_log(const std::string& data_dir);

}  // namespace pgcm::server
