#pragma once
// The file that lease.auth_file names: one line, "user:password".
#include "model/error.hpp"

namespace pgcm::etcd {

struct Credentials {
    std::string user, password;
};

// Error: the file is unreadable, readable by all users, or has another format. No error repeats its content.
Result<Credentials> read_credentials(const std::string& path);

}  // namespace pgcm::etcd
