#pragma once
// The pgcm.toml that an import writes, and what it has to tell about it.
#include <string>
#include <string_view>
#include <vector>

namespace pgcm::config::patroni {

enum class Weight {
    loses_data,    // or replication slots
    needs_action,  // something stops working
    cosmetic,
};

class Draft {
  public:
    // Begins "[lease]" or "[[node]]"; it is left out if no key follows.
    void section(std::string header) { header_ = std::move(header); }
    // `value` is TOML. `origin`, the keys of Patroni that it comes from, becomes a comment.
    void set(std::string_view key, std::string_view value, std::string_view origin = {});
    void set_text(std::string_view key, std::string_view text, std::string_view origin = {});
    // `text` must not quote a value of the input.
    void warn(std::string text, Weight weight = Weight::needs_action);

    // With the warnings as comments at the end.
    std::string toml() const;
    // The gravest first. The cosmetic ones are only counted.
    std::vector<std::string> warnings() const;

  private:
    std::string header_, keys_;
    std::vector<std::string> losses_, actions_, cosmetic_;
};

}  // namespace pgcm::config::patroni
