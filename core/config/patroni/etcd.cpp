#include "config/patroni/etcd.hpp"

#include <fmt/format.h>

#include "config/patroni/addresses.hpp"
#include "config/values.hpp"

namespace pgcm::config::patroni {
namespace {

constexpr std::string_view etcd_auth_file = "/etc/pgcm/etcd.auth";

struct Endpoints {
    std::string key;  // that has them
    std::vector<std::string> urls;
    bool has_login = false;
};

void add_endpoint(Document& file, std::string text, std::string scheme, const std::string& port, Endpoints& endpoints) {
    if (const auto end = text.find("://"); end != std::string::npos) {
        scheme = text.substr(0, end);
        text.erase(0, end + 3);
    }
    if (const auto at = text.rfind('@'); at != std::string::npos) {
        endpoints.has_login = true;
        text.erase(0, at + 1);
    }
    if (scheme != "http" && scheme != "https") return file.reject(endpoints.key, "must use the protocol http or https");

    const auto address = host_and_port(file, endpoints.key, text.substr(0, text.find('/')), port);
    endpoints.urls.push_back(scheme + "://" + address.str());
}

// The first of these keys counts, as in Patroni.
Endpoints endpoints_of(Document& file, const std::string& section) {
    Endpoints endpoints;
    for (const std::string key : {".proxy", ".url", ".hosts", ".host"}) {
        if (!file.has(section + key)) continue;
        endpoints.key = section + key;
        const auto scheme = file.text(section + ".protocol").value_or("http");
        const auto port = file.text(section + ".port").value_or("2379");
        // The password in a URL may have a comma.
        const auto texts =
            key == ".hosts" ? file.list(endpoints.key) : std::vector{file.text(endpoints.key).value_or("")};
        for (const auto& text : texts) add_endpoint(file, text, scheme, port, endpoints);
        break;
    }
    return endpoints;
}

}  // namespace

bool convert_etcd(Document& file, Draft& draft) {
    const std::string section = file.has("etcd3") ? "etcd3" : "etcd";
    const auto endpoints = endpoints_of(file, section);
    if (endpoints.urls.empty()) return false;
    draft.set("etcd", toml_array(endpoints.urls), endpoints.key);

    // Patroni ignores the certificates without TLS.
    if (endpoints.urls.front().starts_with("https")) {
        if (const auto ca = file.text(section + ".cacert")) draft.set_text("ca", *ca, section + ".cacert");
        if (const auto cert = file.text(section + ".cert")) {
            draft.set_text("cert", *cert, section + ".cert");
            draft.set_text("key", file.text(section + ".key").value_or(*cert), section + ".key");
        }
    }

    if (file.text(section + ".username") || endpoints.has_login) {
        draft.set_text("auth_file", etcd_auth_file, section + ".username");
        draft.warn(
            fmt::format("on every node, write etcd's USER:PASSWORD to {}, for the owner postgres and with mode 0600; "
                        "that user needs read and write access to the prefix /pgcm/",
                        etcd_auth_file));
    }
    if (section == "etcd") draft.warn("Patroni uses version 2 of etcd's API here; pgcm needs version 3");
    return true;
}

}  // namespace pgcm::config::patroni
