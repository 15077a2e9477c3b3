# Writes the test files SOURCES, relative to ROOT, into the one file OUT, so that they share the instantiation of templates.
# CMake's unity build cannot do that, because their helpers have the same names. Here the last unnamed namespace of each
# file gets the name of that file, so its tests must be in the same namespace as its helpers.
cmake_minimum_required(VERSION 4.4)

set(joined "")
foreach(source IN LISTS SOURCES)
    file(READ ${ROOT}/${source} text)
    cmake_path(GET source STEM name)
    string(REGEX REPLACE "^(.*)\nnamespace {\n" "\\1\nnamespace ${name} {\n" text "${text}")
    string(APPEND joined "#line 1 \"${source}\"\n${text}")
endforeach()
file(WRITE ${OUT} "${joined}")
