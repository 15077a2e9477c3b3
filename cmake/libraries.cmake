# All from Debian 12's packages; .ci/packages installs them.
if(WIN32)
    include(cmake/windows_libraries.cmake)
else()
    find_package(PkgConfig REQUIRED)
    find_package(Threads REQUIRED)
    find_package(OpenSSL REQUIRED)
    find_package(fmt REQUIRED)
    find_package(spdlog REQUIRED)
    find_package(nlohmann_json REQUIRED)
    find_package(CLI11 REQUIRED)
    pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
    # Only `config import` uses yaml-cpp, and a shared library would be loaded at every start.
    pkg_check_modules(YAML REQUIRED yaml-cpp)
    find_library(YAML_LIBRARY NAMES libyaml-cpp.a yaml-cpp REQUIRED)
    find_path(BOOST_INCLUDE boost/asio/awaitable.hpp REQUIRED)
endif()

# Boost.Asio and Boost.Beast are headers only.
add_library(pgcm_libraries INTERFACE)
target_include_directories(pgcm_libraries SYSTEM INTERFACE ${BOOST_INCLUDE})
target_link_libraries(pgcm_libraries INTERFACE nlohmann_json::nlohmann_json Threads::Threads)

# The headers of fmt and spdlog as their packages have them, the bodies compiled here: as shared C++ libraries the two
# cost every start of the program more than all that is used of them.
add_library(pgcm_text STATIC ${CMAKE_CURRENT_LIST_DIR}/fmt.cpp ${CMAKE_CURRENT_LIST_DIR}/spdlog.cpp
    $<$<BOOL:${WIN32}>:${CMAKE_CURRENT_LIST_DIR}/spdlog_windows.cpp>)
foreach(library fmt::fmt spdlog::spdlog)
    target_include_directories(pgcm_text SYSTEM PUBLIC $<TARGET_PROPERTY:${library},INTERFACE_INCLUDE_DIRECTORIES>)
    target_compile_definitions(pgcm_text PUBLIC $<TARGET_PROPERTY:${library},INTERFACE_COMPILE_DEFINITIONS>)
endforeach()
target_link_libraries(pgcm_text PUBLIC Threads::Threads)
target_link_libraries(pgcm_libraries INTERFACE pgcm_text)

# Their bodies are compiled once, here.
add_library(pgcm_asio STATIC ${CMAKE_CURRENT_LIST_DIR}/asio.cpp)
target_include_directories(pgcm_asio SYSTEM PRIVATE ${BOOST_INCLUDE})
target_compile_definitions(pgcm_asio PUBLIC BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_SEPARATE_COMPILATION
    BOOST_BEAST_SEPARATE_COMPILATION)
target_link_libraries(pgcm_asio PUBLIC Threads::Threads PRIVATE OpenSSL::SSL OpenSSL::Crypto)
target_link_libraries(pgcm_libraries INTERFACE pgcm_asio)
