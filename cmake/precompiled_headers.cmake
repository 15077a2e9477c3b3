# Parsing the headers of libraries would take five seconds for each module.
set(library_headers <algorithm> <charconv> <chrono> <filesystem> <fstream> <set> <sstream> <thread> <utility>
    <fmt/format.h> <fmt/ranges.h> <nlohmann/json.hpp> <expected>
    <boost/algorithm/string/predicate.hpp> <boost/algorithm/string/replace.hpp> <boost/algorithm/string/trim.hpp>
    <boost/asio/co_spawn.hpp> <boost/asio/experimental/awaitable_operators.hpp> <boost/asio/generic/stream_protocol.hpp>
    <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/steady_timer.hpp> <boost/asio/use_awaitable.hpp>)

# pgcm_share_headers(NAME OPTIONS TARGET...): compiles the targets with these options and one precompiled header, which
# GCC accepts only at its own level of optimisation. The preset dev has none, so it shows a missing #include.
function(pgcm_share_headers name options)
    foreach(target IN LISTS ARGN)
        target_compile_options(${target} PRIVATE ${options})
    endforeach()
    if(NOT CMAKE_UNITY_BUILD OR WIN32) # the macros of windows.h, which Asio includes, clash with our names
        return()
    endif()

    file(CONFIGURE OUTPUT ${name}.cpp CONTENT "")
    add_library(${name} OBJECT ${CMAKE_BINARY_DIR}/${name}.cpp)
    target_link_libraries(${name} PRIVATE pgcm_libraries pgcm_options)
    target_compile_options(${name} PRIVATE ${options})
    target_precompile_headers(${name} PRIVATE ${library_headers})
    foreach(target IN LISTS ARGN)
        target_precompile_headers(${target} REUSE_FROM ${name})
    endforeach()
endfunction()
