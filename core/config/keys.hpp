#pragma once
// The keys of pgcm.toml. list_keys() names each key once: the same list reads the file (Reader), shows the
// configuration, and tells which keys there are (show.hpp).

#include "config/config.hpp"

namespace pgcm::config {

// What is done with the keys. Reading leaves a value as it is when the file does not have the key.
class Keys {
  public:
    virtual ~Keys() = default;

    // Begins [name], or one of several [[name]]. Keys belong to the section that began last.
    virtual void section(std::string_view name) = 0;
    virtual void section(std::string_view name, std::size_t index) = 0;
    // How many [[name]] there are; `known` of them are in the configuration.
    virtual std::size_t count(std::string_view name, std::size_t known) = 0;

    virtual void text(std::string_view key, std::string& value) = 0;
    // Shown only if it is set, so that agents of an earlier release can read the membership.
    virtual void rare_text(std::string_view key, std::string& value) { text(key, value); }
    virtual void path(std::string_view key, std::string& value) { text(key, value); }  // absolute, or ""
    virtual void token(std::string_view key, std::string& value) = 0;                  // a secret
    virtual void flag(std::string_view key, bool& value) = 0;
    virtual void rare_flag(std::string_view key, bool& value) { flag(key, value); }  // as rare_text()
    virtual void number(std::string_view key, int& value, int least, int most) = 0;
    virtual void duration(std::string_view key, milliseconds& value, milliseconds least, milliseconds most) = 0;
    virtual void size(std::string_view key, std::optional<std::uint64_t>& bytes) = 0;  // "none" for no value
    virtual void texts(std::string_view key, std::vector<std::string>& values) = 0;
    virtual void text_or_texts(std::string_view key, std::vector<std::string>& values) { texts(key, values); }
    virtual void command(std::string_view key, Command& value) = 0;
    virtual void old_command(std::string_view key, Command& value) = 0;  // another key shows it
    virtual void name(std::string_view key, NodeName& value) = 0;
    virtual void local_node(std::string_view key, const std::optional<NodeName>& value) = 0;  // read after the nodes
    virtual void conninfo(std::string_view key, std::optional<Conninfo>& value) = 0;

    void conninfo(std::string_view key, Conninfo& value) {
        std::optional some = value;
        conninfo(key, some);
        value = *some;
    }
    template <class E>
    void one_of(std::string_view key, E& value) {
        std::string text{name_of(value)};
        this->text(key, text);
        if (const auto known = from_name<E>(text))
            value = *known;
        else
            refuse_choice(key, text, names<E>());
    }
    template <class E>
    void several_of(std::string_view key, std::vector<E>& values) {
        std::vector<std::string> list;
        list.reserve(values.size());
        for (const auto value : values) list.emplace_back(name_of(value));
        texts(key, list);
        values.clear();
        for (const auto& text : list) {
            if (const auto known = from_name<E>(text))
                values.push_back(*known);
            else
                refuse_choice(key, text, names<E>());
        }
    }

  private:
    // Only what was read can be wrong.
    virtual void refuse_choice(std::string_view, std::string_view, const std::vector<std::string_view>&) {}

    template <class E>
    static std::vector<std::string_view> names() {
        std::vector<std::string_view> out;
        out.reserve(enum_names<E>.size());
        for (const auto& [value, name] : enum_names<E>) out.push_back(name);
        return out;
    }
};

void list_keys(Keys& keys, Config& config);

}  // namespace pgcm::config
