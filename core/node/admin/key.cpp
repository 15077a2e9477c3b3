#include "node/admin/key.hpp"

#include "node/cipher.hpp"
#include "os/files.hpp"

namespace pgcm::node {

std::string admin_key_path(const std::string& state_dir) {
    return state_dir + "/admin.key";
}

Result<std::string> read_admin_key(const std::string& state_dir) {
    constexpr std::size_t digits = 32;
    const auto path = admin_key_path(state_dir);
    const AsOwner owner{state_dir};
    const auto text = pgcm::read_file(path);
    if (!text) return fail(ErrorCode::refused, text.error().what, "run the command with sudo");
    if (!*text) return fail(ErrorCode::refused, "the admin key " + path + " does not exist", admin_key_hint);

    auto key = (*text)->substr(0, (*text)->find('\n'));
    if (key.size() != digits || !from_hex(key))
        return fail(ErrorCode::refused, "the admin key " + path + " is invalid", admin_key_hint);
    return key;
}

Result<std::string> read_or_create_admin_key(const std::string& state_dir) {
    if (auto existing = read_admin_key(state_dir)) return existing;
    auto key = random_secret();
    return store_admin_key(state_dir, key).transform([&] { return key; });
}

Result<void> store_admin_key(const std::string& state_dir, const std::string& key) {
    if (key.empty()) return {};
    return write_file(admin_key_path(state_dir), key + "\n");
}

}  // namespace pgcm::node
