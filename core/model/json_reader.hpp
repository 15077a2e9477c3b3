#pragma once
// The parser of nlohmann::json, compiled once: each module that calls json::parse() takes seconds longer to compile.
#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace pgcm {

// What text that is no JSON leads to: a nlohmann::json::exception, or a value that is_discarded().
enum class IfMalformed { raise, discard };

nlohmann::json read_json(std::string_view text, IfMalformed if_malformed = IfMalformed::raise);
nlohmann::ordered_json read_ordered_json(std::string_view text, IfMalformed if_malformed = IfMalformed::raise);

// One line of ASCII. Foreign text in the document may be in any encoding.
std::string json_text(const nlohmann::json& document);

}  // namespace pgcm
