#include "bootstrap/invitation.hpp"

#include <nlohmann/json.hpp>
#include "model/json_reader.hpp"

namespace pgcm::bootstrap {
namespace {

constexpr std::string_view schema = "pgcm.invitation/3";

}  // namespace

std::string password_of(const std::string& code) {
    return node::derived_secret("login", code);
}

std::string seal(const Invitation& invitation, const std::string& code) {
    const auto text = nlohmann::json{{"schema", schema},
                                     {"toml", invitation.toml},
                                     {"passwords", invitation.passwords},
                                     {"version", invitation.version},
                                     {"system", invitation.system},
                                     {"admin_key", invitation.admin_key},
                                     {"is_upgraded", invitation.is_upgraded},
                                     {"instance", invitation.instance}}
                          .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return node::encrypt("seal", code, text);
}

Result<Invitation> unseal(const std::string& sealed, const std::string& code) try {
    const auto text = node::decrypt("seal", code, sealed);
    if (!text) return fail(ErrorCode::refused, "could not decrypt the invitation with this code", new_invitation_hint);
    const auto document = read_json(*text);
    if (document.at("schema") != schema)
        return fail(ErrorCode::refused, "the invitation is from another version of pgcm",
                    "install the same version on all hosts");
    return Invitation{
        document.at("toml"),           document.at("passwords"),        document.at("version"),
        document.at("system"),         document.value("admin_key", ""), document.value("is_upgraded", false),
        document.value("instance", "")};
} catch (const nlohmann::json::exception& error) {
    return fail(std::string{"could not parse the invitation: "} + error.what());
}

}  // namespace pgcm::bootstrap
