#pragma once
// <windows.h> as the files of this folder want it.
#include <winsock2.h>
#include <ws2tcpip.h>

#include <windows.h>

#include <iphlpapi.h>

// The last header defines it as a macro, but pgcm uses it as a name.
#undef interface

#include <string>
#include <system_error>

namespace pgcm {

// GetLastError(), with the system's words and comparable to std::errc.
inline std::error_code last_error() {
    return {static_cast<int>(::GetLastError()), std::system_category()};
}
// Without the end of line that Windows puts behind its words.
inline std::string words_of(std::error_code error) {
    auto text = error.message();
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r' || text.back() == '.')) text.pop_back();
    return text;
}

}  // namespace pgcm
