# Manuals, completions, units and examples say what the binary says. A test a file, with Python's own library only.
add_executable(codes_page codes_page.cpp)
target_link_libraries(codes_page PRIVATE pgcm_preflight pgcm_output pgcm_options)
add_dependencies(tests_default codes_page)

foreach(subject codes completions examples exit_status figures flags install man manual peers privileges samples units version)
    pgcm_test(docs_${subject} GROUP default QUICK TIMEOUT 300
        COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py
        PROPERTIES ENVIRONMENT PGCM_CODES_PAGE=$<TARGET_FILE:codes_page>)
endforeach()
