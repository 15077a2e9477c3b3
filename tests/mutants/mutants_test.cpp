// Runs the tests that are linked with it once for each mutant (mutable_source.py), and expects one of them to fail.
//
//     mutants [WORD...]      only those of files whose names have one of these words, such as failover/elect
//     mutants --listed WORD  of these, only the ones in unproven.txt; with --gtest_filter, against some tests only
//     mutants --safety       those of safety.txt, which the simulator's worlds must notice
//
// unproven.txt lists the mutants that no test notices yet. They are not tried again, unless a WORD names their file. A
// file may not get more of them: one that is new needs a test, or stands for one that is listed and was renamed.
// PGCM_REWRITE=1 writes the list anew. The list cannot exempt a mutant in a file that implements PROTOCOL.md.
//
// The files in equivalent/ list the mutants that cannot change any result, each group under a comment with the reason.
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>

#include "mutants.hpp"
#include "source_folder.hpp"

namespace pgcm::mutants {
namespace {

constexpr time_t cpu_seconds_per_test = 10;  // for a mutant that never ends
constexpr unsigned seconds_of_waiting = 5;   // for one that waits for ever
constexpr int jobs = 2;
const std::string folder = std::string(source_folder) + "/tests/mutants/";
const std::string list_file = folder + "unproven.txt";

enum class Fate : char { noticed, no_test_fails, no_test_has_it, listed };

std::vector<const File*>& files() {
    static std::vector<const File*> all;
    return all;
}
int count = 0;

template <class T>
T* shared(std::size_t size) {
    void* memory = ::mmap(nullptr, size * sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) std::abort();
    return static_cast<T*>(memory);
}

// A process of its own: gtest runs once in each, and a mutant may do anything.
template <class Run>
pid_t begin(Run run) {
    std::fflush(nullptr);
    const auto child = ::fork();
    if (child == 0) ::_exit(run());
    return child;
}

int end_of(pid_t child) {
    int status = 0;
    ::waitpid(child, &status, 0);
    return status;
}

// Which mutants each test has to do with.
class Concerns : public testing::EmptyTestEventListener {
  public:
    Concerns() {
        const auto& unit = *testing::UnitTest::GetInstance();
        for (int i = 0; i < unit.total_test_suite_count(); ++i) {
            const auto& suite = *unit.GetTestSuite(i);
            for (int j = 0; j < suite.total_test_count(); ++j) tests_.push_back(name_of(*suite.GetTestInfo(j)));
        }
        rows_ = shared<bool>(tests_.size() * static_cast<std::size_t>(count));
    }

    void OnTestStart(const testing::TestInfo& info) override {
        const auto test = std::find(tests_.begin(), tests_.end(), name_of(info)) - tests_.begin();
        concerned = rows_ + test * count;
    }
    void OnTestEnd(const testing::TestInfo& /*info*/) override { concerned = nullptr; }

    std::string tests_of(int mutant) const {
        std::string names;
        for (std::size_t test = 0; test < tests_.size(); ++test)
            if (rows_[test * static_cast<std::size_t>(count) + static_cast<std::size_t>(mutant)])
                names += tests_[test] + ":";
        return names;
    }

  private:
    static std::string name_of(const testing::TestInfo& info) {
        return std::string(info.test_suite_name()) + "." + info.name();
    }

    std::vector<std::string> tests_;
    bool* rows_;
};

// A process that a busy machine holds up has had the processor since the last time; one that waits for ever has not.
void end_if_it_waits(int /*signal*/) {
    static std::clock_t last = 0;
    const auto used = std::clock();
    if (used - last < CLOCKS_PER_SEC / 100) ::_exit(1);
    last = used;
    ::alarm(seconds_of_waiting);
}

// SIGPROF ends the process. A limit for all tests together would count many passing tests as one that never ends.
class CpuLimit : public testing::EmptyTestEventListener {
    void OnTestStart(const testing::TestInfo& /*info*/) override {
        const itimerval limit{{0, 0}, {cpu_seconds_per_test, 0}};
        if (::setitimer(ITIMER_PROF, &limit, nullptr) != 0) std::abort();
    }
};

Fate try_mutant(int mutant, const std::string& tests) {
    if (tests.empty()) return Fate::no_test_has_it;
    const auto status = end_of(begin([&] {
        chosen = mutant;
        std::signal(SIGALRM, end_if_it_waits);
        ::alarm(seconds_of_waiting);
        testing::UnitTest::GetInstance()->listeners().Append(new CpuLimit);  // gtest deletes it
        for (auto* stream : {stdout, stderr})
            if (std::freopen("/dev/null", "w", stream) == nullptr) return 2;
        GTEST_FLAG_SET(filter, tests);
        GTEST_FLAG_SET(fail_fast, true);
        return RUN_ALL_TESTS();
    }));
    return status == 0 ? Fate::no_test_fails : Fate::noticed;
}

Fate try_quick_tests_first(int mutant, const std::string& tests) {
    if (tests.empty()) return Fate::no_test_has_it;
    const auto fate = try_mutant(mutant, tests + "-*Worlds*:Members.*");
    return fate == Fate::noticed ? fate : try_mutant(mutant, tests);
}

// By its number. Of several that read the same in a file, all but the first have a number of their own.
std::vector<std::string> lines_of_mutants() {
    std::vector<std::string> lines;
    std::map<std::string, int> alike;
    for (const auto* file : files())
        for (const auto& mutant : file->mutants()) {
            auto line = file->name() + ": `" + mutant.text + "` can be " + mutant.becomes;
            const auto place = ++alike[line];
            lines.push_back(place == 1 ? line : line + " (" + std::to_string(place) + ")");
        }
    return lines;
}

std::set<std::string> lines_in(const std::string& path) {
    std::set<std::string> lines;
    std::ifstream in(path);
    for (std::string line; std::getline(in, line);)
        if (!line.empty() && line[0] != '#') lines.insert(line);
    return lines;
}

// Reporting and logical replication are not part of the protocol.
bool is_protocol_rule(const std::string& mutant) {
    return !mutant.starts_with("http/") && !mutant.starts_with("failover/alerts.") &&
           !mutant.starts_with("failover/logical_slots.");
}

std::set<std::string> equivalent_mutants() {
    std::set<std::string> lines;
    for (const auto& entry : std::filesystem::directory_iterator(folder + "equivalent"))
        lines.merge(lines_in(entry.path()));
    return lines;
}

// Does `work` with each item, some at the same time. False: so says one of them, or a process did not come to its end.
template <class T, class Work>
bool in_parallel(const std::vector<T>& items, Work work) {
    std::vector<pid_t> workers;
    for (std::size_t worker = 0; worker < jobs; ++worker)
        workers.push_back(begin([&] {
            bool all = true;
            for (auto i = worker; i < items.size(); i += jobs) all = work(items[i]) && all;
            std::fflush(stdout);
            return all ? 0 : 1;
        }));
    bool well = true;
    for (const auto worker : workers) well = end_of(worker) == 0 && well;
    return well;
}

// Each line of safety.txt names a mutant that breaks a promise, or two that do so together.
int run_safety() {
    const auto names = lines_of_mutants();
    const auto number_of = [&](const std::string& name) {
        const auto found = std::find(names.begin(), names.end(), name);
        if (found == names.end()) std::printf("there is no such mutant: %s\n", name.c_str());
        return found == names.end() ? -1 : static_cast<int>(found - names.begin());
    };
    struct Line {
        std::string text;
        int first, second;
    };
    std::vector<Line> lines;
    bool well = true;
    for (const auto& text : lines_in(folder + "safety.txt")) {
        const auto comma = text.find(", and ");
        const bool two = comma != std::string::npos;
        lines.push_back({text, number_of(text.substr(0, comma)), two ? number_of(text.substr(comma + 6)) : -1});
        well = well && lines.back().first >= 0 && (lines.back().second >= 0) == two;
    }
    well = well && in_parallel(lines, [&](const Line& line) {
               also_chosen = line.second;
               if (try_mutant(line.first, "*ToldWorlds*") == Fate::noticed) return true;
               std::printf("the worlds do not notice %s\n", line.text.c_str());
               return false;
           });
    std::printf("%zu ways to break a promise\n", lines.size());
    return well && !lines.empty() ? 0 : 1;
}

// Tells of what no test notices and is not listed. False: there is more of it than has gone from the list.
bool judge(const File& file, int first, const Fate* fates, const std::set<std::string>& gone) {
    const auto names = lines_of_mutants();
    long unnoticed = 0;
    for (std::size_t i = 0; i < file.mutants().size(); ++i) {
        const auto fate = fates[first + static_cast<int>(i)];
        if (fate == Fate::noticed || fate == Fate::listed) continue;
        const auto& mutant = file.mutants()[i];
        std::printf("%s  [line %d, %s]\n", names[static_cast<std::size_t>(first) + i].c_str(), mutant.line,
                    fate == Fate::no_test_fails ? "no test fails" : "no test reaches it");
        ++unnoticed;
    }
    const auto spare = std::count_if(gone.begin(), gone.end(),
                                     [&](const std::string& line) { return line.starts_with(file.name() + ": "); });
    if (unnoticed > spare)
        std::printf("%s: %ld mutants that no test notices, and %ld listed ones are gone\n", file.name().c_str(),
                    unnoticed, spare);
    return unnoticed <= spare;
}

int run(std::vector<std::string> words) {
    const bool only_listed = std::erase(words, "--listed") > 0;
    const bool rewrites = std::getenv("PGCM_REWRITE") != nullptr;
    ::unsetenv("PGCM_REWRITE");     // the stories know it, too
    auto* concerns = new Concerns;  // gtest ends it
    const auto sound = end_of(begin([&] {
        testing::UnitTest::GetInstance()->listeners().Append(concerns);
        return RUN_ALL_TESTS();
    }));
    if (sound != 0) return 1;

    auto* fates = shared<Fate>(static_cast<std::size_t>(count));
    const auto lines = lines_of_mutants();
    auto unmatched = lines_in(list_file);
    std::erase_if(unmatched, is_protocol_rule);
    const auto equivalent = equivalent_mutants();
    std::vector<int> mutants;
    std::map<const File*, int> firsts;
    int first = 0;
    for (const auto* file : files()) {
        const bool wanted = words.empty() || std::any_of(words.begin(), words.end(), [&](const std::string& word) {
                                return file->name().find(word) != std::string::npos;
                            });
        if (wanted) firsts[file] = first;
        for (std::size_t i = 0; i < file->mutants().size(); ++i) {
            const auto& line = lines[static_cast<std::size_t>(first)];
            const bool listed = unmatched.erase(line) > 0;
            const bool selected = listed ? rewrites || !words.empty() : !only_listed;
            if (listed && !equivalent.contains(line)) fates[first] = Fate::listed;
            if (wanted && selected && !equivalent.contains(line)) mutants.push_back(first);
            ++first;
        }
    }
    bool well = in_parallel(mutants, [&](int mutant) {
        fates[mutant] = try_quick_tests_first(mutant, concerns->tests_of(mutant));
        return true;
    });

    std::set<std::string> unproven;
    for (const auto& [file, begin] : firsts) {
        well = judge(*file, begin, fates, unmatched) && well;
        for (int mutant = begin; mutant < begin + static_cast<int>(file->mutants().size()); ++mutant)
            if (fates[mutant] != Fate::noticed) unproven.insert(lines[static_cast<std::size_t>(mutant)]);
    }
    std::printf("%zu mutants tried, %zu noticed by no test\n", mutants.size(), unproven.size());
    const bool has_listed_files = !std::ranges::all_of(lines, is_protocol_rule);
    if (!rewrites || !has_listed_files || !words.empty()) return well || !words.empty() ? 0 : 1;
    std::ofstream out(list_file);
    for (const auto& line : unproven) out << line << "\n";
    return 0;
}

}  // namespace

bool* concerned = nullptr;
int chosen = -1, also_chosen = -1;

File::File(std::string name, std::vector<Mutant> mutants)
    : name_(std::move(name)), mutants_(std::move(mutants)), first_(count) {
    count += static_cast<int>(mutants_.size());
    files().push_back(this);
}

}  // namespace pgcm::mutants

int main(int argc, char** argv) {
    GTEST_FLAG_SET(brief, true);
    testing::InitGoogleTest(&argc, argv);
    if (argc == 2 && std::string_view(argv[1]) == "--safety") return pgcm::mutants::run_safety();
    return pgcm::mutants::run({argv + 1, argv + argc});
}
