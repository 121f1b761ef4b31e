# As ../: its own build of what it runs, with the planted bugs compiled in.
add_executable(sim_mesh main.c world.c faults.c check.c ../runner.c ${CMAKE_SOURCE_DIR}/src/fabric/mesh/mesh.c
  ${CMAKE_SOURCE_DIR}/src/fabric/mesh/mesh_link.c ${CMAKE_SOURCE_DIR}/src/fabric/mesh/mesh_peers.c
  ${CMAKE_SOURCE_DIR}/src/fabric/mesh/mesh_intents.c ${CMAKE_SOURCE_DIR}/src/fabric/mesh/mesh_lookup.c
  ${CMAKE_SOURCE_DIR}/src/fabric/mesh/route.c ${CMAKE_SOURCE_DIR}/src/fabric/mesh/route_recv.c
  ${CMAKE_SOURCE_DIR}/src/fabric/mesh/route_select.c ${CMAKE_SOURCE_DIR}/src/fabric/mesh/route_send.c
  ${CMAKE_SOURCE_DIR}/src/wire/messages/mesh_msg.c ${CMAKE_SOURCE_DIR}/src/base/base.c
  ${CMAKE_SOURCE_DIR}/src/base/rng.c ${CMAKE_SOURCE_DIR}/src/base/log.c
  ${CMAKE_SOURCE_DIR}/src/base/file.c
  ${CMAKE_SOURCE_DIR}/src/base/disk_fault.c ${CMAKE_SOURCE_DIR}/src/base/thread.c
  ${CMAKE_SOURCE_DIR}/src/base/err.c
  ${CMAKE_SOURCE_DIR}/src/base/clock.c ${CMAKE_SOURCE_DIR}/src/base/text.c
  ${CMAKE_SOURCE_DIR}/src/base/buf.c ${CMAKE_SOURCE_DIR}/src/base/table.c)
target_compile_definitions(sim_mesh PRIVATE RAP_PLANTED_BUGS)
target_include_directories(sim_mesh PRIVATE ${CMAKE_SOURCE_DIR}/src .)

add_test(NAME sim_mesh_seeds COMMAND sim_mesh --seeds 1-6 --jobs 1)
add_test(NAME sim_mesh_replay COMMAND sim_mesh --twice 7)
add_test(NAME sim_mesh_bugs COMMAND sim_mesh --bugs 200)
set_tests_properties(sim_mesh_seeds sim_mesh_replay sim_mesh_bugs PROPERTIES TIMEOUT 300)
rap_quick_sanitizer()
