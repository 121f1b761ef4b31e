set(wrapped tunnel_open tunnel_add tunnel_close tunnel_web_settings tunnel_organization)
include(${CMAKE_CURRENT_LIST_DIR}/../support/web/link.cmake)
