#include "server/data_directory/server_error.hpp"

#include <gtest/gtest.h>

namespace pgcm::server {
namespace {

TEST(ExitError, IsOnlyAnErrorThatEndedTheServer) {
    const std::string fatal = "FATAL:  directory \"/ts\" does not exist";
    const std::string log = "2026-01-01 [7] " + fatal + "\n";
    const std::string exit = "LOG:  startup process (PID 7) exited with exit code 1\n";
    EXPECT_EQ(exit_error(log + exit), fatal);
    EXPECT_EQ(exit_error(log), "") << "a client's error, and then a kill";
    EXPECT_EQ(exit_error(log + "LOG:  received fast shutdown request\nLOG:  database system is shut down\n"), "");
    EXPECT_EQ(exit_error(log + exit + "LOG:  database system is ready to accept connections\n"), "");
    EXPECT_EQ(exit_error(exit), "");
    EXPECT_EQ(exit_error(log + "LOG:  received SIGHUP, reloading configuration files\n"), "");
    const std::string invalid = "FATAL:  configuration file \"/etc/postgresql.conf\" contains errors";
    EXPECT_EQ(exit_error(log + invalid + "\n"), invalid);

    const std::string request = "LOG:  received fast shutdown request\n";
    const std::string shut_down = "LOG:  database system is shut down\n";
    EXPECT_EQ(exit_error(request + "FATAL:  terminating walreceiver process\n" + shut_down), "");
    EXPECT_EQ(exit_error(request + shut_down + log + shut_down), fatal);
}

TEST(StartupFailure, IsOfTheLastServerInTheLog) {
    const std::string begin = "LOG:  starting PostgreSQL 15.18\n";
    const std::string exit = "LOG:  startup process (PID 7) exited with exit code 1";
    const std::string panic = "LOG:  startup process (PID 9) was terminated by signal 6: Aborted";
    EXPECT_EQ(startup_failure(begin + exit + "\nLOG:  database system is shut down\n"), exit);
    EXPECT_EQ(startup_failure(begin + exit + "\n" + begin + panic + "\n"), panic);
    EXPECT_EQ(startup_failure(exit + "\n" + begin + "FATAL:  could not load pg_hba.conf\n"), "");
    EXPECT_EQ(startup_failure(exit + "\nLOG:  redirecting log output to logging collector process\n"), "");
}

}  // namespace
}  // namespace pgcm::server
