# Every condition and statement of the rules is wrong once, and some test must fail then. One build has all mutants: which
# of them is at work is chosen while the program runs.
# Not in a debug build, in which it would take an hour.
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    return()
endif()

set(core ${PROJECT_SOURCE_DIR}/core)

# Sets `copies`.
function(pgcm_mutable_copies)
    set(copies)
    foreach(rule ${ARGN})
        file(RELATIVE_PATH name ${core} ${rule})
        string(REPLACE / _ copy ${name})
        set(copy ${CMAKE_CURRENT_BINARY_DIR}/${copy})
        add_custom_command(OUTPUT ${copy}
            COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/mutable_source.py ${rule} ${copy} ${name}
            DEPENDS ${rule} ${CMAKE_CURRENT_SOURCE_DIR}/mutable_source.py)
        list(APPEND copies ${copy})
    endforeach()
    set_source_files_properties(${copies} PROPERTIES COMPILE_OPTIONS -w COMPILE_DEFINITIONS _GLIBCXX_ASSERTIONS)
    set(copies ${copies} PARENT_SCOPE)
endfunction()

file(GLOB_RECURSE rules CONFIGURE_DEPENDS ${core}/failover/*.cpp)
foreach(part access page patroni published router)
    list(APPEND rules ${core}/http/${part}.cpp)
endforeach()
list(APPEND rules ${core}/model/view.cpp)
pgcm_mutable_copies(${rules})

file(GLOB http_tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/unit/http/*.cpp)
list(FILTER http_tests EXCLUDE REGEX "(server|listener)_test\\.cpp$")  # a server that is wrong makes its clients wait

# The release libraries have one object per module, so a module with mutants is compiled here as a whole.
file(GLOB unchanged CONFIGURE_DEPENDS ${core}/model/*.cpp ${core}/http/*.cpp)
list(REMOVE_ITEM unchanged ${rules})
set(page_files ${CMAKE_BINARY_DIR}/page_files.cpp)
set_source_files_properties(${page_files} PROPERTIES GENERATED TRUE)

# With optimisation, unlike in their own programs: here they run thousands of times.
set(tests ${PROJECT_SOURCE_DIR}/tests)
file(GLOB rule_tests CONFIGURE_DEPENDS ${tests}/unit/model/*.cpp ${tests}/stories/*.cpp)

add_executable(mutants EXCLUDE_FROM_ALL mutants_test.cpp ${rule_tests} ${http_tests} worlds_test.cpp
    ${copies} ${unchanged} ${page_files} $<TARGET_OBJECTS:unit_failover>) # these are short, and slow to compile
target_compile_options(mutants PRIVATE -O1)
target_precompile_headers(mutants PRIVATE <gtest/gtest.h> <fmt/format.h> <nlohmann/json.hpp> <expected> <chrono>)
add_dependencies(tests_mutants mutants)
target_include_directories(mutants PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tests/sim)
target_link_libraries(mutants PRIVATE sim_worlds pgcm_failover pgcm_output pgcm_http pgcm_options pgcm_source_folder GTest::gtest)
target_compile_definitions(mutants PRIVATE PGCM_VERSION="${PROJECT_VERSION}")
pgcm_test(mutants GROUP mutants TIMEOUT 1800 COMMAND mutants PROPERTIES PROCESSORS 2)
pgcm_test(mutants_safety GROUP mutants TIMEOUT 1800 COMMAND mutants --safety PROPERTIES PROCESSORS 2)

# The engine of the operations, against its decision tests and its simulator. The linker takes the mutable copies,
# which come first.
file(GLOB rules ${core}/operation/*coordinator.cpp ${core}/operation/hold.cpp ${core}/*/coordinator.cpp
    ${core}/*/participant.cpp ${core}/backup/restore_steps.cpp)
list(REMOVE_DUPLICATES rules)
pgcm_mutable_copies(${rules})
add_executable(mutants_operations EXCLUDE_FROM_ALL mutants_test.cpp ${copies} $<TARGET_OBJECTS:operation_stories>)
target_compile_options(mutants_operations PRIVATE -O1)
target_include_directories(mutants_operations PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(mutants_operations PRIVATE sim_operation_tests sim_worlds pgcm_source_folder)
target_link_options(mutants_operations PRIVATE -Wl,--allow-multiple-definition)
add_dependencies(tests_mutants mutants_operations)
pgcm_test(mutants_operations GROUP mutants TIMEOUT 1800 COMMAND mutants_operations --gtest_filter=-*Sweep*
    PROPERTIES PROCESSORS 2)
