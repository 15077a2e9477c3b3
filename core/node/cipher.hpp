#pragma once
// Random secrets, and authenticated encryption with them. Each purpose gets a key of its own.
#include <optional>
#include <string>
#include <string_view>

namespace pgcm::node {

std::string random_secret();  // 32 hexadecimal digits
std::string derived_secret(std::string_view purpose, const std::string& secret);
std::optional<std::string> from_hex(std::string_view text);

// Returns hexadecimal digits, which differ with each call.
std::string encrypt(std::string_view purpose, const std::string& secret, std::string_view text);
// Returns nothing for another purpose or secret, or if the text was modified.
std::optional<std::string> decrypt(std::string_view purpose, const std::string& secret, std::string_view encrypted);

}  // namespace pgcm::node
