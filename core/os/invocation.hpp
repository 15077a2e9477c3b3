#pragma once
// A program to run, complete: what it is called with, as whom, and for how long.
#include <functional>

#include "model/settings.hpp"

namespace pgcm {

struct Invocation {
    std::vector<std::string> argv;  // argv[0] is a path, or a name that is looked for in PATH
    std::string program;            // the file to execute, where argv[0] is only what it is called
    // Runs instead of a program, where it can be ended like one. Its output is what it returns.
    std::function<std::string()> function;
    // Added to the inherited environment; an empty value removes the variable. Never logged: passwords travel here.
    std::vector<std::pair<std::string, std::string>> environment;
    std::string input;               // its whole standard input; empty: /dev/null
    std::string run_as;              // a user's name; empty: as whoever runs pgcm
    milliseconds timeout{60'000};    // from start to end
    milliseconds silence{0};         // longest time without output or other progress (silent_progress.hpp); 0: no limit
    milliseconds grace{2'000};       // between SIGTERM and SIGKILL
    bool detached_children = false;  // what it starts outlives it: a session of its own, nobody else is killed
    bool plain_rights = false;       // without an administrator's of Windows, with which no postgres runs
    bool c_locale = false;           // messages in English, for output that is read by pgcm
    std::string log_file;            // output and errors are appended to it, instead of being captured
    std::string users_log;           // the same in its place, where the user it runs as can write it, and is not root
    std::vector<int> inherited;      // descriptors (3 and above) that it gets under the same numbers; all others close
    std::function<void(std::string_view line)> on_line;  // each line of output or errors as it comes, for progress
    // Their growth counts as progress, whoever writes there: Barman has another host copy the files.
    std::vector<std::string> output_directories;
};

// The timeout of work that grows with the database. Only its `silence` ends it.
inline constexpr milliseconds no_deadline = std::chrono::hours{24 * 30};

// Name without braces, and its value: {"data_dir", "/var/lib/postgresql/15/main"}.
using Placeholders = std::vector<std::pair<std::string, std::string>>;

// A command of the configuration with "{name}" filled in. Words of an argv get the values as they are; a text for the
// shell gets them quoted for the place where they stand (bare, in '', in "" or in $(...)). "{{name}}" is quoted for one
// more shell that sees it outside of quotes: sh -c "ls {{data_dir}}". Unknown names stay as they are.
Invocation from(const Command& command, const Placeholders& values);

// The words that make the system's shell run this text; it has one shell, and quotes in its own way.
std::vector<std::string> shell_command(std::string_view text, const Placeholders& values);
// The same for a text without placeholders that runs in `directory`.
std::vector<std::string> shell_command_in(const std::string& directory, const std::string& text);
// The text with the values quoted for /bin/sh.
std::string filled_shell(std::string_view text, const Placeholders& values);

// Its command line for logs: quoted so that a shell would read it back, without environment, passwords masked.
std::string describe(const Invocation& invocation);

// The word as /bin/sh takes it back, in single quotes where it needs any.
std::string shell_quoted(std::string_view word);

// "password=..." and "//user:...@" in any text, with the secret replaced by "********".
std::string without_secrets(std::string_view text);
// Whether the value of a key or a parameter with this name may hold a secret in any form.
bool names_secret(std::string_view name);

}  // namespace pgcm
