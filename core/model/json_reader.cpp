#include "model/json_reader.hpp"

#include <nlohmann/json.hpp>

namespace pgcm {

nlohmann::json read_json(std::string_view text, IfMalformed if_malformed) {
    return nlohmann::json::parse(text, nullptr, if_malformed == IfMalformed::raise);
}

nlohmann::ordered_json read_ordered_json(std::string_view text, IfMalformed if_malformed) {
    return nlohmann::ordered_json::parse(text, nullptr, if_malformed == IfMalformed::raise);
}

std::string json_text(const nlohmann::json& document) {
    return document.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace);
}

}  // namespace pgcm
