# These files replace functions of the C library, so only the targets that include this file get them.
# Such a target sets `wrapped` to the further functions that it replaces.
file(GLOB web_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.c)
target_sources(${name} PRIVATE ${web_sources})
target_link_libraries(${name} PRIVATE PkgConfig::GNUTLS)
foreach(function socket bind listen connect accept4 fsync ${wrapped})
  target_link_options(${name} PRIVATE -Wl,--wrap=${function})
endforeach()
