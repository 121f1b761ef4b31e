set(wrapped agent_in_force agent_report_soon agent_status authority_has_role node_authority_state node_hold node_let_go
    node_rights front_attach_ingress front_is_responsive front_listen front_problem front_send front_take
    fabric_answer fabric_call_cancel fabric_call_start
    fabric_peer_connected fabric_peer_keep fabric_serve fabric_stream_accept fabric_stream_close fabric_stream_open
    fabric_stream_peer fabric_stream_reset fabric_stream_send)
include(${CMAKE_CURRENT_LIST_DIR}/../support/web/link.cmake)
