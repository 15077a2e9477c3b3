# Reported, never asserted; not part of ctest. tests/bench/run measures whole programs.
find_package(benchmark QUIET)  # .ci/packages bench
if(NOT benchmark_FOUND)
    return()
endif()
add_executable(bench_core EXCLUDE_FROM_ALL core.cpp)
target_link_libraries(bench_core PRIVATE pgcm_failover pgcm_monitor pgcm_options benchmark::benchmark_main)
