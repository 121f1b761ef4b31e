# Adds the fixture of cluster.h to the target ${name}.
foreach(part cluster random state store work)
  target_sources(${name} PRIVATE ${CMAKE_CURRENT_LIST_DIR}/${part}.c)
endforeach()
foreach(function rng_bytes pki_key_generate
        fsm_new_for_snapshot fsm_prepare fsm_adopt fsm_free db_begin db_commit db_rollback db_freeze
        raft_log_open raft_log_found_snapshot raft_log_form
        uv_queue_work uv_cancel uv_getaddrinfo)
  target_link_options(${name} PRIVATE -Wl,--wrap=${function})
endforeach()
