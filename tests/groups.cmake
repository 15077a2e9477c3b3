# pgcm_test(NAME GROUP group TIMEOUT seconds COMMAND word... [QUICK] [NEEDS need...] [LABELS label...]
#           [PROPERTIES name value...])
#
# Every test is in one group: "default", which tests/run runs, or a group of tests/run --full. QUICK adds it to
# tests/run --quick. Where one of NEEDS is missing (see tests/needs), the test is reported as skipped.
#
# tests/runner schedules by the properties RUN_SERIAL, PROCESSORS and RESOURCE_LOCK, and by these labels:
#   cluster      starts servers on the default ports
#   idle         only computes and has no deadlines, so it runs at idle priority
#   quiet        depends on short timings, so only an idle test runs beside it
#   disk         has its /tmp on a disk instead of in memory
#   unconfined   gets no namespaces, because it downloads
#   uses:NAME    reads that artifact of tests/runner/artifacts.py
function(pgcm_test name)
    cmake_parse_arguments(PARSE_ARGV 1 test QUICK "GROUP;TIMEOUT" "COMMAND;NEEDS;LABELS;PROPERTIES")
    if(NOT TARGET tests_${test_GROUP})
        message(FATAL_ERROR "test ${name}: unknown group \"${test_GROUP}\"")
    endif()
    if(test_NEEDS)
        list(PREPEND test_COMMAND ${PROJECT_SOURCE_DIR}/tests/needs ${test_NEEDS} --)
    endif()
    add_test(NAME ${name} COMMAND ${test_COMMAND})
    set_tests_properties(${name} PROPERTIES LABELS ${test_GROUP} TIMEOUT ${test_TIMEOUT} SKIP_RETURN_CODE 77
        ${test_PROPERTIES})
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT PGCM=$<TARGET_FILE:pgcm> PGCM_BUILD=${PROJECT_BINARY_DIR})
    list(TRANSFORM test_NEEDS PREPEND needs:)
    set_property(TEST ${name} APPEND PROPERTY LABELS ${test_LABELS} ${test_NEEDS})
    if(test_QUICK)
        set_property(TEST ${name} APPEND PROPERTY LABELS quick)
    endif()
endfunction()

# The target tests_GROUP builds what the tests of a group run.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/groups.txt)
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/groups.txt group_rows REGEX "^[a-z]")
foreach(row IN LISTS group_rows)
    string(REGEX MATCH "^[^ ]+" group "${row}")
    add_custom_target(tests_${group})
    if(NOT group MATCHES "windows|analysis|dev_build|sanitizers|random|fuzz|model|mutants")
        add_dependencies(tests_${group} pgcm)
    endif()
endforeach()
