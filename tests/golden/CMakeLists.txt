pgcm_test(golden_help GROUP default QUICK TIMEOUT 60
    COMMAND ${PGCM_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/check_help.py $<TARGET_FILE:pgcm>)
