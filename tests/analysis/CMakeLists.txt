# Each has a build directory of its own.
pgcm_test(analysis_tidy GROUP analysis TIMEOUT 1800 COMMAND ${PROJECT_SOURCE_DIR}/.ci/tidy LABELS idle)
pgcm_test(analysis_separate_files GROUP dev_build TIMEOUT 1800 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/separate_files
    LABELS idle)
pgcm_test(analysis_sanitizers GROUP sanitizers TIMEOUT 1800 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/sanitizers
    LABELS uses:sanitizers PROPERTIES PROCESSORS 2)
