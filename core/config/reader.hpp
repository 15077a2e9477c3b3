#pragma once
// Reads the keys from the text of pgcm.toml. The first error is kept, and what comes after it is passed over: callers
// look once, at the end.
#include <memory>

#include "config/keys.hpp"

namespace pgcm::config {

class Reader : public Keys {
  public:
    // Parses the text, and refuses unknown sections and keys. `path` is for messages. With `others_may_read` every
    // secret in the text is refused.
    Reader(std::string_view toml, std::string path, bool others_may_read);
    ~Reader() override;

    // The nodes, witnesses and cluster-wide keys of that text take the place of the file's own.
    void take_members(std::string_view toml, std::string path);
    bool took_members() const { return took_members_; }

    const std::optional<Error>& error() const;
    // The error "path:line:column: section.key: what", usage; at the key's value, or at the section where the key is
    // absent. `index`: which [[section]].
    void fail(std::string_view label, std::string_view what, std::string hint = {}, std::size_t index = 0);
    bool given(std::string_view label, std::size_t index = 0) const;

    void section(std::string_view name) override { section(name, 0); }
    void section(std::string_view name, std::size_t index) override;
    std::size_t count(std::string_view name, std::size_t known) override;
    void text(std::string_view key, std::string& out) override;
    void path(std::string_view key, std::string& out) override;
    void token(std::string_view key, std::string& out) override;
    void flag(std::string_view key, bool& out) override;
    void number(std::string_view key, int& out, int least, int most) override;
    void duration(std::string_view key, milliseconds& out, milliseconds least, milliseconds most) override;
    void size(std::string_view key, std::optional<std::uint64_t>& out) override;
    void texts(std::string_view key, std::vector<std::string>& out) override;
    void text_or_texts(std::string_view key, std::vector<std::string>& out) override;
    void command(std::string_view key, Command& out) override;
    void old_command(std::string_view key, Command& out) override { command(key, out); }
    void name(std::string_view key, NodeName& out) override;
    void local_node(std::string_view, const std::optional<NodeName>&) override {}
    void conninfo(std::string_view key, std::optional<Conninfo>& out) override;

  private:
    // The value of a key in the section that began last; null when it is absent, and after an error. Any other type
    // than T is an error, "expected ..., found ...".
    template <class T>
    const T* find(std::string_view key, std::string_view expected);
    std::string label(std::string_view key) const;  // "section.key"
    void refuse(std::string_view key, std::string_view what, std::string hint = {});
    void refuse_choice(std::string_view key, std::string_view found,
                       const std::vector<std::string_view>& choices) override;
    void refuse_secret(std::string_view key, std::string_view noun);
    bool is_plain(std::string_view key, std::string_view text);

    struct File;  // toml++ is slow to compile and stays in reader.cpp
    std::unique_ptr<File> file_;
    bool others_may_read_;
    bool took_members_ = false;
    std::string section_;
    std::size_t index_ = 0;
};

}  // namespace pgcm::config
