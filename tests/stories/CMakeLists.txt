# Decisions told as text: one test a .story. A rewrite is a diff to be read: PGCM_REWRITE=1 build/tests/stories/stories
pgcm_gtest_program(stories stories_test.cpp runner.cpp snapshot.cpp story_lease.cpp tell.cpp words.cpp world.cpp world_words.cpp)
target_link_libraries(stories PRIVATE pgcm_failover pgcm_output)
set_target_properties(stories PROPERTIES UNITY_BUILD "$CACHE{CMAKE_UNITY_BUILD}")
pgcm_test(stories GROUP default QUICK TIMEOUT 900 COMMAND stories)
