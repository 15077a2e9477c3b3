#include "config/patroni/yaml.hpp"

#include <fmt/format.h>

#ifdef PGCM_YAML_CPP_VERSION
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <map>
#include <sstream>
#include <utility>
#include <vector>

#include "config/values.hpp"

namespace pgcm::config::patroni {
namespace {

constexpr std::size_t max_nesting = 32, max_values = 20'000, max_expanded_megabytes = 4;

// YAML::Node would share the target of an alias, and leave it to its reader to bound the expansion.
class TreeBuilder final : public YAML::EventHandler {
  public:
    std::optional<Tree> document;

    void OnDocumentStart(const YAML::Mark& /*mark*/) override {}
    void OnDocumentEnd() override {}

    void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override { add_scalar(mark, anchor, nullptr, 0); }
    void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  const std::string& value) override {
        // "?" and "!" are the tags of plain and quoted scalars. Others, such as Ansible's !vault, hide the real value.
        if (tag != "?" && tag != "!" && !tag.starts_with("tag:yaml.org,2002:")) reject(mark, "unknown tag");
        if (!is_utf8(value)) reject(mark, "the value is not valid UTF-8");
        add_scalar(mark, anchor, value, value.size());
    }
    void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
        const auto found = anchors_.find(anchor);
        if (found == anchors_.end()) reject(mark, "an alias is inside its own anchor");
        charge(mark, found->second.size);
        add(mark, YAML::NullAnchor, found->second);
    }

    void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                         YAML::EmitterStyle::value /*style*/) override {
        open(mark, anchor, Tree::array());
    }
    void OnMapStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                    YAML::EmitterStyle::value /*style*/) override {
        open(mark, anchor, Tree::object());
    }
    void OnSequenceEnd() override { close(); }
    void OnMapEnd() override { close(); }

  private:
    struct Size {
        std::size_t values = 1, bytes = 0, depth = 0;
    };
    struct Value {
        Tree tree;
        Size size;
    };
    struct Collection {
        Value value;
        YAML::Mark mark;
        YAML::anchor_t anchor;
        std::optional<std::string> key;  // of a mapping, while its value is read
    };

    // An exception is the only way to stop the parser.
    [[noreturn]] static void reject(const YAML::Mark& mark, const std::string& what) {
        throw YAML::ParserException(mark, what);
    }

    void charge(const YAML::Mark& mark, const Size& size) {
        total_.values += size.values;
        total_.bytes += size.bytes;
        if (total_.values > max_values || total_.bytes > (max_expanded_megabytes << 20U))
            reject(mark, fmt::format("with its aliases expanded, the file exceeds the limit of {} values or {}MB",
                                     max_values, max_expanded_megabytes));
        if (open_.size() + size.depth > max_nesting)
            reject(mark, fmt::format("the nesting exceeds the limit of {} levels", max_nesting));
    }

    void add_scalar(const YAML::Mark& mark, YAML::anchor_t anchor, Tree tree, std::size_t bytes) {
        const Size size{1, bytes, 0};
        charge(mark, size);
        add(mark, anchor, {std::move(tree), size});
    }

    void open(const YAML::Mark& mark, YAML::anchor_t anchor, Tree empty) {
        const Size size{1, 0, 1};
        charge(mark, size);
        open_.push_back({{std::move(empty), size}, mark, anchor, {}});
    }

    void close() {
        auto closed = std::move(open_.back());
        open_.pop_back();
        add(closed.mark, closed.anchor, std::move(closed.value));
    }

    void add(const YAML::Mark& mark, YAML::anchor_t anchor, Value value) {
        if (anchor != YAML::NullAnchor) anchors_.insert_or_assign(anchor, value);
        if (open_.empty()) {
            if (document && !value.tree.is_null()) reject(mark, "a second document begins");
            if (!document) document = std::move(value.tree);
            return;
        }

        auto& parent = open_.back();
        auto& [tree, size] = parent.value;
        size = {size.values + value.size.values, size.bytes + value.size.bytes,
                std::max(size.depth, value.size.depth + 1)};
        if (tree.is_array()) {
            tree.push_back(std::move(value.tree));
        } else if (!parent.key) {
            if (!value.tree.is_string()) reject(mark, "a key is not a word; is this an unfilled template?");
            parent.key = value.tree.get<std::string>();
        } else if (const auto key = *std::exchange(parent.key, std::nullopt); key == "<<") {
            merge(mark, tree, value.tree);
        } else {
            tree[key] = std::move(value.tree);
        }
    }

    // The mapping's own keys win, and then the earlier of several merged ones.
    static void merge(const YAML::Mark& mark, Tree& mapping, const Tree& merged) {
        for (const auto& source : merged.is_array() ? merged : Tree::array({merged})) {
            if (!source.is_object()) reject(mark, "the merge key << needs a mapping or a list of mappings");
            for (const auto& item : source.items()) mapping.emplace(item.key(), item.value());
        }
    }

    std::vector<Collection> open_;
    std::map<YAML::anchor_t, Value> anchors_;
    Size total_;
};

}  // namespace

Result<Tree> parse_yaml(const std::string& text, std::string_view name) {
    if (text.contains('\0'))
        return fail(ErrorCode::usage, fmt::format("{}: not a text file", name), "specify Patroni's YAML file");

    // YAML also ends a line at a carriage return alone, which yaml-cpp 0.7 does not.
    auto lines = boost::replace_all_copy(text, "\r\n", "\n");
    std::ranges::replace(lines, '\r', '\n');
    std::istringstream input{lines};
    TreeBuilder builder;
    try {
        YAML::Parser parser{input};
        // After a stray comma, yaml-cpp 0.7 reports empty documents without end.
        for (int documents = 0; parser.HandleNextDocument(builder); ++documents)
            if (documents > 1)
                return fail(ErrorCode::usage, fmt::format("{}: invalid YAML after the first document", name),
                            "check the file with: patroni --validate-config FILE");
    } catch (const YAML::Exception& error) {
        // After a colon, the library quotes the file, which may be a password there.
        return fail(ErrorCode::usage,
                    fmt::format("{}:{}:{}: invalid YAML: {}", name, error.mark.line + 1, error.mark.column + 1,
                                error.msg.substr(0, error.msg.find(": "))),
                    "correct that line; indent with spaces, and quote values that have special characters");
    }
    return builder.document.value_or(Tree{});
}

std::optional<std::string> yaml_library_version() {
    return PGCM_YAML_CPP_VERSION;
}

}  // namespace pgcm::config::patroni

#else

namespace pgcm::config::patroni {

Result<Tree> parse_yaml(const std::string& /*text*/, std::string_view name) {
    return fail(ErrorCode::usage, fmt::format("cannot import {}: this build of pgcm does not read YAML", name),
                "run pgcm config import on a Linux host, and copy the result");
}

std::optional<std::string> yaml_library_version() {
    return std::nullopt;
}

}  // namespace pgcm::config::patroni

#endif
