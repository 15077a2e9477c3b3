#include "config/subcommands.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "config/keys.hpp"
#include "config/nearest.hpp"
#include "config/sources.hpp"
#include "config/values.hpp"
#include "model/slot_names.hpp"

namespace pgcm::config {
namespace {

using Json = nlohmann::ordered_json;

// Writes each key as TOML and as JSON, and notes its name.
class Shown : public Keys {
  public:
    explicit Shown(Config config, Comments comments = Comments::none)
        : given_(config.sources.given), comments_(comments) {
        json_ = {{"schema", "pgcm.config/1"}, {"path", config.path}};
        config.server.slot = slot_pattern(config.server.slot);
        list_keys(*this, config);
    }
    const std::string& toml() const { return toml_; }
    Json json() const {
        auto document = json_;
        for (const auto& entry : entries_) document["sources"][entry.path()] = source_of(entry);
        return document;
    }
    const std::vector<Entry>& entries() const { return entries_; }
    const std::vector<SectionKeys>& sections() const { return sections_; }

    void section(std::string_view name) override { begin({name, false, {}}, json_[std::string{name}]); }
    void section(std::string_view name, std::size_t index) override {
        begin({name, true, {}}, json_[plural(name)].emplace_back());
        index_ = index;
    }
    std::size_t count(std::string_view name, std::size_t known) override {
        json_[plural(name)] = Json::array();
        return known;
    }
    void text(std::string_view key, std::string& value) override {
        add(key, toml_readable(value), value.empty() ? Json() : Json(value));
    }
    void rare_text(std::string_view key, std::string& value) override {
        add_some(key, value.empty() ? std::nullopt : std::optional{value});
    }
    void token(std::string_view key, std::string& value) override {
        std::string mask = value.empty() ? "" : "********";
        text(key, mask);
    }
    void flag(std::string_view key, bool& value) override { add(key, value ? "true" : "false", value); }
    void rare_flag(std::string_view key, bool& value) override {
        if (value) return flag(key, value);
        add_some(key, std::nullopt);
        (*section_)[std::string{key}] = false;
    }
    void number(std::string_view key, int& value, int, int) override { add(key, std::to_string(value), value); }
    void duration(std::string_view key, milliseconds& value, milliseconds, milliseconds) override {
        add(key, toml_readable(print_duration(value)), value.count(), "_ms");
    }
    void size(std::string_view key, std::optional<std::uint64_t>& bytes) override {
        add(key, toml_readable(bytes ? print_size(*bytes) : "none"), bytes ? Json(*bytes) : Json(), "_bytes");
    }
    void texts(std::string_view key, std::vector<std::string>& values) override {
        add(key, toml_array(values), values);
    }
    void command(std::string_view key, Command& value) override {
        const auto json = value.shell.empty() ? Json(value.argv) : Json(value.shell);
        add(key, value.shell.empty() ? toml_array(value.argv) : toml_readable(value.shell),
            value.empty() ? Json() : json);
    }
    void old_command(std::string_view key, Command&) override { sections_.back().keys.push_back(key); }
    void name(std::string_view key, NodeName& value) override { add(key, toml_readable(value.str()), value.str()); }
    void local_node(std::string_view key, const std::optional<NodeName>& value) override {
        add_some(key, value ? std::optional{value->str()} : std::nullopt);
    }
    void conninfo(std::string_view key, std::optional<Conninfo>& value) override {
        add_some(key, value ? std::optional{value->masked()} : std::nullopt);
    }

  private:
    static std::string plural(std::string_view name) { return std::string{name} + (name.ends_with('s') ? "es" : "s"); }

    void begin(SectionKeys section, Json& json) {
        toml_ += (toml_.empty() ? "" : "\n") + section.header() + "\n";
        sections_.push_back(std::move(section));
        section_ = &json;
        index_.reset();
    }
    std::string_view source_of(const Entry& entry) const {
        const auto found = given_.find(entry.path());
        return found == given_.end() ? "default" : name_of(found->second);
    }
    void record(std::string_view key, std::string_view toml) {
        sections_.back().keys.push_back(key);
        entries_.push_back({fmt::format("{}.{}", sections_.back().section, key), index_, std::string{toml}});
    }
    void add(std::string_view key, std::string_view toml, Json json, std::string_view unit = "") {
        record(key, toml);
        const auto line = fmt::format("{} = {}", key, toml);
        const auto source = source_of(entries_.back());
        if (comments_ == Comments::above) toml_ += fmt::format("# {}: {}\n", key, source);
        toml_ += comments_ == Comments::beside ? fmt::format("{:<38}  # {}\n", line, source) : line + "\n";
        (*section_)[fmt::format("{}{}", key, unit)] = std::move(json);
    }
    void add_some(std::string_view key, std::optional<std::string> value) {
        if (value) return text(key, *value);
        toml_ += fmt::format("# {} is not set\n", key);
        (*section_)[std::string{key}] = nullptr;
        record(key, "");
    }

    std::map<std::string, Source> given_;
    Comments comments_;
    std::optional<std::size_t> index_;  // of the current [[section]]
    std::vector<Entry> entries_;
    std::string toml_;
    Json json_;
    Json* section_ = nullptr;  // the object in json_ that takes the next key
    std::vector<SectionKeys> sections_;
};

}  // namespace

std::string show(const Config& config) {
    return Shown(config).toml();
}

std::string show_with_sources(const Config& config, Comments comments) {
    return Shown(config, comments).toml();
}

std::vector<Entry> entries_of(const Config& config) {
    return Shown(config).entries();
}

std::string show_json(const Config& config) {
    // The path comes from the command line and need not be UTF-8.
    return Shown(config).json().dump(2, ' ', false, Json::error_handler_t::replace);
}

const std::vector<SectionKeys>& known_sections() {
    static const auto sections = [] {
        Config one_of_each;
        one_of_each.nodes.resize(1);
        one_of_each.witnesses.resize(1);
        one_of_each.poolers.resize(1);
        return Shown(one_of_each).sections();
    }();
    return sections;
}

}  // namespace pgcm::config
