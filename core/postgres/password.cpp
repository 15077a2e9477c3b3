#include "postgres/password.hpp"

#include <fmt/format.h>
#include <libpq-fe.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <span>

#include "os/effective_user.hpp"

namespace pgcm::postgres {
namespace {

Result<std::string> hash_password(const std::string& password, const std::string& role, const char* algorithm) {
    // libpq needs a connection object, but no server when the algorithm is given. An invalid conninfo contacts none.
    const std::unique_ptr<PGconn, decltype(&PQfinish)> unconnected{PQconnectStart("invalid"), &PQfinish};
    const std::unique_ptr<char, decltype(&PQfreemem)> hash{
        PQencryptPasswordConn(unconnected.get(), password.c_str(), role.c_str(), algorithm), &PQfreemem};
    if (!hash) return fail(std::string{"could not hash a password: "} + PQerrorMessage(unconnected.get()));
    return std::string{hash.get()};
}

using ScramKey = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

bool derive_key(const ScramKey& salted_password, std::string_view purpose, ScramKey& key) {
    return HMAC(EVP_sha256(), salted_password.data(), SHA256_DIGEST_LENGTH,
                reinterpret_cast<const unsigned char*>(purpose.data()), purpose.size(), key.data(), nullptr) != nullptr;
}

std::string to_base64(std::span<const unsigned char> bytes) {
    std::basic_string<unsigned char> text(2 * bytes.size() + 4, 0);
    const auto length = EVP_EncodeBlock(text.data(), bytes.data(), static_cast<int>(bytes.size()));
    return {text.begin(), text.begin() + length};
}

// RFC 5802, section 3. Empty: OpenSSL has refused.
std::string verifier_with(const std::string& password, std::span<const unsigned char> salt, int iterations) {
    ScramKey salted{}, client_key{}, stored_key{}, server_key{};
    const bool computed = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), salt.data(),
                                            static_cast<int>(salt.size()), iterations, EVP_sha256(),
                                            SHA256_DIGEST_LENGTH, salted.data()) == 1 &&
                          derive_key(salted, "Client Key", client_key) &&
                          derive_key(salted, "Server Key", server_key) &&
                          SHA256(client_key.data(), client_key.size(), stored_key.data()) != nullptr;
    if (!computed) return {};
    return fmt::format("SCRAM-SHA-256${}:{}${}:{}", iterations, to_base64(salt), to_base64(stored_key),
                       to_base64(server_key));
}

// Empty for any other text.
std::vector<unsigned char> from_base64(const std::string& text) {
    std::vector<unsigned char> bytes(text.size() + 1);
    const auto length = EVP_DecodeBlock(bytes.data(), reinterpret_cast<const unsigned char*>(text.data()),
                                        static_cast<int>(text.size()));
    bytes.resize(static_cast<std::size_t>(std::max<std::ptrdiff_t>(length - std::ranges::count(text, '='), 0)));
    return bytes;
}

}  // namespace

Result<std::string> scram_verifier(const std::string& password) {
    return hash_password(password, "", "scram-sha-256");
}

// Before version 16, libpq has no way to choose the iteration count.
Result<std::string> scram_verifier_for_random(const std::string& password) {
    constexpr int iterations = 16, salt_length = 16;
    std::array<unsigned char, salt_length> salt{};
    auto verifier = RAND_bytes(salt.data(), salt_length) == 1 ? verifier_with(password, salt, iterations) : "";
    if (verifier.empty()) return scram_verifier(password);  // a FIPS provider refuses so few iterations
    return verifier;
}

bool is_form_of_password(const std::string& stored, const std::string& password, const std::string& role) {
    if (stored == password || md5_password_hash(password, role) == stored) return true;

    const auto parts = split(stored, '$');
    const auto parameters = split(parts.size() == 3 ? parts[1] : "", ':');
    if (parameters.size() != 2) return false;
    int iterations = 0;
    std::from_chars(parameters[0].data(), parameters[0].data() + parameters[0].size(), iterations);
    return verifier_with(password, from_base64(parameters[1]), iterations) == stored;
}

Result<std::string> md5_password_hash(const std::string& password, const std::string& role) {
    return hash_password(password, role, "md5");
}

std::string passfile_for(const Conninfo& conninfo) {
    if (const auto named = conninfo.get("passfile")) return *named;
    if (const auto named = environment("PGPASSFILE")) return *named;
    const auto home = environment("HOME");
    return (home ? *home : effective_home()) + "/.pgpass";
}

std::string fallback_passfile(const std::string& passfile) {
    return passfile + ".pgcm-fallback";
}

}  // namespace pgcm::postgres
