set(wrapped MHD_lookup_connection_value uv_fs_read uv_spawn listen_loopback gate_take)
include(${CMAKE_CURRENT_LIST_DIR}/../support/web/link.cmake)
