cmake_minimum_required(VERSION 4.4)
project(rap VERSION 0.5.0 LANGUAGES C ASM)

# GCC 15 and Clang 19 are the first with all of C23 that RAP uses. Only a cross build may use GCC 15 (packaging/cross/compiler).
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
  set(compiler Clang)
  set(minimum 19)
elseif(CMAKE_CROSSCOMPILING)
  set(compiler GCC)
  set(minimum 15)
else()
  set(compiler GCC)
  set(minimum 16)
endif()
if(CMAKE_C_COMPILER_VERSION VERSION_LESS minimum)
  message(FATAL_ERROR "This build needs ${compiler} ${minimum}, but ${CMAKE_C_COMPILER} is ${CMAKE_C_COMPILER_VERSION}. "
                      "Run ./dev clean, and build with ./dev, which selects the compiler.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(RAP_WERROR "Warnings are errors" OFF)
option(RAP_HARDEN "OpenSSF compiler hardening options" OFF)
option(RAP_TESTS "Build the tests" ON)
option(RAP_FUZZ "Build fuzz targets with libFuzzer (clang)" OFF)
set(RAP_OS linux CACHE STRING "linux, or only the client for posix, darwin or windows (src/base/os/os.h)")
set(RAP_SANITIZE "" CACHE STRING "Sanitizers, e.g. address,undefined")

add_compile_definitions(_GNU_SOURCE SQLITE_ENABLE_PREUPDATE_HOOK SQLITE_ENABLE_SESSION)
add_compile_options(-Wall -Wextra -Wshadow -Wconversion -Wvla -fno-strict-aliasing)
include(cmake/zero_init.cmake)
# Replicas on all architectures must compute the same, and plain char is signed only on x86.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char)
endif()
if(RAP_WERROR)
  add_compile_options(-Werror)
endif()
if(RAP_SANITIZE)
  add_compile_definitions(RAP_PLANTED_BUGS) # tests/sim has them, and nobody but tests runs this build
  set_source_files_properties(src/base/base.c PROPERTIES COMPILE_DEFINITIONS RAP_SANITIZED)
  add_compile_options(-fsanitize=${RAP_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${RAP_SANITIZE})
  # These check every use of a pointer, which takes a quarter of the build's time. ASan still reports each invalid access.
  if(NOT RAP_FUZZ)
    add_compile_options(-fno-sanitize=null,alignment,pointer-overflow)
  endif()
  # The sanitizers' tables would need 10 MB of relocations in each position-independent test program.
  add_compile_options($<$<NOT:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,MODULE_LIBRARY>>:-fno-pie>)
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()
if(RAP_FUZZ)
  add_compile_definitions(RAP_POISON_BUFFERS)
  # A program writes its line counts only if LLVM_PROFILE_FILE is set.
  add_compile_options(-fprofile-instr-generate=/dev/null -fcoverage-mapping -fcoverage-compilation-dir=.)
  add_link_options(-fprofile-instr-generate)
endif()
if(RAP_HARDEN)
  include(cmake/harden.cmake)
endif()

if(RAP_OS MATCHES "^(linux|posix)$")
  include(cmake/libraries.cmake)
endif()

# Migrations become C: one table per directory, in file-name order.
include(cmake/embed.cmake)
rap_embed_migrations(state)
rap_embed_migrations(node)
rap_embed_migrations(raft)
rap_embed_migrations(postgres)

find_program(RAP_PYTHON python3 HINTS /usr/bin REQUIRED)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/unicode_tables.c
  COMMAND ${RAP_PYTHON} ${CMAKE_SOURCE_DIR}/tools/unicode_tables ${CMAKE_BINARY_DIR}/unicode_tables.c
  DEPENDS ${CMAKE_SOURCE_DIR}/tools/unicode_tables VERBATIM)

# One library a module, so that the link order is the include order (tools/check_tree).
function(rap_module name)
  cmake_parse_arguments(M "" "" "DEPS;LIBS;EXTRA" ${ARGN})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS src/${name}/*.c)
  list(FILTER sources EXCLUDE REGEX "/src/base/os/")
  add_library(rap_${name} STATIC ${sources} ${M_EXTRA})
  target_include_directories(rap_${name} PUBLIC src PRIVATE ${CMAKE_BINARY_DIR})
  foreach(dep ${M_DEPS})
    if(TARGET rap_${dep})
      target_link_libraries(rap_${name} PUBLIC rap_${dep})
    endif()
  endforeach()
  target_link_libraries(rap_${name} PUBLIC ${M_LIBS})
endfunction()

# src/package/build.c identifies the program: its version and commit, its target system and its storage formats.
include(cmake/version.cmake)
string(REPLACE darwin macos system ${RAP_OS})
if(RAP_OS STREQUAL "linux" AND EXISTS /etc/os-release)
  file(STRINGS /etc/os-release system REGEX "^(ID|VERSION_ID)=")
  list(SORT system)
  string(REGEX REPLACE "[^0-9a-z.;]|ID=|VERSION_" "" system "${system}")
  string(REPLACE ";" "" system "${system}")
endif()
set(forms "") # as package/build.h has them
foreach(store node raft state postgres)
  file(GLOB found CONFIGURE_DEPENDS migrations/${store}/*.sql)
  list(LENGTH found count)
  list(APPEND forms ${count})
endforeach()
string(REPLACE ";" "," forms "${forms}")
set_source_files_properties(src/package/build.c PROPERTIES COMPILE_DEFINITIONS
                            "RAP_STAMPED;RAP_SYSTEM=\"${system}\";RAP_FORMS=\"${forms}\"")

include(cmake/client_files.cmake)
if(NOT RAP_OS STREQUAL "linux")
  include(cmake/other_systems.cmake)
  include(cmake/client_tests.cmake)
  return()
endif()
include(cmake/console.cmake)

rap_module(base LIBS PkgConfig::SQLITE PkgConfig::UV Threads::Threads EXTRA ${os_sources})
rap_module(package DEPS base LIBS PkgConfig::ZLIB)
add_dependencies(rap_package build_stamp)
rap_module(stream DEPS base)
rap_module(wire DEPS base LIBS rap_msgpack)
rap_module(vpn DEPS stream wire)
rap_module(pki DEPS wire LIBS PkgConfig::CRYPTO EXTRA ${CMAKE_BINARY_DIR}/unicode_tables.c)
rap_module(json DEPS wire LIBS PkgConfig::JANSSON m)
rap_module(fabric DEPS pki vpn LIBS PkgConfig::NGTCP2 PkgConfig::UV)
# A changed frozen text would make replicas diverge, so it fails the build and not only a test.
file(GLOB_RECURSE refusing_sources CONFIGURE_DEPENDS src/authority/*.c src/pki/*.c src/wire/*.c)
add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/refusals.checked
  COMMAND ${RAP_PYTHON} ${CMAKE_SOURCE_DIR}/tools/check_refusals ${CMAKE_SOURCE_DIR}
  COMMAND ${CMAKE_COMMAND} -E touch ${CMAKE_BINARY_DIR}/refusals.checked
  DEPENDS tools/check_refusals src/wire/refusals_29.h ${refusing_sources} VERBATIM)
rap_module(authority DEPS fabric package LIBS PkgConfig::RAFT PkgConfig::ZSTD PkgConfig::UV PkgConfig::PQ
           PkgConfig::SSL
           EXTRA ${CMAKE_BINARY_DIR}/migrations_state.c
                 ${CMAKE_BINARY_DIR}/migrations_raft.c
                 ${CMAKE_BINARY_DIR}/migrations_postgres.c ${CMAKE_BINARY_DIR}/refusals.checked)
# Each replica computes the same of whatever number somebody sent: sums wrap.
file(GLOB_RECURSE state_sources CONFIGURE_DEPENDS src/authority/state/*.c src/authority/nouns/*.c src/authority/replay/*.c)
set_source_files_properties(${state_sources} PROPERTIES COMPILE_OPTIONS -fwrapv)
foreach(filters workload_filters sandbox_filters)
  add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/${filters}.c
    COMMAND ${RAP_PYTHON} -B ${CMAKE_SOURCE_DIR}/tools/${filters} ${CMAKE_BINARY_DIR}/${filters}.c
    DEPENDS tools/${filters} tools/seccomp_filters.py VERBATIM)
endforeach()
rap_module(agent DEPS fabric package EXTRA ${CMAKE_BINARY_DIR}/migrations_node.c ${CMAKE_BINARY_DIR}/workload_filters.c
           ${CMAKE_BINARY_DIR}/sandbox_filters.c)
rap_module(client DEPS json pki vpn LIBS PkgConfig::UV PkgConfig::CURL PkgConfig::GNUTLS)
rap_module(admin DEPS client agent pki LIBS PkgConfig::UV PkgConfig::MHD PkgConfig::CURL PkgConfig::YAML m
           EXTRA ${CMAKE_BINARY_DIR}/console_files.c)
rap_embed_text(install_script_template src/node/install/install.sh)
if(P11_KIT_FOUND)
  set_source_files_properties(src/admin/cli/pkcs11_key.c PROPERTIES COMPILE_DEFINITIONS RAP_HAVE_P11_KIT
                              COMPILE_OPTIONS "-isystem;${P11_KIT_INCLUDE_DIRS}")
  target_link_libraries(rap_admin PUBLIC ${P11_KIT_LINK_LIBRARIES})
endif()
rap_module(node DEPS admin EXTRA ${CMAKE_BINARY_DIR}/install_script_template.c)

file(GLOB main_sources CONFIGURE_DEPENDS src/*.c)
if(main_sources)
  add_executable(rap ${main_sources} src/programs/common.c)
  target_link_libraries(rap PRIVATE rap_node rap_authority)
  target_include_directories(rap PRIVATE ${CMAKE_BINARY_DIR})
  include(cmake/client.cmake)
  include(cmake/install.cmake)
  include(cmake/nss.cmake)
  include(cmake/net.cmake)
  include(cmake/workload.cmake)
  include(cmake/worker.cmake)
  include(cmake/portable.cmake) # after all programs
endif()

if(RAP_TESTS OR RAP_FUZZ)
  enable_testing()
  # There are many, and mold links one in a tenth of the time. The program itself gets the usual linker.
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=mold RAP_HAVE_MOLD)
  if(RAP_HAVE_MOLD)
    add_link_options(-fuse-ld=mold -Wl,--threads=1) # Ninja already keeps every core busy.
    if(NOT RAP_SANITIZE) # Copying line numbers takes half of the time. `./dev test unit` builds programs that have them.
      add_link_options(-Wl,--strip-debug,--build-id=none)
    endif()
  endif()
  add_subdirectory(tests)
endif()
