foreach(kind debian rpm image arm64)
    pgcm_test(packaging_${kind} GROUP packages NEEDS root TIMEOUT 1800 LABELS unconfined
        COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
endforeach()

# These two mostly wait for the disk, and share a fresh Debian that the first one makes.
set_tests_properties(packaging_debian packaging_rpm PROPERTIES RESOURCE_LOCK fresh_debian)
# One compiles, and the other runs a cluster.
set_tests_properties(packaging_arm64 packaging_image PROPERTIES RUN_SERIAL TRUE)
