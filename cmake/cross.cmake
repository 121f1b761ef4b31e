# The toolchain file for the Windows and macOS clients. packaging/cross/build sets RAP_TARGET, RAP_COMPILER, and RAP_LIBRARIES to
# the folder that packaging/cross/libraries prints.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES RAP_TARGET RAP_COMPILER RAP_LIBRARIES)
set(CMAKE_C_COMPILER ${RAP_COMPILER})
string(REPLACE "-arm64" "-aarch64" CMAKE_SYSTEM_PROCESSOR ${RAP_TARGET})
string(REPLACE "-amd64" "-x86_64" CMAKE_SYSTEM_PROCESSOR ${CMAKE_SYSTEM_PROCESSOR})
string(REGEX REPLACE ".*-" "" CMAKE_SYSTEM_PROCESSOR ${CMAKE_SYSTEM_PROCESSOR})
if(RAP_TARGET MATCHES "^windows-")
  set(RAP_OS windows CACHE STRING "")
  set(CMAKE_SYSTEM_NAME Windows)
  string(REGEX REPLACE "gcc$" windres CMAKE_RC_COMPILER ${RAP_COMPILER})
else()
  set(RAP_OS darwin CACHE STRING "")
  set(CMAKE_SYSTEM_NAME Darwin)
  set(CMAKE_INSTALL_NAME_TOOL true) # CMake requires it, but only shared libraries need it.
endif()
