#include "node/pooler/site_entries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>

#include "node/pooler/files.hpp"
#include "postgres/conninfo.hpp"

namespace pgcm::node {
namespace {

constexpr int deepest_pooler_include = 10;

// Of the value at the start of `text`; 0 if it is missing or its quote is not closed. A doubled quote is one quote.
std::size_t length_of_value(std::string_view text) {
    if (!text.starts_with('\'')) return std::min(text.find(' '), text.size());

    for (auto quote = text.find('\'', 1); quote != std::string_view::npos; quote = text.find('\'', quote + 2))
        if (text.substr(quote + 1, 1) != "'") return quote + 1;
    return 0;
}

std::string without_quotes(const std::string& text) {
    return boost::trim_copy_if(text, [](char c) { return c == '\''; });
}

Result<DatabaseEntry> parse_database_entry(const std::string& line) {
    const auto name_end = line.find('=', line.starts_with('\'') ? line.find('\'', 1) : 0);
    if (name_end == std::string::npos) return fail("expected NAME = OPTIONS");
    const auto name = boost::trim_copy(line.substr(0, name_end));
    if (name != "*" && !name.starts_with('\'') && !is_pooler_database_name(name))
        return fail("a name without quotes can have only letters, digits and _.-");

    DatabaseEntry entry{without_quotes(name)};
    for (auto rest = boost::trim_copy(line.substr(name_end + 1)); !rest.empty();) {
        const auto equals = rest.find('=');
        const auto key = boost::trim_copy(rest.substr(0, equals));
        rest = equals == std::string::npos ? "" : boost::trim_copy(rest.substr(equals + 1));
        const auto value = rest.substr(0, length_of_value(rest));
        if (!is_pooler_database_name(key) || value.empty())
            return fail("the options of " + entry.name + " are not KEY=VALUE");
        rest = boost::trim_copy(rest.substr(value.size()));

        if (key == "host") {
            entry.address.host = without_quotes(value);
        } else if (key == "port") {
            const auto port = postgres::parse_port(without_quotes(value));
            if (!port) return fail("the port of " + entry.name + " is not a number from 1 to 65535");
            entry.address.port = *port;
        } else {
            entry.options += fmt::format("{}{}={}", entry.options.empty() ? "" : " ", key, value);
        }
    }
    return entry;
}

// A section continues into an included file, and back out of it.
class EntryReader {
  public:
    explicit EntryReader(const IncludeReader& read_include) : read_include_(read_include) {}

    Result<void> read(std::string_view text, const std::string& path, int depth) {
        int number = 0;
        for (const auto& line : postgres::split(text, '\n')) {
            ++number;
            if (auto done = read_line(boost::trim_copy(line), depth); !done)
                return fail(ErrorCode::usage, fmt::format("{}:{}: {}", path, number, done.error().what),
                            done.error().hint);
        }
        return {};
    }

    const std::vector<DatabaseEntry>& entries() const { return entries_; }
    const std::string& auth_file() const { return auth_file_; }

  private:
    Result<void> read_line(const std::string& line, int depth) {
        constexpr std::string_view include = "%include";
        if (line.empty() || line.starts_with(';') || line.starts_with('#')) return {};
        if (line.starts_with(include)) {
            if (depth == deepest_pooler_include) return fail("%include is nested too deeply");
            const auto path = boost::trim_copy(line.substr(include.size()));
            return read_include_(path).and_then([&](const std::string& text) { return read(text, path, depth + 1); });
        }
        if (line.starts_with('[')) {
            const auto end = line.find(']');
            if (end == std::string::npos) return fail("the name of the section is not closed");
            section_ = line.substr(1, end - 1);
            return read_line(boost::trim_copy(line.substr(end + 1)), depth);
        }
        if (section_.empty()) return fail("expected a section, such as [databases]");
        if (const auto equals = line.find('=');
            section_ == "pgbouncer" && boost::trim_copy(line.substr(0, equals)) == "auth_file")
            auth_file_ = boost::trim_copy(line.substr(equals + 1));
        if (section_ != "databases") return {};

        return parse_database_entry(line).transform([this](const DatabaseEntry& entry) {
            std::erase_if(entries_, [&](const DatabaseEntry& earlier) { return earlier.name == entry.name; });
            entries_.push_back(entry);
        });
    }

    const IncludeReader& read_include_;
    std::string section_, auth_file_;
    std::vector<DatabaseEntry> entries_;
};

}  // namespace

Result<std::vector<DatabaseEntry>> read_database_entries(std::string_view text, const std::string& path,
                                                         const IncludeReader& read_include) {
    EntryReader reader{read_include};
    return reader.read(text, path, 0).transform([&] { return reader.entries(); });
}

Result<std::string> read_auth_file_path(std::string_view text, const std::string& path,
                                        const IncludeReader& read_include) {
    EntryReader reader{read_include};
    return reader.read(text, path, 0).transform([&] { return reader.auth_file(); });
}

}  // namespace pgcm::node
