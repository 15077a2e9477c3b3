#include "preflight/findings.hpp"

#include <fmt/format.h>

#include "output/json_fields.hpp"
#include "output/units.hpp"

namespace pgcm::preflight {
namespace {

using output::Paint;
using output::painted;
using output::printable;

constexpr std::size_t indent = 10;

// One thing that was found on several nodes.
struct Told {
    Finding finding;
    std::string about;  // "p1, p2: ", "postgres.bin_dir: " or nothing
};

std::vector<Told> by_node(const std::vector<Finding>& findings) {
    std::vector<Told> all;
    for (const auto& finding : findings) {
        const auto whom = printable(finding.node ? finding.node->str() : finding.subject);
        const auto same = std::ranges::find_if(all, [&](const Told& told) {
            auto other = told.finding;
            other.node = finding.node;
            return told.finding.node && finding.node && other == finding;
        });
        if (same != all.end())
            same->about.insert(same->about.size() - 2, ", " + whom);
        else
            all.push_back({finding, whom.empty() ? "" : whom + ": "});
    }
    return all;
}

void add_lines(std::string& out, std::string_view text, Paint paint, const output::Style& style) {
    const auto width = static_cast<std::size_t>(std::max(style.width, 0));
    const auto room = width > indent + 30 ? width - indent : 0;
    for (const auto& line : output::wrapped(text, room))
        out += std::string(indent, ' ') + painted(line, paint, style) + "\n";
}

void add(std::string& out, const Told& told, const output::Style& style) {
    const auto& finding = told.finding;
    out += painted(fmt::format("{:<8}", name_of(finding.severity)), output::paint_of(finding.severity), style) + "  " +
           told.about + printable(finding.what) + " " +
           painted(fmt::format("[{}]", name_of(finding.code)), Paint::dim, style) + "\n";
    add_lines(out, why(finding.code), Paint::dim, style);
    for (const auto& statement : finding.sql)
        out += std::string(indent, ' ') + painted(printable(statement) + ";", Paint::bold, style) + "\n";
    if (!finding.remedy.empty()) add_lines(out, printable(finding.remedy), Paint::plain, style);
}

}  // namespace

std::string findings_text(const std::string& file, bool asked, const std::vector<Finding>& findings,
                          const output::Style& style) {
    if (findings.empty())
        return fmt::format("{}: valid, all referenced files and programs exist{}\n", printable(file),
                           asked ? ", and no problems were found on the servers" : "");
    const auto all = by_node(findings);
    std::string text = fmt::format("{}: {} finding{}\n", printable(file), all.size(), all.size() == 1 ? "" : "s");
    for (const auto& told : all) add(text, told, style);
    return text;
}

std::string findings_json(const std::string& file, bool asked, const std::vector<Finding>& findings,
                          output::Layout layout) {
    output::Json document{
        {"schema", "pgcm.check/1"}, {"file", file}, {"offline", !asked}, {"findings", output::Json::array()}};
    for (const auto& finding : findings)
        document["findings"].push_back({{"severity", name_of(finding.severity)},
                                        {"code", name_of(finding.code)},
                                        {"node", output::JsonFields::bare(finding.node)},
                                        {"subject", finding.subject},
                                        {"what", finding.what},
                                        {"why", why(finding.code)},
                                        {"remedy", finding.remedy},
                                        {"sql", finding.sql}});
    return print(document, layout);
}

}  // namespace pgcm::preflight
