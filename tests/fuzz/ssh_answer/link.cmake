target_sources(${name} PRIVATE ${CMAKE_CURRENT_LIST_DIR}/../support/authority/random.c)
target_link_options(${name} PRIVATE -Wl,--wrap=rng_bytes -Wl,--wrap=pki_key_generate)
