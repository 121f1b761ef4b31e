pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)

# Every module library there is, for tests that may look anywhere.
set(RAP_LIBS "")
foreach(m worker node admin client agent authority fabric json pki wire vpn stream package base)
  if(TARGET rap_${m})
    list(APPEND RAP_LIBS rap_${m})
  endif()
endforeach()

file(GLOB lib_sources CONFIGURE_DEPENDS lib/*.c)
if(lib_sources)
  add_library(rap_testlib STATIC ${lib_sources})
  target_include_directories(rap_testlib PUBLIC .)
  target_link_libraries(rap_testlib PUBLIC ${RAP_LIBS} PkgConfig::CMOCKA)
  list(PREPEND RAP_LIBS rap_testlib)
endif()

# Takes lib/private_home.c into a program.
add_library(private_home INTERFACE)
target_link_options(private_home INTERFACE -Wl,--wrap=getpwuid -Wl,--undefined=__wrap_getpwuid)

# llhttp is the second HTTP parser of lib/http_differential.c. Debian's node-llhttp has its sources, and libllhttp-dev has a library.
add_library(reference_http INTERFACE)
find_path(LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp /usr/share/llhttp)
find_library(LLHTTP_LIBRARY llhttp)
find_path(LLHTTP_SOURCES llhttp.c PATHS /usr/share/llhttp)
if(LLHTTP_INCLUDE AND (LLHTTP_LIBRARY OR LLHTTP_SOURCES))
  set_source_files_properties(lib/http_differential.c PROPERTIES COMPILE_DEFINITIONS HAVE_LLHTTP
                              COMPILE_OPTIONS "-idirafter;${LLHTTP_INCLUDE}")
  if(LLHTTP_LIBRARY)
    target_link_libraries(reference_http INTERFACE -Wl,--no-as-needed ${LLHTTP_LIBRARY})
  else()
    add_library(llhttp OBJECT EXCLUDE_FROM_ALL ${LLHTTP_SOURCES}/llhttp.c ${LLHTTP_SOURCES}/api.c ${LLHTTP_SOURCES}/http.c)
    target_include_directories(llhttp PRIVATE ${LLHTTP_INCLUDE})
    target_compile_options(llhttp PRIVATE -w -O0 -fno-sanitize=all)
    target_link_libraries(reference_http INTERFACE $<TARGET_OBJECTS:llhttp> llhttp)
  endif()
endif()

# Memory that is freed stays unused for a while, so that AddressSanitizer knows a late access. 16 MiB of it are more
# than a test case frees between the two; the usual 256 MiB are touched page by page, which takes half of the time that
# a test with SQLite needs. What is run by hand has the usual ones. For the tests of this directory that exist by now.
macro(rap_quick_sanitizer)
  get_property(all DIRECTORY PROPERTY TESTS)
  set_property(TEST ${all} APPEND PROPERTY ENVIRONMENT_MODIFICATION
               "ASAN_OPTIONS=string_prepend:quarantine_size_mb=16:")
endmacro()

# Fuzz targets: libFuzzer binaries under the fuzz preset; everywhere else each is replayed over its
# corpus as an ordinary test.
file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/fuzz_*.c)
set(without "^$")
if(NOT TARGET rap_worker)
  set(without "/(fuzz_)?worker_[a-z_]*\\.c$")
endif()
list(FILTER fuzz_sources EXCLUDE REGEX ${without})
if(NOT TARGET rdp-worker)
  list(FILTER fuzz_sources EXCLUDE REGEX "/fuzz_rdp_cut\\.c$")
endif()
# fuzz/support/ has the parts that several targets share, and fuzz/NAME/ has the further files of fuzz_NAME.c.
file(GLOB fuzz_support_sources CONFIGURE_DEPENDS fuzz/support/*.c)
list(FILTER fuzz_support_sources EXCLUDE REGEX "/seed\\.c$")
add_library(fuzz_support STATIC ${fuzz_support_sources})
target_link_libraries(fuzz_support PUBLIC ${RAP_LIBS} private_home)
add_library(fuzz_driver OBJECT fuzz/support/seed.c)
target_include_directories(fuzz_driver PRIVATE . ${CMAKE_SOURCE_DIR}/src)
if(RAP_FUZZ)
  target_link_options(fuzz_driver INTERFACE -fsanitize=fuzzer)
else()
  target_sources(fuzz_driver PRIVATE fuzz/replay.c)
  target_compile_options(fuzz_support PUBLIC -O0 -U_FORTIFY_SOURCE) # as for the unit tests below
endif()
add_custom_target(fuzz_programs DEPENDS rap) # llvm-cov takes the lines of all source files from `rap`.
foreach(src ${fuzz_sources})
  get_filename_component(name ${src} NAME_WE)
  string(REPLACE fuzz_ fuzz/ folder ${name})
  file(GLOB parts CONFIGURE_DEPENDS ${folder}/*.c)
  add_executable(${name} ${src} ${parts})
  add_dependencies(fuzz_programs ${name})
  target_link_libraries(${name} PRIVATE fuzz_driver fuzz_support)
  include(${CMAKE_CURRENT_SOURCE_DIR}/${folder}/link.cmake OPTIONAL)
  if(NOT RAP_FUZZ)
    add_test(NAME ${name} COMMAND ${name} ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${name})
    set_tests_properties(${name} PROPERTIES LABELS fuzz)
  endif()
endforeach()

target_link_libraries(fuzz_http1 PRIVATE reference_http)
target_sources(fuzz_names_request PRIVATE ${CMAKE_SOURCE_DIR}/src/net_helper/names/parse.c)
target_sources(fuzz_net_helper_request PRIVATE ${CMAKE_SOURCE_DIR}/src/net_helper/request.c)
target_sources(fuzz_gateway PRIVATE ${CMAKE_SOURCE_DIR}/src/net_helper/gateway/parse.c
               ${CMAKE_SOURCE_DIR}/src/net_helper/request.c)
if(TARGET fuzz_rdp_cut)
  target_sources(fuzz_rdp_cut PRIVATE ${CMAKE_SOURCE_DIR}/src/desktop_worker/protocols/rdp_cut.c)
  target_link_libraries(fuzz_rdp_cut PRIVATE PkgConfig::FREERDP)
endif()

if(RAP_TESTS)
  file(GLOB unit_sources CONFIGURE_DEPENDS unit/*_test.c)
  list(FILTER unit_sources EXCLUDE REGEX ${without})
  # This library holds the options of the unit tests and their precompiled header. It has no code.
  file(CONFIGURE OUTPUT unit_tests.c CONTENT "")
  add_library(unit_tests OBJECT ${CMAKE_CURRENT_BINARY_DIR}/unit_tests.c)
  target_include_directories(unit_tests PUBLIC . ${CMAKE_BINARY_DIR})
  target_compile_definitions(unit_tests PUBLIC RAP_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
  # The code under test is optimised. The tests themselves compile twice as fast without.
  target_compile_options(unit_tests PUBLIC -O0 -g1 -U_FORTIFY_SOURCE)
  target_link_libraries(unit_tests PUBLIC ${RAP_LIBS} private_home PkgConfig::CMOCKA PkgConfig::JANSSON)
  target_precompile_headers(unit_tests PRIVATE <errno.h> <fcntl.h> <unistd.h> <uv.h> <base/clock.h> <base/file.h>
                            <base/log.h> <base/text.h> <pki/pki.h> <wire/cmd.h> <unit/rename_main.h>)
  include(${CMAKE_SOURCE_DIR}/cmake/unit_tests.cmake)
  foreach(src ${unit_sources})
    get_filename_component(name ${src} NAME_WE)
    rap_unit_test(${name} ${src})
    set_tests_properties(${name} PROPERTIES TIMEOUT 900) # for a test that hangs: a busy machine may take minutes
    if(name STREQUAL agent_update_test) # it notes what is done to the disk
      target_link_options(${name} PRIVATE -Wl,--wrap=open -Wl,--wrap=write -Wl,--wrap=pwrite -Wl,--wrap=fsync
                          -Wl,--wrap=rename -Wl,--wrap=unlink -Wl,--wrap=pread)
    endif()
    if(name STREQUAL authority_answers_test) # it garbles every text that users see
      target_link_options(${name} PRIVATE -Wl,--wrap=fsm_refuse_text -Wl,--wrap=fsm_warning_text
                          -Wl,--wrap=errmsg_set_text -Wl,--wrap=errmsg_wrap_text -Wl,--wrap=err_text
                          -Wl,--wrap=right_givers)
    endif()
    if(name STREQUAL agent_entry_attempt_test) # it plays the serving nodes
      foreach(function stream_open stream_send stream_close stream_reset stream_peer stream_away_ms peer_rtt)
        target_link_options(${name} PRIVATE -Wl,--wrap=fabric_${function})
      endforeach()
    endif()
    if(name STREQUAL authority_auto_approve_test)
      target_link_options(${name} PRIVATE -Wl,--wrap=call_internal)
    endif()
    if(name STREQUAL authority_health_test)
      target_link_options(${name} PRIVATE -Wl,--wrap=clock_mono_ms)
    endif()
  endforeach()
  target_link_libraries(wire_tests PRIVATE reference_http)
  target_link_libraries(pki_tests PRIVATE PkgConfig::NGTCP2)
  target_link_libraries(fabric_tests PRIVATE PkgConfig::NGTCP2)
  # cmake/client_tests.cmake builds these files. This target puts them into compile_commands.json, for clangd and clang-tidy.
  file(GLOB raptest_sources CONFIGURE_DEPENDS client/*.c)
  add_library(raptest_files OBJECT EXCLUDE_FROM_ALL ${raptest_sources})
  target_link_libraries(raptest_files PRIVATE unit_tests)
  # End-to-end tests preload these into real processes, also into those without a sanitizer, such as sshd and rap-net.
  foreach(preloaded diskfault nftfault netprobe clockskew heard sandboxprobe shadow stocklimits tokenfault)
    add_library(${preloaded} MODULE e2e/${preloaded}.c)
    target_link_libraries(${preloaded} PRIVATE ${CMAKE_DL_LIBS})
    target_compile_options(${preloaded} PRIVATE -fno-sanitize=all -fPIC)
    target_link_options(${preloaded} PRIVATE -fno-sanitize=all)
  endforeach()
  foreach(sub sim sim/mesh sim/nat sim/stolen bench e2e tools)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${sub}/CMakeLists.txt)
      add_subdirectory(${sub})
    endif()
  endforeach()
  set_property(TARGET tokenfault PROPERTY LINK_OPTIONS -fno-sanitize=all) # It is a PKCS#11 module, which -z nodlopen would block.
  target_include_directories(tokenfault SYSTEM PRIVATE ${P11_KIT_INCLUDE_DIRS})

  # Everything that the end-to-end tests run.
  add_custom_target(e2e_programs)
  add_dependencies(e2e_programs installed diskfault nftfault netprobe clockskew heard shadow stocklimits attacker badrelease idleleader
                   hostilefront link_emulator mock_quorum sandboxprobe tokenfault)

  # Everything that ctest runs. unit_programs lacks the fuzz targets.
  add_custom_target(unit_programs)
  add_custom_target(test_programs)
  add_dependencies(test_programs unit_programs)
  foreach(directory . sim sim/mesh sim/nat sim/stolen tools)
    get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
    foreach(target ${targets})
      get_target_property(type ${target} TYPE)
      get_target_property(excluded ${target} EXCLUDE_FROM_ALL)
      if(type STREQUAL EXECUTABLE AND target MATCHES "^fuzz_")
        add_dependencies(test_programs ${target})
      elseif(type STREQUAL EXECUTABLE AND NOT excluded)
        add_dependencies(unit_programs ${target})
      endif()
    endforeach()
  endforeach()
endif()
rap_quick_sanitizer()
