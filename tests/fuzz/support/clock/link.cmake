# Adds the virtual clock to the target ${name}.
target_sources(${name} PRIVATE ${CMAKE_CURRENT_LIST_DIR}/clock.c)
target_link_options(${name} PRIVATE -Wl,--wrap=clock_host_ms -Wl,--wrap=clock_wall_ms)
