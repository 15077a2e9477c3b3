# A sample. tests/sweep/run takes any seeds.
pgcm_test(sweep GROUP sweep NEEDS root TIMEOUT 2400 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run 1-60 two:101-124
    inodes:exhausted:standby:witness:remove volume:frozen:standby:witness:remove volume:frozen:standby:witness:join
    upstream_grant:removed:catalog:three:switchover pgcm_database:garbled:primary:witness:restart
    pg_hba.conf:truncated:standby:witness:rotate
    PROPERTIES RUN_SERIAL TRUE)
pgcm_test(sweep_sites GROUP sweep_sites NEEDS root TIMEOUT 6000 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run sites:1-62 --jobs 2
    PROPERTIES RUN_SERIAL TRUE)
