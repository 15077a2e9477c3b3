# A minute of bytes that no client would send; clang's, whatever compiler the rest is built with.
pgcm_test(fuzz_requests GROUP fuzz TIMEOUT 900 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_BINARY_DIR} 60
    LABELS uses:fuzzer)
add_dependencies(tests_fuzz pgcm_http)  # for page_files.cpp
