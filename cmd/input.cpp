#include "input.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "config/encoding.hpp"

namespace pgcm::cmd {
namespace {

constexpr std::size_t megabyte = std::size_t{1024} * 1024;
constexpr std::size_t max_line_megabytes = 16;
constexpr std::size_t max_streamed_megabytes = 128;
constexpr std::size_t max_lines = 250'000;

std::unexpected<Error> unreadable(const std::string& path, std::string_view cause,
                                  std::string hint = "specify the correct file, or - for standard input") {
    return fail(ErrorCode::usage, fmt::format("could not read {}: {}", input_name(path), cause), std::move(hint));
}

Result<void> read_blocks(const std::string& path, std::size_t max_megabytes,
                         const std::function<Result<void>(std::string_view)>& visit) {
    std::ifstream file;
    if (path != "-") {
        std::error_code ignored;
        if (std::filesystem::is_directory(path, ignored)) return unreadable(path, "it is a directory");
        file.open(path, std::ios::binary);
        if (!file && errno == EACCES)
            return unreadable(path, std::strerror(errno), "run the command as the file's owner, or with sudo");
        if (!file) return unreadable(path, std::strerror(errno));
    }

    std::istream& input = path == "-" ? std::cin : file;
    std::string block(megabyte, '\0');
    for (std::size_t total = 0; input.good();) {
        input.read(block.data(), std::ssize(block));
        if (input.bad()) return unreadable(path, std::strerror(errno));

        const auto size = static_cast<std::size_t>(input.gcount());
        total += size;
        if (total > max_megabytes * megabyte)
            return unreadable(path, fmt::format("it is larger than the limit of {}MB", max_megabytes));
        if (auto visited = visit({block.data(), size}); !visited) return visited;
    }
    return {};
}

class LineSplitter {
  public:
    LineSplitter(const std::string& path, const VisitLine& visit) : path_(path), visit_(visit) {}

    Result<void> add(std::string_view text) {
        while (!text.empty()) {
            const auto end = text.find('\n');
            line_ += text.substr(0, end);
            if (line_.size() > max_line_megabytes * megabyte)
                return unreadable(
                    path_, fmt::format("line {} is longer than the limit of {}MB", lines_ + 1, max_line_megabytes));
            if (end == std::string_view::npos) break;

            text.remove_prefix(end + 1);
            if (auto visited = end_line(true); !visited) return visited;
        }
        return {};
    }

    Result<void> finish() { return line_.empty() ? Result<void>{} : end_line(false); }

  private:
    Result<void> end_line(bool whole) {
        if (++lines_ > max_lines)
            return unreadable(path_, fmt::format("it has more than the limit of {} lines", max_lines));

        // Concatenated files have byte order marks in the middle, too.
        constexpr std::string_view byte_order_mark = "\uFEFF";
        if (line_.starts_with(byte_order_mark)) line_.erase(0, byte_order_mark.size());
        auto visited = visit_(line_, whole);
        line_.clear();
        return visited;
    }

    const std::string& path_;
    const VisitLine& visit_;
    std::string line_;
    std::size_t lines_ = 0;
};

}  // namespace

std::string input_name(const std::string& path) {
    return path == "-" ? "standard input" : path;
}

Result<std::string> read_text(const std::string& path, std::size_t max_megabytes) {
    std::string bytes;
    const auto read = read_blocks(path, max_megabytes, [&](std::string_view block) {
        bytes += block;
        return Result<void>{};
    });
    if (!read) return fail(read.error());
    return config::to_utf8(std::move(bytes), input_name(path));
}

Result<void> read_lines(const std::string& path, const VisitLine& visit) {
    LineSplitter lines(path, visit);
    std::string utf16;  // converted as a whole, because a block may end within a character
    bool first = true;
    auto read = read_blocks(path, max_streamed_megabytes, [&](std::string_view block) -> Result<void> {
        const bool is_utf16 = std::exchange(first, false) ? config::is_utf16(block) : !utf16.empty();
        if (!is_utf16) return lines.add(block);
        utf16 += block;
        return {};
    });
    if (!read) return read;

    const auto converted = config::to_utf8(std::move(utf16), input_name(path));
    if (!converted) return fail(converted.error());
    if (auto added = lines.add(*converted); !added) return added;
    return lines.finish();
}

}  // namespace pgcm::cmd
