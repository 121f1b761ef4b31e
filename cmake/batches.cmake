# Compiles the C files of a folder in batches, which tools/batch_sources chooses. The presets, the packages and the
# builds of earlier releases include this file (CMAKE_PROJECT_INCLUDE).
#
# A batch hides a missing #include, so the target `single_files` parses each member alone. That target also puts the
# members into compile_commands.json, for clangd and clang-tidy.
add_custom_target(single_files)
find_program(RAP_PYTHON python3 HINTS /usr/bin REQUIRED)
find_program(RAP_CTAGS ctags-universal)
if(NOT RAP_CTAGS)
  message(STATUS "Compiling one file at a time, which is slower: universal-ctags is missing")
  return()
endif()
set(unbatched "")
# The linker takes a batch whole. The client of an earlier release (tools/build_releases) must not get the files of
# src/node that call an authority.
if(NOT EXISTS ${CMAKE_SOURCE_DIR}/src/programs/client.files)
  set(unbatched src/node)
endif()
if(RAP_OS MATCHES "^(posix|darwin|windows)$") # Such a build has only the client.
  set(unbatched tests)
elseif(RAP_HARDEN) # The workload supervisor, the root helpers and the desktop workers ship with only the files that they call.
  list(APPEND unbatched src/base src/package src/wire src/pki src/desktop_worker src/agent/workload src/agent/secret
       src/agent/update src/agent/accounts src/agent/access/lease_grants.c src/agent/config.c src/agent/config_witness.c src/agent/sections.c)
endif()
execute_process(COMMAND ${RAP_PYTHON} ${CMAKE_CURRENT_LIST_DIR}/../tools/batch_sources ${CMAKE_SOURCE_DIR}
                        ${CMAKE_BINARY_DIR}/batches ${unbatched}
                OUTPUT_VARIABLE lines OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
string(REPLACE ";" "|" lines "${lines}")
string(REPLACE "\n" ";" lines "${lines}")
foreach(line ${lines})
  string(REPLACE "|" ";" members "${line}")
  list(POP_FRONT members batch)
  list(GET members 0 first)
  set("RAP_BATCH_${first}" ${batch} ${members})
endforeach()

# Uses each batch whose members all belong to the target and have the same options, such as -fwrapv.
function(rap_batch_target target)
  get_target_property(sources ${target} SOURCES)
  foreach(first ${sources})
    set(members ${RAP_BATCH_${first}})
    list(POP_FRONT members batch)
    get_property(options SOURCE ${first} TARGET_DIRECTORY ${target} PROPERTY COMPILE_OPTIONS)
    foreach(member ${members})
      get_property(own_options SOURCE ${member} TARGET_DIRECTORY ${target} PROPERTY COMPILE_OPTIONS)
      get_property(own_definitions SOURCE ${member} TARGET_DIRECTORY ${target} PROPERTY COMPILE_DEFINITIONS)
      if(NOT member IN_LIST sources OR NOT "${own_options}" STREQUAL "${options}" OR own_definitions)
        unset(batch)
      endif()
    endforeach()
    if(batch)
      list(REMOVE_ITEM sources ${members})
      list(APPEND sources ${batch})
      list(APPEND batched ${members})
      set_property(SOURCE ${batch} TARGET_DIRECTORY ${target} PROPERTY COMPILE_OPTIONS ${options})
    endif()
  endforeach()
  set_property(TARGET ${target} PROPERTY SOURCES ${sources})
  if(batched)
    add_library(${target}_single OBJECT EXCLUDE_FROM_ALL ${batched})
    foreach(property INCLUDE_DIRECTORIES COMPILE_DEFINITIONS COMPILE_OPTIONS)
      set_property(TARGET ${target}_single PROPERTY ${property} $<TARGET_PROPERTY:${target},${property}>)
    endforeach()
    target_compile_options(${target}_single PRIVATE -fsyntax-only -Werror=implicit-function-declaration)
    add_dependencies(${target}_single ${target}) # for its generated headers
    add_dependencies(single_files ${target}_single)
  endif()
endfunction()

function(rap_batch_directory directory)
  get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(STATIC_LIBRARY|EXECUTABLE)$")
      rap_batch_target(${target})
    endif()
  endforeach()
  get_property(directories DIRECTORY ${directory} PROPERTY SUBDIRECTORIES)
  foreach(subdirectory ${directories})
    rap_batch_directory(${subdirectory})
  endforeach()
endfunction()

cmake_language(DEFER CALL rap_batch_directory ${CMAKE_SOURCE_DIR})
