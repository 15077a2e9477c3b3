# pgcm_room(NAME [ROOM...]): core/NAME becomes the library pgcm_NAME that sees the rooms named after it.
add_library(pgcm_options INTERFACE)
target_compile_options(pgcm_options INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
    $<$<BOOL:${PGCM_WERROR}>:-Werror>)
# GCC takes the allocation of Asio's coroutine frames for a plain operator new, the move of a std::variant to read all its
# alternatives, and a braced list in one branch of ?: to be destroyed after its end.
target_compile_options(pgcm_options INTERFACE
    "$<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete;-Wno-maybe-uninitialized;-Wdangling-pointer=1>")
# Of several files in one it takes what is in their unnamed namespaces for something that others could see.
if(CMAKE_UNITY_BUILD)
    target_compile_options(pgcm_options INTERFACE -Wno-subobject-linkage)
endif()

# GCC compiles a tenth faster when it collects no garbage below 1 GB.
target_compile_options(pgcm_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
# No path of the checkout in the program, which also lets ccache serve one checkout from another.
target_compile_options(pgcm_options INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)

# The files of the page become part of the program.
function(pgcm_embed_page)
    set(folder ${PROJECT_SOURCE_DIR}/core/http/page)
    set(made ${CMAKE_BINARY_DIR}/page_files.cpp)
    file(GLOB files CONFIGURE_DEPENDS ${folder}/*)
    add_custom_command(OUTPUT ${made} DEPENDS ${files} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
        COMMAND ${CMAKE_COMMAND} -DOUT=${made} -DFOLDER=${folder} -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
    target_sources(pgcm_http PRIVATE ${made})
endfunction()

# The text of a file becomes a variable that a header of the module declares.
function(pgcm_embed_text module header variable path)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${path})
    file(READ ${PROJECT_SOURCE_DIR}/${path} text)
    file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/${variable}.cpp @ONLY CONTENT
        "#include \"@module@/@header@\"\nconst std::string_view pgcm::@module@::@variable@ = R\"~(@text@)~\";\n")
    target_sources(pgcm_${module} PRIVATE ${CMAKE_BINARY_DIR}/${variable}.cpp)
endfunction()

# The library pgcm_commit defines built_commit() of core/model/version.hpp. Each build looks at the commit again.
function(pgcm_embed_commit)
    set(made ${CMAKE_BINARY_DIR}/commit.cpp)
    add_custom_target(pgcm_find_commit BYPRODUCTS ${made}
        COMMAND ${CMAKE_COMMAND} -DOUT=${made} -DSOURCE=${PROJECT_SOURCE_DIR} -P ${PROJECT_SOURCE_DIR}/cmake/commit.cmake)
    add_library(pgcm_commit STATIC ${made})
    target_include_directories(pgcm_commit PRIVATE ${PROJECT_SOURCE_DIR}/core)
    add_dependencies(pgcm_commit pgcm_find_commit)
endfunction()

set(system linux)
set(other_system windows)
if(WIN32)
    set(system windows)
    set(other_system linux)
endif()

# All modules have the same include path, so the compiler would not notice a header of one that is not linked.
function(pgcm_check_includes name)
    set(visible ${name})
    foreach(other IN LISTS ARGN)
        get_target_property(indirect pgcm_${other} PGCM_VISIBLE_MODULES)
        list(APPEND visible ${indirect})
    endforeach()
    list(REMOVE_DUPLICATES visible)
    set_target_properties(pgcm_${name} PROPERTIES PGCM_VISIBLE_MODULES "${visible}")

    list(JOIN visible | allowed)
    set(folder ${PROJECT_SOURCE_DIR}/core/${name})
    set(stamp ${CMAKE_BINARY_DIR}/${name}.includes)
    file(GLOB_RECURSE files CONFIGURE_DEPENDS ${folder}/*.cpp ${folder}/*.hpp)
    add_custom_command(OUTPUT ${stamp} DEPENDS ${files} VERBATIM COMMAND ${CMAKE_COMMAND} -DFOLDER=${folder}
        -DALLOWED=${allowed} -DSTAMP=${stamp} -P ${PROJECT_SOURCE_DIR}/cmake/check_includes.cmake)
    add_custom_target(pgcm_${name}_includes DEPENDS ${stamp})
    add_dependencies(pgcm_${name} pgcm_${name}_includes)
endfunction()

function(pgcm_room name)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/core/${name}/*.cpp)
    list(FILTER sources EXCLUDE REGEX /os/${other_system}/)
    list(TRANSFORM ARGN PREPEND pgcm_ OUTPUT_VARIABLE rooms)
    if(sources)
        add_library(pgcm_${name} STATIC ${sources})
        target_include_directories(pgcm_${name} PUBLIC ${PROJECT_SOURCE_DIR}/core)
        target_link_libraries(pgcm_${name} PUBLIC ${rooms} pgcm_libraries PRIVATE pgcm_options)
    else()
        add_library(pgcm_${name} INTERFACE)
        target_include_directories(pgcm_${name} INTERFACE ${PROJECT_SOURCE_DIR}/core)
        target_link_libraries(pgcm_${name} INTERFACE ${rooms} pgcm_libraries)
    endif()
    pgcm_check_includes(${name} ${ARGN})
    if(name STREQUAL "http")
        target_link_libraries(pgcm_http PRIVATE OpenSSL::SSL OpenSSL::Crypto)
        pgcm_embed_page()
    endif()
    if(name STREQUAL "model")
        target_compile_definitions(pgcm_model PRIVATE PGCM_VERSION="${PROJECT_VERSION}")
    endif()
    if(name MATCHES "^(node|preflight)$")
        target_link_libraries(pgcm_${name} PRIVATE OpenSSL::Crypto)
    endif()
    if(name STREQUAL "config" AND YAML_FOUND) # Debian has no yaml-cpp for Windows
        target_link_libraries(pgcm_config PRIVATE ${YAML_LIBRARY})
        target_compile_definitions(pgcm_config PRIVATE PGCM_YAML_CPP_VERSION="${YAML_VERSION}")
    endif()
    if(name STREQUAL "node")
        pgcm_embed_text(node sql.hpp roles_sql examples/least-privilege.sql)
        pgcm_embed_text(node sql.hpp schema_sql core/node/schema.sql)
    endif()
    if(name STREQUAL "bootstrap")
        pgcm_embed_text(bootstrap host_steps.hpp packaged_configuration packaging/pgcm.toml)
    endif()
    if(name STREQUAL "os")
        target_include_directories(pgcm_os PUBLIC ${PROJECT_SOURCE_DIR}/core/os/${system})
    endif()
    if(name STREQUAL "postgres")
        target_link_libraries(pgcm_postgres PUBLIC PkgConfig::PQ PRIVATE OpenSSL::SSL OpenSSL::Crypto)
    endif()
endfunction()
