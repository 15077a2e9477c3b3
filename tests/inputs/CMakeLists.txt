# Files as users and earlier releases write them; no server is needed.
foreach(name configuration documents patroni releases)
    pgcm_test(inputs_${name} GROUP default QUICK TIMEOUT 300
        COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
