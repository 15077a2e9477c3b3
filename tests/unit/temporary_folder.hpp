#pragma once
// A folder for the files of one test, removed in the end.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

namespace pgcm {

class TemporaryFolder {
  public:
    TemporaryFolder() {
        auto pattern = (std::filesystem::temp_directory_path() / "pgcm-test-XXXXXX").string();
        path_ = ::mkdtemp(pattern.data());
    }
    ~TemporaryFolder() { std::filesystem::remove_all(path_); }
    TemporaryFolder(const TemporaryFolder&) = delete;
    TemporaryFolder& operator=(const TemporaryFolder&) = delete;

    const std::string& path() const { return path_; }
    std::string operator/(const std::string& name) const { return path_ + "/" + name; }

    // Also makes the folders in `name`.
    void write(const std::string& name, const std::string& text) const {
        std::filesystem::create_directories(std::filesystem::path{*this / name}.parent_path());
        std::ofstream{*this / name, std::ios::binary} << text;
    }
    std::string read(const std::string& name) const {
        std::ifstream file{*this / name, std::ios::binary};
        return {std::istreambuf_iterator<char>{file}, {}};
    }

  private:
    std::string path_;
};

}  // namespace pgcm
