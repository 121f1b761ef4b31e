# Benchmarks and their load generators; `./dev bench NAME` runs them. The target `benchmarks` builds them.
set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL TRUE)

add_executable(load_rap load_rap.c load.c load_identity.c)
target_link_libraries(load_rap PRIVATE rap_fabric rap_package)
add_executable(load_nodes load_nodes.c load_identity.c)
target_link_libraries(load_nodes PRIVATE rap_node)
add_executable(load_heartbeats load_heartbeats.c load.c load_identity.c)
target_link_libraries(load_heartbeats PRIVATE rap_agent)

set(fabric_load fabric_load.c size.c unprivileged.c ../e2e/stocklimits.c)

# The fabric beside TLS over TCP.
pkg_check_modules(SSL REQUIRED IMPORTED_TARGET libssl libcrypto)
add_executable(bench_fabric bench_fabric.c ${fabric_load})
target_link_libraries(bench_fabric PRIVATE rap_testlib rap_fabric PkgConfig::SSL)
target_include_directories(bench_fabric PRIVATE ..)

# Over relays, beside the direct path.
add_executable(bench_relay bench_relay.c ${fabric_load})
target_link_libraries(bench_relay PRIVATE rap_testlib rap_fabric)
target_include_directories(bench_relay PRIVATE ..)

# Over lines with delay and loss, beside TCP with BBR.
add_executable(bench_line bench_line.c line.c ${fabric_load})
target_link_libraries(bench_line PRIVATE rap_testlib rap_fabric)
target_include_directories(bench_line PRIVATE ..)

# The replicated state by itself.
add_executable(bench_fsm bench_fsm.c size.c)
target_link_libraries(bench_fsm PRIVATE rap_testlib rap_authority)
target_include_directories(bench_fsm PRIVATE ..)

# The same after ten years.
add_executable(bench_age bench_age.c size.c)
target_link_libraries(bench_age PRIVATE rap_testlib rap_authority)
target_include_directories(bench_age PRIVATE ..)

# A majority's signatures.
add_executable(bench_witness bench_witness.c size.c)
target_link_libraries(bench_witness PRIVATE rap_testlib rap_agent)
target_include_directories(bench_witness PRIVATE ..)

# A company's people, teams and services.
add_executable(bench_grants bench_grants.c size.c)
target_link_libraries(bench_grants PRIVATE rap_testlib rap_authority)
target_include_directories(bench_grants PRIVATE ..)

# Logins at a home cluster with many peers.
add_executable(bench_peering bench_peering.c size.c)
target_link_libraries(bench_peering PRIVATE rap_testlib rap_authority)
target_include_directories(bench_peering PRIVATE ..)

# Every program of this directory, and the programs that the scripts start.
get_property(bench_programs DIRECTORY PROPERTY BUILDSYSTEM_TARGETS)
add_custom_target(benchmarks)
add_dependencies(benchmarks ${bench_programs} installed attacker link_emulator stocklimits)
