# The oldest GCC that builds pgcm. The cross compilers for ARM and Windows are one release behind.
set(oldest_gcc 16)
if(CMAKE_CROSSCOMPILING)
    set(oldest_gcc 15)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest_gcc)
    message(FATAL_ERROR "pgcm needs GCC ${oldest_gcc} or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
        "Remove ${CMAKE_BINARY_DIR}, which remembers the compiler, and see docs/install.md.")
endif()

# The hosts that run pgcm have the runtime libraries of an older GCC. Loading libstdc++, with its thousands of symbols,
# would also be most of what a short command costs.
add_link_options(-static-libstdc++ -static-libgcc)

# A libstdc++ that was configured for an old glibc, as conda-forge's is, times a condition variable by the wall clock. If
# that were set back, the virtual IP address would expire before its renewal.
if(NOT WIN32)
    add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
endif()

# ccache knows GCC only by its name. For a script named c++ it would reject each precompiled header of another checkout,
# and so every file that includes one.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_LAUNCHER STREQUAL "ccache")
    set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_COMPILERTYPE=gcc ccache)
endif()
