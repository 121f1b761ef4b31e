# What the C library loads into every program, and the one program that binds low ports: small, of nothing but the C library, and
# with options of their own, for a sanitizer's runtime library or -pie has no place there.
set(small -Wall -Wextra -Wshadow -Wconversion -Wvla -fsigned-char ${RAP_ZERO_INIT})
if(RAP_HARDEN)
  list(APPEND small ${RAP_HARDENING})
else()
  list(APPEND small -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2 -fstack-protector-strong)
endif()
set(linked -Wl,-z,relro,-z,now,-z,noexecstack -Wl,--build-id)
add_library(nss_rap MODULE src/nss/nss_rap.c)
target_include_directories(nss_rap PRIVATE src)
# The module does not name the C library, which every dynamic program has loaded. A static program cannot resolve its
# symbols and skips it. With the dependency, that program would load a second C library, and crash if it is another version.
set_target_properties(nss_rap PROPERTIES SUFFIX .so.2 COMPILE_OPTIONS "${small};-fPIC;-fvisibility=hidden"
                      LINK_OPTIONS "${linked};-nostdlib;-Wl,-soname,libnss_rap.so.2")
# The start of a helper program, which runs the installed release's copy of it. bind-low has none, because its
# capability belongs to its file.
add_library(rap_handover STATIC src/package/handover.c src/package/build.c)
target_include_directories(rap_handover PUBLIC src PRIVATE ${CMAKE_BINARY_DIR})
set_target_properties(rap_handover PROPERTIES COMPILE_OPTIONS "${small};-fPIE")
add_dependencies(rap_handover build_stamp)
add_executable(bind-low src/nss/bind_low.c)
target_include_directories(bind-low PRIVATE src)
set_target_properties(bind-low PROPERTIES COMPILE_OPTIONS "${small};-fPIE" LINK_OPTIONS "${linked};-pie")
add_executable(names-enable src/nss/names_enable.c)
target_link_libraries(names-enable PRIVATE rap_handover)
set_target_properties(names-enable PROPERTIES COMPILE_OPTIONS "${small};-fPIE" LINK_OPTIONS "${linked};-pie")
install(TARGETS nss_rap LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(TARGETS bind-low names-enable RUNTIME DESTINATION lib/rap)
install(FILES packaging/rap-names-listeners.conf DESTINATION lib/rap)
install(PROGRAMS packaging/nsswitch packaging/names-setup packaging/unit-control DESTINATION lib/rap)

# All that is installed.
add_custom_target(installed DEPENDS rap rap-client nss_rap bind-low names-enable man)
