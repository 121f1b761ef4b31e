# Linking a unit test takes longer than compiling it, so the tests of a module share one program, such as wire_tests.
# Each test still runs in its own process: `wire_tests wire_mp_test`. The script wire_mp_test runs that command.
#
# A test gets its own program if it exports a function besides `int main(void)`. Such a function replaces or wraps
# another one in the whole program, and must not affect other tests.

# These define a function such as `send` or `revoke`, which the precompiled header declares. They do not share a program.
set(with_a_system_calls_name "^(agent_join_prepare|authority_fsm_(factor|held|person)|worker_screen)_test$")

function(rap_unit_program program main)
  add_executable(${program} ${main})
  set_property(SOURCE ${main} PROPERTY COMPILE_DEFINITIONS UNIT_MAIN=main)
  target_link_libraries(${program} PRIVATE unit_tests)
  if(NOT program MATCHES ${with_a_system_calls_name})
    target_precompile_headers(${program} REUSE_FROM unit_tests)
  endif()
  if(program MATCHES "^authority_") # lib/ready_schema.c, lib/record_answers.c, lib/fresh_signature.c, lib/old_names.c
    target_link_options(${program} PRIVATE -Wl,--wrap=fsm_schema_new -Wl,--wrap=fsm_schema_raise
                        -Wl,--undefined=__wrap_fsm_schema_raise -Wl,--wrap=fsm_apply
                        -Wl,--undefined=__wrap_fsm_apply -Wl,--wrap=pki_sign -Wl,--wrap=pki_verify
                        -Wl,--undefined=__wrap_pki_sign -Wl,--wrap=query_resolve -Wl,--undefined=__wrap_query_resolve)
  endif()
endfunction()

function(rap_shared_unit_program program)
  set(main ${CMAKE_CURRENT_BINARY_DIR}/${program}.c)
  rap_unit_program(${program} ${main})
  set(tests $<TARGET_PROPERTY:${program},RAP_UNIT_TESTS>)
  file(GENERATE OUTPUT ${main} CONTENT
       "#define UNIT_TESTS(X) X($<JOIN:${tests},) X(>)\n#include \"unit/shared_main.h\"\n")
endfunction()

function(rap_unit_test name source)
  file(STRINGS ${source} exported REGEX "^[a-z][a-z0-9_ *]*[ *][a-z0-9_]+\\(")
  list(FILTER exported INCLUDE REGEX "^[a-z]") # A semicolon splits a line.
  list(FILTER exported EXCLUDE REGEX "^(static |typedef |extern |int main\\(void\\))")
  if(exported OR name MATCHES ${with_a_system_calls_name})
    rap_unit_program(${name} ${source})
    add_test(NAME ${name} COMMAND ${name})
    return()
  endif()
  string(REGEX REPLACE "_.*" _tests program ${name})
  if(NOT TARGET ${program})
    rap_shared_unit_program(${program})
  endif()
  target_sources(${program} PRIVATE ${source})
  set_property(TARGET ${program} APPEND PROPERTY RAP_UNIT_TESTS ${name})
  set_property(SOURCE ${source} PROPERTY COMPILE_DEFINITIONS UNIT_MAIN=${name}_main)
  add_test(NAME ${name} COMMAND ${program} ${name})
  add_custom_target(${name} DEPENDS ${program})
  file(GENERATE OUTPUT ${name} CONTENT "#!/bin/sh\nexec '$<TARGET_FILE:${program}>' ${name}\n"
       FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
endfunction()
