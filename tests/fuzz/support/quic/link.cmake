# Adds the hosts of world.h and the steps of steps.h to the target ${name}.
include(${CMAKE_CURRENT_LIST_DIR}/../clock/link.cmake)
foreach(part exact_copies inline_thread mutator network packets seed_writer socket_group steps streams world)
  target_sources(${name} PRIVATE ${CMAKE_CURRENT_LIST_DIR}/${part}.c)
endforeach()
foreach(function relay_receive channel_receive hop_receive_fragment
        thread_start thread_give_way thread_pause pthread_cond_wait pthread_join
        os_socket os_bind os_getsockname os_socket_close os_udp_open os_udp_open_twin os_udp_can_segment
        os_udp_receive_capacity os_udp_send os_udp_receive addr_own place_own_addresses around_is_needed
        os_udp_next_error os_udp_group_open os_udp_group_close os_udp_group_free os_udp_group_fd os_udp_group_poll
        os_udp_group_receive
        nat64_refresh nat64_prefix nat64_is_needed
        ngtcp2_crypto_encrypt_cb fine_timer_set)
  target_link_options(${name} PRIVATE -Wl,--wrap=${function})
endforeach()
target_link_libraries(${name} PRIVATE PkgConfig::NGTCP2)
