# A target that links this library gets macOS's socket addresses, bind rules and error codes. Only the POSIX build has it.
file(GLOB model_sources CONFIGURE_DEPENDS tests/macos_model/*.c)
add_library(macos_model STATIC ${model_sources})
target_link_libraries(macos_model PRIVATE PkgConfig::CURL PkgConfig::NGTCP2 PkgConfig::UV)
# A fortified function would bypass its replacement.
target_compile_options(macos_model INTERFACE -U_FORTIFY_SOURCE -include${CMAKE_SOURCE_DIR}/tests/macos_model/layout.h)
