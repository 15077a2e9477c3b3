pgcm_test(tiers GROUP default QUICK TIMEOUT 120 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/tiers_test.py)
pgcm_test(tiers_queue GROUP default QUICK TIMEOUT 300 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/queue_test.py)
pgcm_test(tiers_toolchain GROUP default QUICK TIMEOUT 120 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/toolchain_test.py)
