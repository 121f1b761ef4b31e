# The one program with CAP_NET_ADMIN: small, of nothing but the C library, and with the options of nss.cmake.
file(GLOB net_sources CONFIGURE_DEPENDS src/net_helper/*.c)
add_executable(rap-net ${net_sources})
target_include_directories(rap-net PRIVATE src)
set_target_properties(rap-net PROPERTIES COMPILE_OPTIONS "${small};-fPIE" LINK_OPTIONS "${linked};-pie")
install(TARGETS rap-net RUNTIME DESTINATION lib/rap)
install(PROGRAMS packaging/disconnect-all DESTINATION lib/rap)
add_dependencies(installed rap-net)
