#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "os/process.hpp"
#include "os/server_processes.hpp"
#include "two_nodes.hpp"

namespace pgcm::server {
namespace {

using test::find;
using test::steps_of;
using test::TestServer;
using test::told;

// Killed at the beginning of each step, with whatever it was about to do undone or half done, and run again. The steps
// are those that the code itself plans, so that none can be forgotten.
class KilledTest : public test::TwoNodes {
  protected:
    // Both nodes from the beginning again.
    void prepare(bool apart) {
        for (auto* node : {&p1, &p2}) {
            node->stop();
            test::shell("rm -rf " + shell_quoted(node->data_dir) + " " + shell_quoted(node->state_dir) + "/*", false);
            node->rebuild();
        }
        if (apart)
            diverge();
        else
            hand_over();
    }
    // A data directory that holds all of a server's files; where none does, only the mark may say so.
    bool a_complete_copy_is_here() const {
        const auto names = *names_in(parent_of(p1.data_dir));
        for (const auto& name : names) {
            const bool counts = name == base_name(p1.data_dir) || name.find(".pgcm-ready") != std::string::npos ||
                                name.find(".pgcm-old-") != std::string::npos;
            if (counts && test::there(parent_of(p1.data_dir) + "/" + name + "/global/pg_control")) return true;
        }
        return false;
    }
    void kill_at(const std::string& step, const RejoinRequest& request) {
        const int child = ::fork();
        if (child == 0) {
            test::Loop own;
            auto site = p1.site();
            site.progress = [step](const Step& now) {
                if (now.name == step && now.state == StepState::running) ::kill(::getpid(), SIGKILL);
            };
            (void)own.wait(rejoin(site, request));
            ::_exit(1);
        }
        int status = 0;
        ASSERT_EQ(::waitpid(child, &status, 0), child);
        ASSERT_TRUE(WIFSIGNALED(status)) << "it never came to the step " << step;
    }
    // `apart`: the histories parted; else all is in the primary's. `always`: a complete copy stays here all the time.
    void each_step(bool apart, Method method, bool always) {
        prepare(apart);
        const auto plan = run_rejoin(p1, to(p2, method), true);
        ASSERT_TRUE(plan) << plan.error().what;
        for (const auto& step : steps_of(*plan)) {
            if (step == "find") continue;  // nothing is done there
            SCOPED_TRACE(step);
            prepare(apart);
            kill_at(step, to(p2, method));
            if (HasFatalFailure()) return;
            EXPECT_TRUE(!always || a_complete_copy_is_here());
            EXPECT_EQ(p2.ask("SELECT pg_is_in_recovery()"), "f") << "the primary has it all, and serves";
            p1.rebuild();
            const auto report = rejoined(p1, to(p2, method == Method::rewind ? Method::automatic : method));
            expect_follows(p1, p2);
            EXPECT_TRUE(beside(p1).empty()) << told(report);
            EXPECT_EQ(p1.ask("SELECT count(*) FROM t WHERE x = 1000"), "0");
        }
    }
};

TEST_F(KilledTest, AtEachStepOfReattaching) {
    each_step(false, Method::automatic, true);
}
TEST_F(KilledTest, AtEachStepOfRewinding) {
    each_step(true, Method::rewind, true);
}
TEST_F(KilledTest, AtEachStepOfCloning) {
    each_step(true, Method::basebackup, true);
}
TEST_F(KilledTest, AtEachStepOfCloningInPlace) {
    p1.settings.in_place = true;
    p1.rebuild();
    each_step(true, Method::basebackup, false);
}

}  // namespace
}  // namespace pgcm::server
