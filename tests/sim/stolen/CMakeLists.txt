# One authority of three is stolen, and sends anything at all.
add_executable(sim_stolen main.c level.c ../runner.c)
target_include_directories(sim_stolen PRIVATE ${CMAKE_SOURCE_DIR}/src .. ../..)
target_link_libraries(sim_stolen PRIVATE planted_control_plane ${RAP_LIBS})

# `sim_stolen --seeds 1-100` has it lie for an hour in each.
add_test(NAME sim_stolen_seeds COMMAND sim_stolen --seeds 1-4 --seconds 60 --jobs 1)
add_test(NAME sim_stolen_bugs COMMAND sim_stolen --bugs 1)
set_tests_properties(sim_stolen_seeds sim_stolen_bugs PROPERTIES TIMEOUT 300)
rap_quick_sanitizer()
