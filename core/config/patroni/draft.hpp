#pragma once
// The pgcm.toml that an import writes, and what it has to tell about it.
#include <string>
#include <string_view>
#include <vector>

namespace pgcm::config::patroni {

class Draft {
  public:
    // Begins "[lease]" or "[[node]]"; it is left out if no key follows.
    void section(std::string header) { header_ = std::move(header); }
    // `value` is TOML. `origin`, the keys of Patroni that it comes from, becomes a comment.
    void set(std::string_view key, std::string_view value, std::string_view origin = {});
    void set_text(std::string_view key, std::string_view text, std::string_view origin = {});
    // `text` must not quote a value of the input.
    void warn(std::string text);

    // With the warnings as comments at the end.
    std::string toml() const;
    const std::vector<std::string>& warnings() const { return warnings_; }

  private:
    std::string header_, keys_;
    std::vector<std::string> warnings_;
};

}  // namespace pgcm::config::patroni
