# Writes the commit of the checkout SOURCE into the C++ file OUT, unless that has it already.
cmake_minimum_required(VERSION 4.4)

set(commit "$Format:%H$")  # git archive replaces this
if(EXISTS ${SOURCE}/.git)
    execute_process(COMMAND git -C ${SOURCE} rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
endif()
if(commit MATCHES "^[0-9a-f]+")
    string(SUBSTRING "${commit}" 0 8 commit)
else()
    set(commit unknown)
endif()
file(CONFIGURE OUTPUT ${OUT} @ONLY CONTENT
    "#include \"model/version.hpp\"\nstd::string_view pgcm::built_commit() { return \"@commit@\"; }\n")
