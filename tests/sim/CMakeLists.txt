# The real Failover in worlds that break.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
add_library(sim_worlds OBJECT ${sources})  # tests/mutants runs them too
target_include_directories(sim_worlds PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(sim_worlds PUBLIC pgcm_failover pgcm_output pgcm_options)
set_target_properties(sim_worlds PROPERTIES UNITY_BUILD "$CACHE{CMAKE_UNITY_BUILD}")
add_executable(sim main.cpp)
target_link_libraries(sim PRIVATE sim_worlds)
add_dependencies(tests_default sim)
add_dependencies(tests_random sim)
add_dependencies(tests_random_layouts sim)

# Upgrades, restores and planned work in those worlds.
file(GLOB sources CONFIGURE_DEPENDS operations/*.cpp)
add_library(sim_operation_tests OBJECT ${sources})  # tests/mutants runs them too
target_link_libraries(sim_operation_tests PUBLIC sim_worlds pgcm_backup pgcm_upgrade GTest::gtest)
target_compile_options(sim_operation_tests PRIVATE $<$<CONFIG:Release>:-O1>)
set_target_properties(sim_operation_tests PROPERTIES UNITY_BUILD "$CACHE{CMAKE_UNITY_BUILD}")
add_executable(sim_operations)
target_link_libraries(sim_operations PRIVATE sim_operation_tests sim_worlds GTest::gtest_main)
add_dependencies(tests_default sim_operations)
add_dependencies(tests_random sim_operations)
pgcm_test(sim_operations GROUP default TIMEOUT 900 COMMAND sim_operations --gtest_filter=-*Sweep* LABELS idle)
pgcm_test(sim_operations_sweep GROUP random TIMEOUT 3000 COMMAND sim_operations --gtest_filter=*Sweep* LABELS idle)

function(pgcm_sim_test name group)
    pgcm_test(sim_${name} GROUP ${group} TIMEOUT 900 COMMAND ${ARGN} --jobs 2 LABELS idle PROPERTIES PROCESSORS 2)
endfunction()

# Every world that once showed a hole.
file(GLOB sim_stories CONFIGURE_DEPENDS stories/*.sim)
pgcm_test(sim_stories GROUP default QUICK TIMEOUT 600 COMMAND sim ${sim_stories})

# Without optimisation, or under a sanitizer, a world takes fifty times as long.
set(worlds 5000)
set(hours 10)
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    set(worlds 200)
    set(hours 1)
endif()

# The same seeds in every run, so that the result depends on the code alone.
math(EXPR sample "${worlds} / 20")
pgcm_sim_test(fixed_usual default sim --worlds ${sample})
foreach(kind adopted timers growing witnessed reconfigured defaults elections maintained etcd liveness mixed guaranteed adaptive sites)
    pgcm_sim_test(fixed_${kind} default sim --${kind} --worlds ${sample})
endforeach()

pgcm_sim_test(fresh_worlds random ${CMAKE_CURRENT_SOURCE_DIR}/fresh $<TARGET_FILE:sim> --worlds ${worlds})
pgcm_sim_test(fresh_defaults random ${CMAKE_CURRENT_SOURCE_DIR}/fresh $<TARGET_FILE:sim> --defaults --worlds ${worlds})
pgcm_sim_test(fresh_elections random ${CMAKE_CURRENT_SOURCE_DIR}/fresh $<TARGET_FILE:sim> --elections --worlds ${worlds})
pgcm_sim_test(adopted_worlds random sim --adopted --worlds ${worlds})
pgcm_sim_test(worlds_without_lease random sim --timers --worlds ${worlds})
math(EXPR growing "${worlds} / 2")  # they are longer
pgcm_sim_test(growing_worlds random_layouts sim --growing --worlds ${growing})
pgcm_sim_test(witnessed_worlds random_layouts sim --witnessed --worlds ${growing})
pgcm_sim_test(reconfigured_worlds random_layouts sim --reconfigured --worlds ${growing})
pgcm_sim_test(liveness_worlds random sim --liveness --worlds ${worlds})
pgcm_sim_test(guaranteed_worlds random sim --guaranteed --worlds ${growing})
pgcm_sim_test(mixed_worlds random_layouts sim --mixed --worlds ${growing})
pgcm_sim_test(adaptive_worlds random_layouts sim --adaptive --worlds ${worlds})
pgcm_sim_test(site_worlds random_layouts sim --sites --worlds ${growing})
pgcm_sim_test(etcd_worlds random_layouts sim --etcd --worlds ${worlds})
pgcm_sim_test(maintained_worlds random_layouts sim --maintained --worlds ${growing})

# Ten hours with the default timings, and what every cluster must bear: nobody takes over.
pgcm_sim_test(calm_hours random sim --calm --worlds ${hours})

# Not chance: each single message around each of twenty events is lost or late once.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    pgcm_sim_test(search random sim --search 1)
endif()

pgcm_test(sim_forging GROUP random TIMEOUT 900 COMMAND ${PGCM_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/forging_test.py
    PROPERTIES PROCESSORS 2 ENVIRONMENT PGCM_SIM=$<TARGET_FILE:sim>)
