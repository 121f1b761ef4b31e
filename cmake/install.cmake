# What `cmake --install build` and the Debian packages put into a system.
include(GNUInstallDirs)

# The man page, the completions and the configuration file come from the command table.
set(generated man/rap.1 man/rap.bash man/_rap man/rap.fish man/rap.yaml)
add_custom_command(OUTPUT ${generated}
  COMMAND ${CMAKE_COMMAND} -E make_directory man
  COMMAND rap completion man > man/rap.1
  COMMAND rap completion bash > man/rap.bash
  COMMAND rap completion zsh > man/_rap
  COMMAND rap completion fish > man/rap.fish
  COMMAND rap completion config > man/rap.yaml
  DEPENDS rap WORKING_DIRECTORY ${CMAKE_BINARY_DIR} VERBATIM)
add_custom_target(man ALL DEPENDS ${generated})

install(TARGETS rap RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(FILES ${CMAKE_BINARY_DIR}/man/rap.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
install(FILES ${CMAKE_BINARY_DIR}/man/rap.bash RENAME rap
        DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES ${CMAKE_BINARY_DIR}/man/_rap DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)
install(FILES ${CMAKE_BINARY_DIR}/man/rap.fish
        DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
install(FILES packaging/rap.sysusers RENAME rap.conf DESTINATION lib/sysusers.d)
install(FILES packaging/rap-net.sysusers RENAME rap-net.conf DESTINATION lib/sysusers.d)
install(FILES packaging/rap-networkmanager.conf RENAME rap.conf DESTINATION lib/NetworkManager/conf.d)
install(FILES packaging/rap-networkd.network RENAME 05-rap.network DESTINATION lib/systemd/network)
install(FILES packaging/rap-net.polkit.rules RENAME 50-rap-net.rules DESTINATION share/polkit-1/rules.d)
install(FILES packaging/firewalld/zone.xml RENAME rap.xml DESTINATION lib/firewalld/zones)
install(FILES packaging/firewalld/from.xml RENAME rap-from.xml DESTINATION lib/firewalld/policies)
install(FILES packaging/firewalld/host.xml RENAME rap-host.xml DESTINATION lib/firewalld/policies)
install(FILES packaging/firewalld/to.xml RENAME rap-to.xml DESTINATION lib/firewalld/policies)
install(FILES packaging/rap.tmpfiles RENAME rap.conf DESTINATION lib/tmpfiles.d)
install(PROGRAMS packaging/package-setup DESTINATION lib/rap)
install(PROGRAMS packaging/accounts-setup DESTINATION lib/rap)
install(PROGRAMS packaging/selinux-setup DESTINATION lib/rap)
install(FILES packaging/rap.cil DESTINATION lib/rap)
install(DIRECTORY docs/prometheus docs/grafana docs/scenarios DESTINATION ${CMAKE_INSTALL_DOCDIR})
# What depends on where it goes, which `cmake --install` may be told as well.
pkg_get_variable(RAP_SYSTEM_UNITS systemd systemdsystemunitdir) # /lib or /usr/lib: Debian's tools look at one of them
install(CODE "set(build \"${CMAKE_BINARY_DIR}\")
set(source \"${CMAKE_SOURCE_DIR}\")
set(bindir \"${CMAKE_INSTALL_BINDIR}\")
set(system_units \"${RAP_SYSTEM_UNITS}\")")
install(SCRIPT cmake/install_service.cmake)
