# pgcm_package_test(KIND LABEL...)
function(pgcm_package_test kind)
    pgcm_test(packaging_${kind} GROUP packages NEEDS root TIMEOUT 1800 LABELS ${ARGN}
        COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${kind}_test.py)
endfunction()

pgcm_package_test(debian uses:fresh_debian)
pgcm_package_test(rpm uses:fresh_debian)
pgcm_package_test(arm64 uses:arm64)
# The Containerfile under test downloads packages.
pgcm_package_test(image uses:fresh_debian unconfined quiet)
