# From GCC 15, {0} clears only the first member of a union. This option clears the whole object, as earlier versions did.
set(RAP_ZERO_INIT "")
if(CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 15)
  set(RAP_ZERO_INIT -fzero-init-padding-bits=all)
endif()
add_compile_options(${RAP_ZERO_INIT})
