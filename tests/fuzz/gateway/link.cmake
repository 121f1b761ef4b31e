include(${CMAKE_CURRENT_LIST_DIR}/../support/clock/link.cmake)
foreach(function
        socket resolv_conf_read rng_bytes gateway_has_endpoints
        tunnel_open tunnel_add tunnel_close)
  target_link_options(${name} PRIVATE -Wl,--wrap=${function})
endforeach()
