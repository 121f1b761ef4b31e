# The simulation has its own build of what it runs, with the planted bugs compiled in
# (-DRAP_PLANTED_BUGS, see base/base.h): no other binary has them, but for builds with sanitizers, where all have.
file(GLOB_RECURSE planted_sources CONFIGURE_DEPENDS
     ${CMAKE_SOURCE_DIR}/src/base/*.c ${CMAKE_SOURCE_DIR}/src/wire/*.c ${CMAKE_SOURCE_DIR}/src/pki/*.c
     ${CMAKE_SOURCE_DIR}/src/package/*.c ${CMAKE_SOURCE_DIR}/src/stream/*.c ${CMAKE_SOURCE_DIR}/src/vpn/*.c
     ${CMAKE_SOURCE_DIR}/src/authority/state/*.c ${CMAKE_SOURCE_DIR}/src/authority/nouns/*.c)
# And every other file of theirs that has a planted bug.
file(GLOB_RECURSE others CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/authority/*.c ${CMAKE_SOURCE_DIR}/src/agent/*.c)
list(REMOVE_ITEM others ${planted_sources})
foreach(f ${others})
  file(STRINGS ${f} has_one REGEX "PLANTED\\(" LIMIT_COUNT 1)
  if(has_one)
    list(APPEND planted_sources ${f})
  endif()
endforeach()
list(APPEND planted_sources ${CMAKE_BINARY_DIR}/migrations_state.c ${CMAKE_BINARY_DIR}/migrations_raft.c)
if(RAP_SANITIZE)
  set(planted_sources "")
endif()
file(GLOB sim_sources CONFIGURE_DEPENDS *.c)

add_executable(sim ${sim_sources} ../lib/any_command.c ../lib/ready_schema.c ${planted_sources})
target_compile_definitions(sim PRIVATE RAP_PLANTED_BUGS)
target_include_directories(sim PRIVATE ${CMAKE_SOURCE_DIR}/src . ..)
# Most of these libraries never runs here.
target_link_libraries(sim PRIVATE rap_agent rap_authority)
# What the product takes from the kernel is the seed's to decide (secrets.c), and a stream to a node
# goes through a modelled network (hosts.c).
foreach(f rng_bytes clock_wall_ms clock_mono_ms log_write fabric_serve fabric_stream_accept
        fabric_stream_send fabric_stream_reset fabric_stream_close fabric_stream_peer
        refused_peer fsm_schema_new fsm_schema_raise)
  target_link_options(sim PRIVATE -Wl,--wrap=${f})
endforeach()

# A taste in every test run; `sim --seeds 1-1000 --jobs 2` is the meal.
add_test(NAME sim_seeds COMMAND sim --seeds 1-6 --seconds 60)
add_test(NAME sim_replay COMMAND sim --twice 7 --seconds 60)
add_test(NAME sim_bugs COMMAND sim --bugs 100)
set_tests_properties(sim_seeds sim_replay sim_bugs PROPERTIES TIMEOUT 300)
rap_quick_sanitizer()
