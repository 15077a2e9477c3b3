#pragma once
// The keys of one of Patroni's files, by their dotted paths. It records which of them were read.
#include <map>
#include <vector>

#include "config/patroni/yaml.hpp"

namespace pgcm::config::patroni {

class Document {
  public:
    struct Entry {
        Tree value;  // null, a string, a list or an empty mapping
        bool converted = false;
    };

    // `name` is for messages.
    Document(std::string name, const Tree& mapping);

    const std::string& name() const { return name_; }
    const std::map<std::string, Entry>& entries() const { return entries_; }
    // The first value of a wrong type.
    const std::optional<Error>& error() const { return error_; }

    // Whether the key has a value, or keys below it.
    bool has(const std::string& key) const;
    // The text of a key, which is not recorded as converted.
    std::string peek(const std::string& key) const;

    // These record the key as converted. Empty: it is missing, null or of a wrong type.
    std::optional<std::string> text(const std::string& key);
    std::optional<bool> flag(const std::string& key);
    std::optional<std::int64_t> number(const std::string& key);
    // A list, or a text with commas.
    std::vector<std::string> list(const std::string& key);

    // Sets error(). `what` follows the key, and must not quote its value.
    void reject(const std::string& key, std::string_view what, std::string hint = "correct it in that file");

  private:
    void add(const std::string& prefix, const Tree& mapping);

    std::string name_;
    std::map<std::string, Entry> entries_;
    std::optional<Error> error_;
};

// As YAML 1.1 and Patroni spell it.
std::optional<bool> parse_flag(std::string_view text);

}  // namespace pgcm::config::patroni
