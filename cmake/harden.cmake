# The options of the OpenSSF "Compiler Options Hardening Guide for C and C++" that the cross compilers also have, and bounds
# checks. A failed check raises SIGILL (SIGTRAP on arm64), and needs no runtime library. tools/check_hardening verifies the built
# programs.
set(RAP_HARDENING -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -fstack-protector-strong -fstack-clash-protection
    -ftrivial-auto-var-init=zero -fno-delete-null-pointer-checks -fno-strict-overflow -fzero-call-used-regs=used-gpr
    -fsanitize=bounds,object-size -fsanitize-undefined-trap-on-error -Wformat -Wformat=2 -Werror=format-security)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  list(APPEND RAP_HARDENING -fcf-protection=full)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  list(APPEND RAP_HARDENING -mbranch-protection=standard)
endif()
add_compile_options(${RAP_HARDENING} -fPIE)
add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now,-z,noexecstack,-z,nodlopen -Wl,--as-needed)
add_link_options(-Wl,--build-id) # Core dumps identify a program by it, and only some builds of GCC add one by default.
