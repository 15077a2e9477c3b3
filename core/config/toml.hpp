#pragma once
// toml++ with assertions that throw, in every build. Version 3.3 asserts what a bad file can violate ("[[[" is enough),
// and its release builds would go on regardless.
#include <stdexcept>

namespace pgcm::config {

struct TomlAssertion : std::logic_error {
    using std::logic_error::logic_error;
};
[[noreturn]] inline void toml_assertion(const char* expression) {
    throw TomlAssertion(expression);
}

}  // namespace pgcm::config

#undef NDEBUG
#define TOML_ASSERT(expr) (static_cast<bool>(expr) ? void(0) : ::pgcm::config::toml_assertion(#expr))
#include <toml++/toml.h>
