# Writes build_stamp.h: the version, commit and release number of the source tree. Only src/package/build.c includes it.
# CMakeLists.txt includes this file, and every build runs it again as a script (cmake -P). The header is rewritten only
# when its content changes, so a new commit recompiles one file.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  set(SOURCE_DIR ${CMAKE_SOURCE_DIR})
  set(STAMP ${CMAKE_BINARY_DIR}/build_stamp.h)
  set(VERSION ${PROJECT_VERSION})
  string(TIMESTAMP CONFIGURED_AT "%Y%m%d%H%M%S" UTC)
  add_custom_target(build_stamp BYPRODUCTS ${STAMP} COMMENT "Checking the commit"
    COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${SOURCE_DIR} -DSTAMP=${STAMP} -DVERSION=${VERSION}
            -DCONFIGURED_AT=${CONFIGURED_AT} -P ${CMAKE_CURRENT_LIST_FILE} VERBATIM)
endif()

execute_process(COMMAND ${SOURCE_DIR}/tools/source_commit OUTPUT_VARIABLE source_commit ERROR_QUIET)
if(source_commit MATCHES "^([0-9a-f]+) ([0-9]+)\n$")
  set(stamp_commit ${CMAKE_MATCH_1})
  set(stamp_release ${CMAKE_MATCH_2})
else()
  set(stamp_commit "")
  set(stamp_release ${CONFIGURED_AT})
endif()
file(CONFIGURE OUTPUT ${STAMP} @ONLY CONTENT [[
#define RAP_VERSION "@VERSION@"
#define RAP_COMMIT "@stamp_commit@"
#define RAP_RELEASE "@stamp_release@"
]])
