#include "config/sources.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "config/etcd.hpp"
#include "config/values.hpp"
#include "os/invocation.hpp"

namespace pgcm::config {
namespace {

template <class Member>
std::optional<std::size_t> index_of(const std::vector<Member>& members, const NodeName& name) {
    const auto found = std::ranges::find(members, name, &Member::name);
    if (found == members.end()) return std::nullopt;
    return static_cast<std::size_t>(found - members.begin());
}

// The poolers of the cluster are added to those of the file, and override none.
bool is_of_pooler(const Entry& entry) {
    return entry.label.starts_with("pooler.");
}

// Compares the keys that a file sets with their effective values.
class OverrideFinder {
  public:
    OverrideFinder(const Config& effective, const Config& written)
        : effective_(effective), written_(written), entries_(entries_of(effective)) {}

    std::optional<Override> of_key(const Entry& entry) const {
        if (entry.label == etcd_key)
            return compare(entry, "", "delete the key from the file, or run: pgcm config set lease.etcd=URL[,URL]");
        if (!effective_.cluster_keys.contains(entry.label)) return std::nullopt;
        return compare(entry, "", "delete the key from the file, or run: pgcm config unset " + entry.label);
    }

    std::optional<Override> of_member(Entry entry) const {
        const bool is_node = entry.label.starts_with("node.");
        const auto& name = is_node ? written_.nodes.at(*entry.index).name : written_.witnesses.at(*entry.index).name;
        const auto key = entry.label.substr(entry.label.find('.') + 1);
        const auto add_witness = fmt::format("run: pgcm witness add {} CONNINFO", shell_quoted(name.str()));

        entry.index = is_node ? index_of(effective_.nodes, name) : index_of(effective_.witnesses, name);
        if (entry.index && is_node && key == "conninfo")
            return compare(entry, " for " + toml_string(name.str()),
                           fmt::format("correct the file, or run: pgcm alter {} conninfo=VALUE; if the hosts have new "
                                       "addresses, run on each: pgcm alter --addresses NODE=HOST...",
                                       shell_quoted(name.str())));
        if (entry.index)
            return compare(
                entry, " for " + toml_string(name.str()),
                is_node ? fmt::format("correct the file, or run: pgcm alter {} {}=VALUE", shell_quoted(name.str()), key)
                        : "correct the file, or remove the witness and " + add_witness);

        if (key != "name") return std::nullopt;
        return Override{
            is_node ? "node" : "witness",
            toml_string(name.str()) + " is in the file, but is not a member of the cluster",
            "delete its section from the file, or " + (is_node ? "run `pgcm join` on its host" : add_witness)};
    }

  private:
    std::optional<Override> compare(const Entry& entry, const std::string& member, std::string hint) const {
        const auto& used = std::ranges::find(entries_, entry.path(), &Entry::path)->value;
        if (used == entry.value) return std::nullopt;

        const auto text = [](const std::string& value) { return value.empty() ? "no value" : value; };
        return Override{entry.label,
                        fmt::format("the file has {}{}, but the cluster overrides it with {}", text(entry.value),
                                    member, text(used)),
                        std::move(hint)};
    }

    const Config& effective_;
    const Config& written_;
    std::vector<Entry> entries_;
};

std::vector<Override> find_overrides(const Config& effective, const Reader& file, const Config& written) {
    // The effective configuration is valid, so the error is in an overridden value. Nothing after it was read.
    if (const auto& error = file.error())
        return {{"file", "the cluster overrides an invalid value: " + error->what, "correct or delete that line"}};

    const OverrideFinder finder{effective, written};
    std::vector<Override> overrides;
    for (const auto& entry : entries_of(written)) {
        if (!file.given(entry.label, entry.index.value_or(0)) || is_of_pooler(entry)) continue;
        if (auto found = entry.index ? finder.of_member(entry) : finder.of_key(entry))
            overrides.push_back(std::move(*found));
    }
    return overrides;
}

}  // namespace

std::string Entry::path() const {
    return index ? std::string{label}.insert(label.find('.'), fmt::format("[{}]", *index)) : label;
}

Sources find_sources(const Config& effective, const Reader& file, const Config& written, bool has_membership) {
    Sources sources;
    for (const auto& entry : entries_of(effective)) {
        const bool is_stored = is_of_pooler(entry) ? effective.poolers.at(*entry.index).of_cluster : has_membership;
        if (entry.index ? is_stored : effective.cluster_keys.contains(entry.label))
            sources.given[entry.path()] = Source::cluster;
        else if (file.given(entry.label, entry.index.value_or(0)))
            sources.given[entry.path()] = Source::file;
    }
    if (has_membership && file.given(etcd_key)) sources.given[etcd_key] = Source::cluster;
    if (file.given("commands.network")) sources.given["network.command"] = Source::file;

    if (has_membership) sources.overridden = find_overrides(effective, file, written);
    return sources;
}

}  // namespace pgcm::config
