# A toolchain for 64-bit Windows: the mingw-w64 of .ci/toolchain windows. Tests run by wine.
set(CMAKE_SYSTEM_NAME Windows)
set(CMAKE_SYSTEM_PROCESSOR x86_64)
cmake_path(SET mingw NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../build/toolchains/windows)
set(CMAKE_C_COMPILER ${mingw}/bin/x86_64-w64-mingw32-gcc) # for googletest
set(CMAKE_CXX_COMPILER ${mingw}/bin/x86_64-w64-mingw32-g++)
set(CMAKE_RC_COMPILER ${mingw}/bin/x86_64-w64-mingw32-windres)
set(CMAKE_CROSSCOMPILING_EMULATOR wine)
set(CMAKE_FIND_ROOT_PATH ${mingw}/x86_64-w64-mingw32)
set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
foreach(kind LIBRARY INCLUDE PACKAGE)
    set(CMAKE_FIND_ROOT_PATH_MODE_${kind} ONLY)
endforeach()
