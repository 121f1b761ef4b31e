# The page of the API's address, out of console/ into the program. The first half of this file is read when the build is
# configured, the second one is what the build runs (cmake -P).
#
# It takes esbuild and what `npm ci` brings (./dev deps). Without them the program is built all the same, with no page.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  set(console ${CMAKE_SOURCE_DIR}/console)
  find_program(RAP_ESBUILD esbuild)
  set(esbuild ${RAP_ESBUILD})
  if(NOT esbuild OR NOT EXISTS ${console}/node_modules/preact/package.json)
    message(STATUS "The program gets no page for browsers: esbuild or console/node_modules is missing (./dev deps)")
    set(esbuild "")
  endif()
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${console}/src/*)
  add_custom_command(OUTPUT ${CMAKE_BINARY_DIR}/console_files.c
    COMMAND ${CMAKE_COMMAND} -DESBUILD=${esbuild} -DCONSOLE=${console} -DOUT=${CMAKE_BINARY_DIR}/console
            -DTABLE=${CMAKE_BINARY_DIR}/console_files.c -P ${CMAKE_CURRENT_LIST_FILE}
    DEPENDS ${sources} ${console}/package-lock.json ${CMAKE_CURRENT_LIST_FILE} cmake/embed.cmake VERBATIM)
  return()
endif()

include(${CMAKE_CURRENT_LIST_DIR}/embed.cmake)

# Appends a row to the table. What is loaded once and kept is compressed; the page itself is short.
function(add_file path name type)
  rap_embed(data "static const uint8_t file_${count}" ${path})
  string(APPEND rows "    {\"${name}\", \"${type}\", file_${count}, sizeof file_${count} - 1},\n")
  math(EXPR count "${count} + 1")
  set(data "${data}" PARENT_SCOPE)
  set(rows "${rows}" PARENT_SCOPE)
  set(count ${count} PARENT_SCOPE)
endfunction()

set(data "")
set(rows "")
set(count 0)
file(REMOVE_RECURSE ${OUT})
if(ESBUILD)
  set(names "[name]-[hash]")
  execute_process(COMMAND ${ESBUILD} src/main.tsx --bundle --minify --splitting --format=esm --target=es2022
                          --jsx=automatic --jsx-import-source=preact --log-level=warning --outdir=${OUT}
                          --entry-names=${names} --chunk-names=${names}
                  WORKING_DIRECTORY ${CONSOLE} COMMAND_ERROR_IS_FATAL ANY)
  file(GLOB SCRIPT RELATIVE ${OUT} ${OUT}/main-*.js)
  file(GLOB STYLE RELATIVE ${OUT} ${OUT}/main-*.css)
  file(GLOB assets RELATIVE ${OUT} ${OUT}/*.js ${OUT}/*.css)
  # The browser requests the chunks that the script imports together with the script, and the other chunks together
  # with the first lazy page (console/src/parts/lazy_page.tsx).
  set(PRELOADS "")
  file(READ ${OUT}/${SCRIPT} script)
  foreach(asset ${assets})
    if(asset MATCHES "^chunk-" AND script MATCHES "${asset}")
      string(APPEND PRELOADS "<link rel=\"modulepreload\" href=\"assets/${asset}\">\n")
    elseif(asset MATCHES "^chunk-")
      string(APPEND PRELOADS "<link data-shared=\"${asset}\">\n")
    endif()
  endforeach()
  configure_file(${CONSOLE}/src/index.html ${OUT}/index.html @ONLY)
  add_file(${OUT}/index.html "/" "text/html; charset=utf-8")
  # Documents of their own, which share nothing with the page: its first load stays small.
  execute_process(COMMAND ${ESBUILD} desktop=src/desktop/main.ts --bundle --minify --format=esm --target=es2022
                          --log-level=warning --outdir=${OUT} --entry-names=${names}
                  WORKING_DIRECTORY ${CONSOLE} COMMAND_ERROR_IS_FATAL ANY)
  file(GLOB SCRIPT RELATIVE ${OUT} ${OUT}/desktop-*.js)
  file(GLOB STYLE RELATIVE ${OUT} ${OUT}/desktop-*.css)
  configure_file(${CONSOLE}/src/desktop.html ${OUT}/desktop.html @ONLY)
  add_file(${OUT}/desktop.html "/desktop" "text/html; charset=utf-8")
  list(APPEND assets ${SCRIPT} ${STYLE})
  if(EXISTS ${CONSOLE}/node_modules/@xterm/xterm/package.json)
    execute_process(COMMAND ${ESBUILD} terminal=src/terminal/main.ts --bundle --minify --format=esm --target=es2022
                            --log-level=warning --outdir=${OUT} --entry-names=${names}
                    WORKING_DIRECTORY ${CONSOLE} COMMAND_ERROR_IS_FATAL ANY)
    file(GLOB SCRIPT RELATIVE ${OUT} ${OUT}/terminal-*.js)
    file(GLOB STYLE RELATIVE ${OUT} ${OUT}/terminal-*.css)
    configure_file(${CONSOLE}/src/terminal.html ${OUT}/terminal.html @ONLY)
    add_file(${OUT}/terminal.html "/terminal" "text/html; charset=utf-8")
    list(APPEND assets ${SCRIPT} ${STYLE})
  else()
    message(WARNING "The page gets no terminal: console/node_modules is older than console/package-lock.json (./dev deps)")
  endif()
  foreach(asset ${assets})
    set(type "text/javascript; charset=utf-8")
    if(asset MATCHES "css$")
      set(type "text/css; charset=utf-8")
    endif()
    execute_process(COMMAND gzip -9n ${OUT}/${asset} COMMAND_ERROR_IS_FATAL ANY)
    add_file(${OUT}/${asset}.gz "/assets/${asset}" "${type}")
  endforeach()
endif()
file(WRITE ${TABLE} "#include \"admin/server/pages.h\"\n\n${data}
const struct page_file page_files[] = {\n${rows}    {0},\n};\n")
