#include "config/directory.hpp"

#include <gtest/gtest.h>

#include "../temporary_folder.hpp"
#include "config/shared_serve.hpp"
#include "sample.hpp"

namespace pgcm::config {
namespace {

class ConfigDirectory : public ::testing::Test {
  protected:
    void write_private(const std::string& name, const std::string& text) const {
        folder.write(name, text);
        std::filesystem::permissions(folder / name, std::filesystem::perms::owner_all);
    }
    void add(const std::string& name, const std::string& serve) const {
        write_private(name + ".toml", two_nodes + "[serve]\n" + serve);
    }
    Result<Serve> shared(const std::optional<std::string>& http_config = {}) const {
        return shared_serve(load_directory(folder.path()).value(), http_config);
    }

    const TemporaryFolder folder;
    const std::string tls = "cert = '/c'\nkey = '/k'\n";
};

TEST_F(ConfigDirectory, HasAnEntryForEachTomlFile) {
    for (const auto* name : {"b.toml", "a.b.toml", ".hidden.toml", "b.toml~", "b.toml.dpkg-old", "d.toml/x.toml"})
        folder.write(name, two_nodes);
    folder.write("c.toml", "[[[");
    folder.write("pgcm.toml", "# example\nrefused_until_edited = true\n");

    const auto entries = load_directory(folder.path() + "/").value();
    std::vector<std::string> found;
    found.reserve(entries.size());
    for (const auto& entry : entries) found.push_back(entry.name + (entry.config ? "" : " invalid"));
    EXPECT_EQ(found, (std::vector<std::string>{"a.b", "b", "c invalid", "d invalid"}));
    EXPECT_EQ(entries.front().path, folder / "a.b.toml");
    EXPECT_EQ(load_directory(folder / "absent").error().code, ErrorCode::usage);
}

TEST_F(ConfigDirectory, SharesWhatAllAgreeOnButNoAddress) {
    add("a", tls + "token = 't'\nlisten = '0.0.0.0:9889'");
    add("b", tls + "token = 't'\nlisten = '0.0.0.0:9891'");
    folder.write("0-invalid.toml", "[[[");
    EXPECT_EQ(shared().value(), (Serve{{}, "/c", "/k", "", "t"}));
}

TEST_F(ConfigDirectory, RefusesToMixAccessRules) {
    add("a", tls);
    for (const auto& [serve, key] : std::map<std::string, std::string>{{tls + "token = 't'", "serve.token"},
                                                                       {tls + "client_ca = '/ca'", "serve.client_ca"},
                                                                       {"cert = '/c'\nkey = '/other'", "serve.key"},
                                                                       {"", "serve.cert"}}) {
        add("b", serve);
        EXPECT_NE(shared().error().what.find(key + " differs"), std::string::npos) << key;
    }
}

TEST_F(ConfigDirectory, DoesNotGuessAccessRulesWhenNoFileLoads) {
    add("a", "token = 't'\n[[[");
    EXPECT_TRUE(shared().error().what.starts_with("no configuration could be loaded"));
}

TEST_F(ConfigDirectory, HttpConfigIsCheckedAndNotWeaker) {
    add("a", tls + "token = 'a'");
    add("b", "");
    for (const auto& serve : {tls, std::string{"token = 't'"}, tls + "tokne = 't'", tls + "token = 'a b'"}) {
        write_private("http", "[serve]\n" + serve);
        EXPECT_FALSE(shared(folder / "http")) << serve;
    }
    write_private("http", "[serve]\n" + tls + "token = 't'\nlisten = '[::1]:9888'");
    EXPECT_EQ(shared(folder / "http").value(), (Serve{{"[::1]:9888"}, "/c", "/k", "", "t"}));

    std::filesystem::permissions(folder / "http", std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
    EXPECT_FALSE(shared(folder / "http"));
}

}  // namespace
}  // namespace pgcm::config
