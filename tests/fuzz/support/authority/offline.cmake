# Adds the fixture of offline.h to the target ${name}.
include(${CMAKE_CURRENT_LIST_DIR}/link.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/../clock/link.cmake)
foreach(part device mock_fabric offline)
  target_sources(${name} PRIVATE ${CMAKE_CURRENT_LIST_DIR}/${part}.c)
endforeach()
foreach(function answer call_start enroll_wait_ms mark_version on_peer_exit peer_connected peer_ip peer_set local_addr
        request_peer request_left_ms serve stream_accept stream_close stream_peer stream_reset stream_send)
  target_link_options(${name} PRIVATE -Wl,--wrap=fabric_${function})
endforeach()
target_link_options(${name} PRIVATE -Wl,--wrap=PQconnectStartParams)
