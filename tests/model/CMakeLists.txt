# Exhaustive searches of the protocol's models; common.pml says what each must show.
foreach(model lease members promises sites sync_record)
    pgcm_test(model_${model} GROUP model TIMEOUT 1800 LABELS idle
        COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/check.py ${CMAKE_CURRENT_SOURCE_DIR}/${model}.pml)
endforeach()
