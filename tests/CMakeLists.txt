set(CMAKE_UNITY_BUILD OFF) # many tests have the same names

if(WIN32) # of Debian's sources, for there is no library
    add_subdirectory(/usr/src/googletest ${CMAKE_BINARY_DIR}/googletest EXCLUDE_FROM_ALL)
else()
    find_package(GTest REQUIRED)
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(PGCM_PYTHON /usr/bin/python3)  # Debian's own, which has the packages that .ci/packages installs

include(groups.cmake)

add_library(pgcm_source_folder OBJECT source_folder.cpp)
target_include_directories(pgcm_source_folder PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_compile_definitions(pgcm_source_folder PRIVATE PGCM_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# Parsing the headers of libraries would take most of the time to compile a test.
file(CONFIGURE OUTPUT test_headers.cpp CONTENT "")
add_library(pgcm_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/test_headers.cpp)
target_link_libraries(pgcm_test_headers PRIVATE pgcm_libraries pgcm_options GTest::gtest)
target_compile_options(pgcm_test_headers PRIVATE -O0)
target_precompile_headers(pgcm_test_headers PRIVATE <gtest/gtest.h> <fmt/format.h> <nlohmann/json.hpp> <expected>
    <chrono> <filesystem> <fstream> <thread>)
if(NOT WIN32) # the macros of windows.h, which Asio includes, clash with names in the tests
    target_precompile_headers(pgcm_test_headers PRIVATE <boost/asio/co_spawn.hpp> <boost/asio/io_context.hpp>
        <boost/asio/ip/tcp.hpp> <boost/asio/steady_timer.hpp> <boost/asio/use_awaitable.hpp>)
endif()

function(pgcm_gtest_program name)
    add_executable(${name} ${ARGN})
    target_link_libraries(${name} PRIVATE pgcm_options pgcm_source_folder GTest::gtest_main)
    target_compile_options(${name} PRIVATE -O0)
    if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
        target_precompile_headers(${name} REUSE_FROM pgcm_test_headers)
    endif()
    add_dependencies(tests_default ${name})
endfunction()

# These try thousands of documents or states.
set(optimized unit/output/document_broken_test.cpp unit/failover/members_search_test.cpp)
set_source_files_properties(${optimized} PROPERTIES COMPILE_OPTIONS -O1 SKIP_PRECOMPILE_HEADERS ON)

# In a unity build, replaces the test files in the list `variable` by files that join 25 of them each.
function(pgcm_join_tests module variable)
    if(NOT "$CACHE{CMAKE_UNITY_BUILD}")
        return()
    endif()
    set(sources ${${variable}})
    set(joinable "")
    foreach(source IN LISTS ${variable})
        get_source_file_property(own_options ${source} COMPILE_OPTIONS)
        if(source MATCHES "_test\\.cpp$" AND NOT own_options)
            list(APPEND joinable ${source})
            list(REMOVE_ITEM sources ${source})
        endif()
    endforeach()

    while(joinable)
        list(SUBLIST joinable 0 25 batch)
        list(REMOVE_ITEM joinable ${batch})
        list(LENGTH sources number)
        set(joined ${CMAKE_CURRENT_BINARY_DIR}/joined/${module}_${number}.cpp)
        string(REPLACE ${PROJECT_SOURCE_DIR}/ "" names "${batch}")
        add_custom_command(OUTPUT ${joined} DEPENDS ${batch} join_sources.cmake VERBATIM
            COMMAND ${CMAKE_COMMAND} -DROOT=${PROJECT_SOURCE_DIR} "-DSOURCES=${names}" -DOUT=${joined}
                -P ${CMAKE_CURRENT_SOURCE_DIR}/join_sources.cmake)
        set_source_files_properties(${joined} PROPERTIES INCLUDE_DIRECTORIES ${CMAKE_CURRENT_SOURCE_DIR}/unit/${module})
        if(WIN32) # a plain COFF object has at most 32,767 sections
            set_source_files_properties(${joined} PROPERTIES COMPILE_OPTIONS -Wa,-mbig-obj)
        endif()
        list(APPEND sources ${joined})
    endwhile()
    set(${variable} ${sources} PARENT_SCOPE)
endfunction()

# tests/unit mirrors core: one program a room.
file(GLOB rooms RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/*)
foreach(room ${rooms})
    file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${room}/*.cpp)
    if(WIN32 AND room STREQUAL os)
        list(FILTER sources INCLUDE REGEX threads) # the others ask Linux
    endif()
    if(NOT YAML_FOUND)
        list(FILTER sources EXCLUDE REGEX patroni_import_test)
    endif()
    if(sources)
        pgcm_join_tests(${room} sources)
        pgcm_gtest_program(unit_${room} ${sources})
        target_link_libraries(unit_${room} PRIVATE pgcm_${room})
        pgcm_test(unit_${room} GROUP default QUICK TIMEOUT 900 COMMAND unit_${room})
    endif()
endforeach()

if(NOT WIN32)
    add_library(sleeping_postmaster MODULE sleeping_postmaster.cpp)
    target_link_libraries(sleeping_postmaster PRIVATE pgcm_options)
    target_compile_options(sleeping_postmaster PRIVATE -fno-sanitize=all) # PostgreSQL loads it
    target_link_options(sleeping_postmaster PRIVATE -fno-sanitize=all)
    add_dependencies(unit_server sleeping_postmaster)
endif()

# Rejoins take longer than all the rest of their room, and those that are killed at each of their steps as long again.
set_tests_properties(unit_server PROPERTIES ENVIRONMENT GTEST_FILTER=-KilledTest.*:RejoinTest.*)
pgcm_test(unit_server_rejoin GROUP default QUICK TIMEOUT 900 COMMAND unit_server --gtest_filter=RejoinTest.*)
pgcm_test(unit_server_killed GROUP faults TIMEOUT 900 COMMAND unit_server --gtest_filter=KilledTest.*)
add_dependencies(tests_faults unit_server)

add_subdirectory(stories)
if(CMAKE_CROSSCOMPILING)
    return() # what is left needs this host's own pgcm
endif()
# The same for upgrades, restores and planned work.
file(GLOB sources CONFIGURE_DEPENDS stories/operations/*.cpp)
pgcm_gtest_program(operation_stories ${sources})
target_link_libraries(operation_stories PRIVATE pgcm_backup pgcm_upgrade)
pgcm_test(operation_stories GROUP default QUICK TIMEOUT 300 COMMAND operation_stories)

foreach(part sim model mutants style golden docs inputs journal packaging windows live sweep bench fuzz analysis tiers)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${part}/CMakeLists.txt)
        add_subdirectory(${part})
    endif()
endforeach()
