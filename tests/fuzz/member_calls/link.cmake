include(${CMAKE_CURRENT_LIST_DIR}/../support/authority/offline.cmake)
