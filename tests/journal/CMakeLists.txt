# Journals that no cluster had to write: large ones, and damaged ones.
pgcm_test(journal GROUP default QUICK TIMEOUT 300 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/journal_test.py)
