set(wrapped poll closefrom fork forkpty pipe2 socketpair recorder_listen recordings_check_space
    shell_door_open shell_door_close shell_hand_over)
include(${CMAKE_CURRENT_LIST_DIR}/../support/web/link.cmake)
