include(${CMAKE_CURRENT_LIST_DIR}/../support/clock/link.cmake)
target_link_options(${name} PRIVATE -Wl,--wrap=socket,--wrap=connect)
