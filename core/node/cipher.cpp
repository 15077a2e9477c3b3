#include "node/cipher.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <boost/algorithm/hex.hpp>
#include <memory>
#include <new>
#include <vector>

namespace pgcm::node {
namespace {

using Bytes = std::vector<unsigned char>;
using Digest = std::array<unsigned char, 32>;

constexpr int nonce_size = 12, tag_size = 16;

std::string hex(const unsigned char* bytes, std::size_t size) {
    std::string text;
    boost::algorithm::hex_lower(bytes, bytes + size, std::back_inserter(text));
    return text;
}

// The secret has 128 random bits, so that no slow function has to protect it.
Digest digest(std::string_view purpose, const std::string& secret) {
    Digest out{};
    const auto text = std::string{purpose} + ":" + secret;
    if (EVP_Digest(text.data(), text.size(), out.data(), nullptr, EVP_sha256(), nullptr) != 1) throw std::bad_alloc{};
    return out;
}

struct Frees {
    void operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }
};

// AES-256 in GCM, which also proves that nobody has changed the text.
bool cipher(bool encrypts, const Digest& key, const unsigned char* nonce, const Bytes& in, Bytes& out,
            unsigned char* tag) {
    const std::unique_ptr<EVP_CIPHER_CTX, Frees> context{EVP_CIPHER_CTX_new()};
    int size = 0;
    out.resize(in.size());
    if (!context ||
        EVP_CipherInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, key.data(), nonce, encrypts ? 1 : 0) != 1 ||
        EVP_CipherUpdate(context.get(), out.data(), &size, in.data(), static_cast<int>(in.size())) != 1)
        return false;
    if (!encrypts && EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_SET_TAG, tag_size, tag) != 1) return false;
    std::array<unsigned char, tag_size> rest{};
    if (EVP_CipherFinal_ex(context.get(), rest.data(), &size) != 1) return false;
    return !encrypts || EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, tag_size, tag) == 1;
}

}  // namespace

std::optional<std::string> from_hex(std::string_view text) try {
    return boost::algorithm::unhex(std::string{text});
} catch (const boost::algorithm::hex_decode_error&) {
    return std::nullopt;
}

std::string random_secret() {
    std::array<unsigned char, 16> bytes{};
    if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1) throw std::bad_alloc{};
    return hex(bytes.data(), bytes.size());
}

std::string derived_secret(std::string_view purpose, const std::string& secret) {
    const auto bytes = digest(purpose, secret);
    return hex(bytes.data(), bytes.size());
}

std::string encrypt(std::string_view purpose, const std::string& secret, std::string_view text) {
    Bytes sealed, nonce(nonce_size), tag(tag_size);
    if (RAND_bytes(nonce.data(), nonce_size) != 1 ||
        !cipher(true, digest(purpose, secret), nonce.data(), Bytes{text.begin(), text.end()}, sealed, tag.data()))
        throw std::bad_alloc{};
    return hex(nonce.data(), nonce.size()) + hex(tag.data(), tag.size()) + hex(sealed.data(), sealed.size());
}

std::optional<std::string> decrypt(std::string_view purpose, const std::string& secret, std::string_view encrypted) {
    const auto decoded = from_hex(encrypted).value_or("");
    const Bytes bytes{decoded.begin(), decoded.end()};
    constexpr auto head = nonce_size + tag_size;
    if (bytes.size() < head) return std::nullopt;
    Bytes text, tag{bytes.begin() + nonce_size, bytes.begin() + head};
    if (!cipher(false, digest(purpose, secret), bytes.data(), Bytes{bytes.begin() + head, bytes.end()}, text,
                tag.data()))
        return std::nullopt;
    return std::string{text.begin(), text.end()};
}

}  // namespace pgcm::node
