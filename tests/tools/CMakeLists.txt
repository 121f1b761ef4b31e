# The checks of the tree, and the proofs that they can fail.
foreach(name batch_sources_test bench_smoke_test check_tree_test check_refusals_test check_hardening_test crashes_test cross_sources_test e2e_lib_test harness_test jepsen_test lint_new_test manual_test
        fuzz_coverage_test image_test memory_watch_test promises_test purge_test release_test sbom_test unit_exposure_test version_test workflows_test actionlint_test)
  add_test(NAME ${name} COMMAND python3 -B ${CMAKE_SOURCE_DIR}/tests/e2e/private_home.py ${CMAKE_CURRENT_SOURCE_DIR}/${name})
endforeach()
add_test(NAME check_mirror_ddl COMMAND ${CMAKE_SOURCE_DIR}/tools/mirror_ddl ${CMAKE_SOURCE_DIR})
add_test(NAME check_tree COMMAND ${CMAKE_SOURCE_DIR}/tools/check_tree ${CMAKE_SOURCE_DIR})
# docs/reference/openapi.yaml is written from the rows of the methods: `build-dev/tests/tools/openapi docs/reference/openapi.yaml`.
add_executable(openapi ${CMAKE_SOURCE_DIR}/tools/openapi.c)
target_link_libraries(openapi PRIVATE rap_wire)
add_test(NAME openapi_is_the_rows COMMAND openapi --check ${CMAKE_SOURCE_DIR}/docs/reference/openapi.yaml)
add_executable(parse_commands parse_commands.c)
target_link_libraries(parse_commands PRIVATE ${RAP_LIBS} private_home)
add_test(NAME manual_commands_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual_commands_test $<TARGET_FILE:parse_commands>)
add_test(NAME private_home_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/private_home_test $<TARGET_FILE:admin_tests>)
# These do not depend on how the product is compiled, so only one build runs them.
get_property(all DIRECTORY PROPERTY TESTS)
set_property(TEST ${all} PROPERTY LABELS tools)
set_property(TEST ${all} PROPERTY SKIP_RETURN_CODE 77)
