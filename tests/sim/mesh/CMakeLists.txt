add_executable(sim_mesh main.c world.c faults.c check.c ../runner.c)
target_link_libraries(sim_mesh PRIVATE planted_mesh rap_fabric)
target_include_directories(sim_mesh PRIVATE ${CMAKE_SOURCE_DIR}/src .)

add_test(NAME sim_mesh_seeds COMMAND sim_mesh --seeds 1-6 --jobs 1)
add_test(NAME sim_mesh_replay COMMAND sim_mesh --twice 7)
add_test(NAME sim_mesh_bugs COMMAND sim_mesh --bugs 200)
set_tests_properties(sim_mesh_seeds sim_mesh_replay sim_mesh_bugs PROPERTIES TIMEOUT 300)
rap_quick_sanitizer()
