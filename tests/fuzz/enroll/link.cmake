include(${CMAKE_CURRENT_LIST_DIR}/../support/authority/link.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/../support/quic/link.cmake)
