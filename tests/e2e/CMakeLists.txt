# The client that the end-to-end tests attack an authority with (attack_tests.py).
file(GLOB attacker_sources CONFIGURE_DEPENDS attacker/*.c)
add_executable(attacker ${attacker_sources})
target_link_libraries(attacker PRIVATE rap_testlib rap_authority rap_fabric PkgConfig::CRYPTO)
target_include_directories(attacker PRIVATE ..)
# Releases that do not do (releasing.py).
add_executable(badrelease badrelease.c)
target_link_libraries(badrelease PRIVATE rap_package)
# An authority that leads and does nothing (stolen_tests.py): the program, but for one function of libraft.
file(GLOB main_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/src/*.c)
add_executable(idleleader idleleader.c ${main_sources} ${CMAKE_SOURCE_DIR}/src/programs/common.c)
target_link_libraries(idleleader PRIVATE rap_node rap_authority)
target_include_directories(idleleader PRIVATE ${CMAKE_BINARY_DIR})
target_link_options(idleleader PRIVATE -Wl,--wrap=raft_apply)
# The program with a compromised HTTPS process (separation_tests.py).
add_executable(hostilefront hostilefront.c ${main_sources} ${CMAKE_SOURCE_DIR}/src/programs/common.c)
target_link_libraries(hostilefront PRIVATE rap_node rap_authority)
target_include_directories(hostilefront PRIVATE ${CMAKE_BINARY_DIR})
target_link_options(hostilefront PRIVATE -Wl,--wrap=http_run)
# Authorities that sign whatever a test asks for (account_helper_tests.py).
add_executable(mock_quorum mock_quorum.c)
target_link_libraries(mock_quorum PRIVATE rap_testlib)
target_include_directories(mock_quorum PRIVATE ..)
# A link with delay and loss (emulated_link.py).
add_executable(link_emulator link_emulator.c)
target_include_directories(link_emulator PRIVATE ${CMAKE_SOURCE_DIR}/src)
