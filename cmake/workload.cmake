# The parent of a workload (src/programs/workload.c). Of the program's own parts it takes what it calls.
add_executable(rap-workload src/programs/workload.c)
target_link_libraries(rap-workload PRIVATE rap_agent)
target_link_options(rap-workload PRIVATE -Wl,--as-needed -Wl,--gc-sections)
install(TARGETS rap-workload RUNTIME DESTINATION lib/rap)
add_dependencies(installed rap-workload)

# The privileged updater (src/programs/updater.c), linked in the same way.
add_executable(rap-update src/programs/updater.c)
target_link_libraries(rap-update PRIVATE rap_agent)
target_link_options(rap-update PRIVATE -Wl,--as-needed -Wl,--gc-sections)
install(TARGETS rap-update RUNTIME DESTINATION lib/rap)
add_dependencies(installed rap-update)

# The root helper for personal accounts (src/programs/accounts.c), linked in the same way.
add_executable(rap-accounts src/programs/accounts.c)
target_link_libraries(rap-accounts PRIVATE rap_agent)
target_link_options(rap-accounts PRIVATE -Wl,--as-needed -Wl,--gc-sections)
install(TARGETS rap-accounts RUNTIME DESTINATION lib/rap)
add_dependencies(installed rap-accounts)
