#include "bootstrap/mounted_directory.hpp"

#include <fmt/format.h>

#include "os/removal.hpp"
#include "os/sync.hpp"
#include "server/data_directory/own_files.hpp"
#include "server/programs.hpp"

namespace pgcm::bootstrap {

Result<std::string> prepare_mount_point(const HostServer& server) {
    const auto directory = resolved_path(server.data_dir);
    {
        const AsOwner owner{directory};
        server::remove_empty_lost_and_found(directory);
    }
    if (const auto left = directory + "/lost+found"; exists(left).value_or(false)) {
        if (server.exists) return left + " is not empty; move it away, or no node can clone this one";
        return fail(ErrorCode::refused, "cannot remove " + left + ": it is not empty, or the directory is not writable",
                    "move it away, or run this command as root");
    }

    // A file system with files may have been named by mistake.
    const auto names = names_in(directory);
    if (!names) return fail(names.error());
    if (!names->empty()) return "";

    if (const auto account = server.account())
        if (auto given = give_away(directory, *account); !given) return fail(given.error());
    if (const auto set = set_mode(directory, 0700); !set)
        return fail(ErrorCode::refused, set.error().what,
                    "give it to the user " + server.owner + ", or run this command as root");
    return "";
}

std::string backup_name(const std::string& path) {
    auto name = path + ".before-pgcm";
    for (int number = 2; exists(name).value_or(false); ++number) name = fmt::format("{}.before-pgcm-{}", path, number);
    return name;
}

std::string data_backup_name(const HostServer& server) {
    return backup_name(is_link(server.data_dir) && !is_mount_point(server.data_dir) ? real_place(server.data_dir)
                                                                                    : server.data_dir);
}

Result<void> move_data_directory(const HostServer& server, const std::string& backup) {
    if (!is_mount_point(server.data_dir)) {
        if (!is_link(server.data_dir)) return rename_durably(server.data_dir, backup);
        const auto target = real_place(server.data_dir);
        return rename_durably(target, backup).and_then([&] { return create_directory_for(server, target); });
    }

    auto copy = program({"cp", "-RPpx", "--", server.data_dir + "/.", backup}, server.owner);
    copy.timeout = no_deadline;
    auto done = create_directory_for(server, backup);
    if (!done) return done;
    done = run_program(copy);
    if (done) done = sync_tree(backup);
    if (done) return remove_data_directory(server);

    (void)remove_tree(backup);
    return done;
}

Result<void> remove_data_directory(const HostServer& server) {
    if (!is_mount_point(server.data_dir) && !is_link(server.data_dir)) return remove_tree(server.data_dir);
    return empty_directory(real_place(server.data_dir), {server.data_dir + "/lost+found"}).transform([](const Paths&) {
    });
}

}  // namespace pgcm::bootstrap
