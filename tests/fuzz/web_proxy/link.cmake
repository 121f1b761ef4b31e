set(wrapped tunnel_open tunnel_add tunnel_close tunnel_web_settings tunnel_organization
    tunnel_needs_confirmation tunnel_may_reuse_streams)
include(${CMAKE_CURRENT_LIST_DIR}/../support/web/link.cmake)
