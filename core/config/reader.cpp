#include "config/reader.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "config/cluster_keys.hpp"
#include "config/conninfo_syntax.hpp"
#include "config/key_hints.hpp"
#include "config/nearest.hpp"
#include "config/toml.hpp"
#include "config/toml_syntax.hpp"
#include "config/values.hpp"
#include "os/files.hpp"

namespace pgcm::config {
namespace {

// Validation compares every pair of nodes.
constexpr std::size_t max_repeated_sections = 256;

bool breaks_the_parser(std::string_view toml) {
    try {
        static_cast<void>(toml::parse(toml));
    } catch (const toml::parse_error&) {
        return false;
    } catch (const TomlAssertion&) {
        return true;
    }
    return false;
}

// The line on which the parser's assertion fails: it reads from the top, so that every longer part fails, too.
std::uint32_t breaking_line(std::string_view toml) {
    std::vector<std::size_t> ends;
    for (auto at = toml.find('\n'); at != std::string_view::npos; at = toml.find('\n', at + 1)) ends.push_back(at + 1);
    const auto first = std::partition_point(ends.begin(), ends.end(),
                                            [&](std::size_t end) { return !breaks_the_parser(toml.substr(0, end)); });
    return static_cast<std::uint32_t>(first - ends.begin()) + 1;
}

// A key as it is shown in messages: bare where TOML would take it bare.
std::string shown(std::string_view key) {
    constexpr std::string_view bare = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    const bool is_bare = !key.empty() && key.find_first_not_of(bare) == std::string_view::npos;
    return is_bare ? std::string{key} : toml_string(key);
}

// With its article: "a string".
std::string_view type_of(const toml::node& node) {
    constexpr std::array<std::string_view, 10> names = {
        "nothing",   "a table",        "an array",       "a string",      "an integer", "a floating-point number",
        "a boolean", "a date or time", "a date or time", "a date or time"};
    return names.at(static_cast<std::size_t>(node.type()));
}

// For a key that is in the wrong place. Empty: no command sets it.
std::string command_for(std::string_view key) {
    const auto instruction = how_to_set(key).value_or("");
    if (instruction.starts_with("pgcm ")) return "delete it here, and run: " + instruction;
    return instruction.starts_with("edit ") ? "" : instruction;
}

// The entries of a table in the file's order.
std::vector<std::pair<const toml::key*, const toml::node*>> in_order(const toml::table& table) {
    std::vector<std::pair<const toml::key*, const toml::node*>> entries;
    for (const auto& [key, value] : table) entries.emplace_back(&key, &value);
    std::stable_sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) {
        const auto &one = a.first->source().begin, &other = b.first->source().begin;
        return std::tie(one.line, one.column) < std::tie(other.line, other.column);
    });
    return entries;
}

}  // namespace

struct Reader::File {
    std::string path;
    toml::table root{};
    std::optional<Error> error{};

    toml::table parse(std::string_view toml, const std::string& from);
    void check_section(const toml::key& key, const toml::node& value);
    void check_keys(const SectionKeys& known, const toml::table& table);
    void take_cluster_keys(toml::node& keys);
    // What the parser makes up (an implicit table) has no place of its own, and counts as the file's beginning.
    void fail(const toml::source_region& place, std::string_view label, std::string_view what, std::string hint = {}) {
        if (error) return;
        const auto at = place.begin ? place.begin : toml::source_position{1, 1};
        error = Error{ErrorCode::usage,
                      fmt::format("{}:{}:{}: {}{}{}", place.path ? *place.path : path, at.line, at.column, label,
                                  label.empty() ? "" : ": ", what),
                      std::move(hint)};
    }

    struct Found {
        const toml::node* section = nullptr;
        const toml::node* value = nullptr;
    };
    // "section.key", in the [[section]] with that number.
    Found find(std::string_view label, std::size_t index) const {
        const auto dot = std::min(label.find('.'), label.size());
        const auto* section = root.get(label.substr(0, dot));
        if (section != nullptr && section->is_array()) section = section->as_array()->get(index);
        const auto* table = section != nullptr ? section->as_table() : nullptr;
        const bool has_key = table != nullptr && dot < label.size();
        return {section, has_key ? table->get(label.substr(dot + 1)) : nullptr};
    }
    const toml::node* value(std::string_view label, std::size_t index) const {
        return error ? nullptr : find(label, index).value;
    }
};

toml::table Reader::File::parse(std::string_view toml, const std::string& from) {
    if (const auto line = line_of_excess_dots(toml)) {
        fail({{*line, 1}, {}, {}}, "", fmt::format("the keys have more than the limit of {} dots", max_key_dots));
        return {};
    }
    try {
        return toml::parse(toml, from);
    } catch (const toml::parse_error& found) {
        fail(found.source(), "", found.description(), syntax_hint(toml, found.source().begin.line));
    } catch (const TomlAssertion&) {
        fail({{breaking_line(toml), 1}, {}, {}}, "", "this line is not TOML");
    }
    return {};
}

void Reader::File::check_section(const toml::key& key, const toml::node& value) {
    if (error) return;
    const auto name = key.str();
    if (name == "refused_until_edited")
        return fail(key.source(), name, "the installed example must be edited before use",
                    "run `sudo pgcm init` to create a cluster, or `sudo pgcm config init` to print a configuration for "
                    "a running one");
    const auto* known = known_section(name);
    if (known == nullptr)
        return fail(key.source(), shown(name),
                    fmt::format("there is no such {}; the nearest is {}", value.is_table() ? "section" : "key",
                                nearest_section(name)),
                    command_for(name));
    if (!known->repeated) {
        if (value.is_table()) return check_keys(*known, *value.as_table());
        return fail(key.source(), name, fmt::format("expected a section, found {}", type_of(value)),
                    fmt::format("write [{}]", name));
    }
    const auto not_sections = [&](const toml::source_region& place, const toml::node& found) {
        fail(place, name, fmt::format("expected sections, found {}", type_of(found)),
             fmt::format("write [[{}]], with two brackets, once for each", name));
    };
    if (!value.is_array()) return not_sections(key.source(), value);
    if (value.as_array()->size() > max_repeated_sections)
        return fail(key.source(), name, fmt::format("more than the limit of {} sections", max_repeated_sections));
    for (const auto& element : *value.as_array()) {
        if (!element.is_table()) return not_sections(element.source(), element);
        check_keys(*known, *element.as_table());
    }
}

void Reader::File::check_keys(const SectionKeys& known, const toml::table& table) {
    for (const auto& [key, value] : in_order(table)) {
        if (known.has(key->str())) continue;

        auto hint = fmt::format("{} takes {}", known.header(), fmt::join(known.keys, ", "));
        if (const auto command = command_for(key->str()); !command.empty()) hint += "; " + command;
        return fail(key->source(), fmt::format("{}.{}", known.section, shown(key->str())),
                    fmt::format("there is no such key; the nearest is {}", nearest_key(known, key->str())), hint);
    }
}

void Reader::File::take_cluster_keys(toml::node& keys) {
    constexpr std::string_view refusal = "is not a cluster-wide key";
    if (error) return;
    if (!keys.is_table()) return fail(keys.source(), cluster_wide_section, "is not a section");

    for (auto&& [section, values] : *keys.as_table()) {
        if (!values.is_table()) return fail(section.source(), shown(section.str()), refusal);
        for (auto&& [key, value] : *values.as_table()) {
            const auto label = shown(section.str()) + "." + shown(key.str());
            if (!is_cluster_wide(label)) return fail(key.source(), label, refusal);
            root.insert(section, toml::table{});
            auto& table = *root.get_as<toml::table>(section.str());
            if (section == "sync" && value.value<std::string_view>() == derived_value)
                table.erase(key);
            else
                table.insert_or_assign(key, std::move(value));
        }
    }
}

Reader::Reader(std::string_view toml, std::string path, bool others_may_read)
    : file_(std::make_unique<File>(File{std::move(path)})), others_may_read_(others_may_read) {
    file_->root = file_->parse(toml, file_->path);
    for (const auto& [key, value] : in_order(file_->root)) file_->check_section(*key, *value);
}

Reader::~Reader() = default;

void Reader::take_members(std::string_view toml, std::string path) {
    took_members_ = true;
    auto members = file_->parse(toml, path);
    // etcd is a voter, and no host's file may add one.
    if (auto* lease = file_->root.get_as<toml::table>("lease")) lease->erase("etcd");
    if (auto* keys = members.get(cluster_wide_section)) file_->take_cluster_keys(*keys);
    members.erase(cluster_wide_section);

    for (const auto& [key, value] : in_order(members)) {
        if (*key != "node" && *key != "witness")
            file_->fail(key->source(), shown(key->str()), "is not a section of the membership");
        file_->check_section(*key, *value);
    }
    for (const std::string_view section : {"node", "witness"}) {
        file_->root.erase(section);
        if (auto* found = members.get(section)) file_->root.insert(section, std::move(*found));
    }
}

const std::optional<Error>& Reader::error() const {
    return file_->error;
}

void Reader::fail(std::string_view label, std::string_view what, std::string hint, std::size_t index) {
    const auto [section, value] = file_->find(label, index);
    const auto* nearest = value != nullptr ? value : section;
    file_->fail(nearest != nullptr ? nearest->source() : toml::source_region{}, label, what, std::move(hint));
}

bool Reader::given(std::string_view label, std::size_t index) const {
    return file_->find(label, index).value != nullptr;
}

void Reader::section(std::string_view name, std::size_t index) {
    section_ = name;
    index_ = index;
}

std::size_t Reader::count(std::string_view name, std::size_t) {
    const auto* value = file_->root.get(name);
    return !file_->error && value != nullptr && value->is_array() ? value->as_array()->size() : 0;
}

template <class T>
const T* Reader::find(std::string_view key, std::string_view expected) {
    const auto* value = file_->value(label(key), index_);
    if (value == nullptr) return nullptr;
    if (const auto* typed = value->as<T>()) return &typed->get();
    refuse(key, fmt::format("expected {}, found {}", expected, type_of(*value)));
    return nullptr;
}

std::string Reader::label(std::string_view key) const {
    return fmt::format("{}.{}", section_, key);
}

void Reader::refuse(std::string_view key, std::string_view what, std::string hint) {
    fail(label(key), what, std::move(hint), index_);
}

void Reader::refuse_choice(std::string_view key, std::string_view found, const std::vector<std::string_view>& choices) {
    refuse(key, fmt::format("{} is not one of {}", toml_string(found), fmt::join(choices, ", ")));
}

void Reader::refuse_secret(std::string_view key, std::string_view noun) {
    if (others_may_read_)
        refuse(key, fmt::format("holds {}, and the file is world-readable", noun),
               noun == "a password" ? "chmod 0640 the file, or put the password into a passfile (passfile=... here)"
                                    : "chmod 0640 the file");
}

// No setting, no argument and no file name of the system can hold a NUL.
bool Reader::is_plain(std::string_view key, std::string_view text) {
    if (text.contains(edit_me))
        refuse(key, fmt::format("{} marks a value that pgcm config init could not detect", edit_me),
               "replace it with the correct value");
    if (text.contains('\0')) refuse(key, "contains a NUL character");
    return !file_->error;
}

void Reader::text(std::string_view key, std::string& out) {
    const auto* text = find<std::string>(key, "a string");
    if (text != nullptr && is_plain(key, *text)) out = *text;
}

void Reader::path(std::string_view key, std::string& out) {
    text(key, out);
    if (!out.empty() && !is_absolute(out))
        refuse(key, fmt::format("{} is not an absolute path", toml_string(out)),
               is_absolute("/") ? "begin it with /" : "begin it with its drive, C:/");
}

void Reader::token(std::string_view key, std::string& out) {
    text(key, out);
    if (!out.empty()) refuse_secret(key, "a token");
}

void Reader::flag(std::string_view key, bool& out) {
    const auto* value = file_->value(label(key), index_);
    if (const auto* word = value != nullptr ? value->as_string() : nullptr)
        if (const auto meant = boolean_meant(word->get()); !meant.empty())
            return refuse(key, "expected true or false, found a string", fmt::format("write {} = {}", key, meant));
    if (const auto* flag = find<bool>(key, "true or false")) out = *flag;
}

void Reader::number(std::string_view key, int& out, int least, int most) {
    const auto* number = find<std::int64_t>(key, "an integer");
    if (number == nullptr) return;
    if (*number < least || *number > most)
        return refuse(key, fmt::format("{} is not between {} and {}", *number, least, most));
    out = static_cast<int>(*number);
}

void Reader::duration(std::string_view key, milliseconds& out, milliseconds least, milliseconds most) {
    const auto* value = file_->value(label(key), index_);
    if (const auto* number = value != nullptr ? value->as_integer() : nullptr)
        return refuse(key, fmt::format("{} has no unit", number->get()),
                      fmt::format("write \"{}s\", if seconds are meant", number->get() < 0 ? 10 : number->get()));
    const auto* text = find<std::string>(key, "a duration such as \"10s\"");
    if (text == nullptr) return;
    const auto parsed = parse_duration(*text);
    if (!parsed) return refuse(key, parsed.error().what, parsed.error().hint);
    if (*parsed < least || *parsed > most)
        return refuse(key, fmt::format("{} is not between {} and {}", print_duration(*parsed), print_duration(least),
                                       print_duration(most)));
    out = *parsed;
}

void Reader::size(std::string_view key, std::optional<std::uint64_t>& out) {
    const auto* value = file_->value(label(key), index_);
    if (const auto* number = value != nullptr ? value->as_integer() : nullptr)
        return refuse(key, fmt::format("{} has no unit", number->get()),
                      "write a string with one of the units B, kB, MB, GB and TB (1024 each)");
    std::string text = "none";
    this->text(key, text);
    if (text == "none") return;
    const auto bytes = parse_size(text);
    if (!bytes) return refuse(key, bytes.error().what, bytes.error().hint);
    out = *bytes;
}

void Reader::texts(std::string_view key, std::vector<std::string>& out) {
    const auto* value = file_->value(label(key), index_);
    if (value == nullptr) return;
    if (!value->is_array()) return refuse(key, fmt::format("expected an array of strings, found {}", type_of(*value)));
    std::vector<std::string> list;
    for (const auto& element : *value->as_array()) {
        const auto* text = element.as_string();
        if (text == nullptr)
            return file_->fail(element.source(), label(key),
                               fmt::format("expected an array of strings, found {} in it", type_of(element)));
        if (!is_plain(key, text->get())) return;
        list.push_back(text->get());
    }
    out = std::move(list);
}

void Reader::text_or_texts(std::string_view key, std::vector<std::string>& out) {
    const auto* value = file_->value(label(key), index_);
    if (value == nullptr || value->is_array()) return texts(key, out);
    if (const auto* text = find<std::string>(key, "a string or an array of strings");
        text != nullptr && is_plain(key, *text) && !text->empty())
        out = {*text};
}

void Reader::command(std::string_view key, Command& out) {
    const auto* value = file_->value(label(key), index_);
    if (value == nullptr) return;
    Command command{{}, {}, out.expect};
    if (value->is_array())
        texts(key, command.argv);
    else if (find<std::string>(key, "an array of strings (an argv) or a string (for /bin/sh -c)") != nullptr)
        text(key, command.shell);
    if (!command.argv.empty() && command.argv.front().empty())
        return refuse(key, "names no program", "the first word is the program");
    auto words = command.argv;
    words.push_back(command.shell);
    for (const auto& word : words)
        if (const auto wrong = wrong_placeholder(word))
            return refuse(key, fmt::format("{} is not a valid placeholder", *wrong),
                          fmt::format("the placeholders are {{{}}}", fmt::join(placeholders, "}, {")));
    if (placeholder_in_backquotes(command.shell)) {
        const bool posix_shell = is_absolute("/");
        const auto converted = posix_shell ? without_backquotes(command.shell) : std::nullopt;
        if (!converted) return refuse(key, "has a placeholder between backquotes", "write $(...) instead of `...`");
        command.shell = *converted;
    }
    out = std::move(command);
}

void Reader::name(std::string_view key, NodeName& out) {
    const auto* text = find<std::string>(key, "a string");
    if (text == nullptr || !is_plain(key, *text)) return;
    const auto name = NodeName::make(*text);
    if (!name) return refuse(key, name.error().what, name.error().hint);
    out = *name;
}

void Reader::conninfo(std::string_view key, std::optional<Conninfo>& out) {
    const auto* text = find<std::string>(key, "a string");
    if (text == nullptr || !is_plain(key, *text)) return;
    auto parsed = Conninfo::parse(*text);
    if (!parsed) return refuse(key, parsed.error().what, parsed.error().hint);
    if (const auto separated = check_separators(*parsed); !separated)
        return refuse(key, separated.error().what, separated.error().hint);
    if (parsed->get("password") || parsed->get("sslpassword")) refuse_secret(key, "a password");
    out = std::move(*parsed);
}

}  // namespace pgcm::config
