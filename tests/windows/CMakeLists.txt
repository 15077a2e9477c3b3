# What runs under wine. It starts each session of PostgreSQL as a program of its own: nothing may run beside it.
foreach(name units service cluster)
    pgcm_test(windows_${name} GROUP windows TIMEOUT 2700 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py
        LABELS uses:windows PROPERTIES RUN_SERIAL TRUE)
endforeach()
