include(${CMAKE_CURRENT_LIST_DIR}/../support/clock/link.cmake)
foreach(function
        fabric_stream_send fabric_stream_send_parts fabric_stream_offer fabric_stream_send_datagrams
        fabric_stream_enable_datagrams fabric_stream_accept fabric_stream_close fabric_stream_reset fabric_stream_peer
        fabric_serve fabric_withdraw fabric_note_use fabric_peer_ip
        secret_ask secret_ca secret_confirms_role secret_cancel keep_leave keep_take uv_queue_work
        recordings_check_space fsync place_own_addresses
        uv_tcp_init_ex uv_tcp_bind uv_tcp_getsockname uv_tcp_getpeername uv_tcp_connect launch_worker
        getpwnam_r
        net_helper_try net_helper_answer tun_begin resolv_conf_read dns_forwarder_listen fabric_call_start
        fabric_request_peer fabric_answer)
  target_link_options(${name} PRIVATE -Wl,--wrap=${function})
endforeach()
