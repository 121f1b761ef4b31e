# Appends the C array `declaration` to the variable `code`. The array has the bytes of the file, and then a NUL.
# ccache does not notice when an embedded file changes, so the code contains the file's checksum.
function(rap_embed code declaration file)
  file(SHA256 ${file} sum)
  set(${code} "${${code}}/* ${sum} */\n${declaration}[] = {\n#embed \"${file}\" suffix(,)\n    0};\n" PARENT_SCOPE)
endfunction()

# Writes migrations_<dir>.c: `const struct db_migration migrations_<dir>[]`, NULL-terminated.
function(rap_embed_migrations dir)
  file(GLOB files CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/migrations/${dir}/*.sql)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(texts "")
  set(rows "")
  foreach(file ${files})
    cmake_path(GET file STEM name)
    string(MAKE_C_IDENTIFIER sql_${name} array)
    rap_embed(texts "static const unsigned char ${array}" ${file})
    string(APPEND rows "    {\"${name}\", (const char *)${array}},\n")
  endforeach()
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/migrations_${dir}.c CONTENT "#include \"base/db.h\"\n\n${texts}
const struct db_migration migrations_${dir}[] = {\n${rows}    {},\n};\n")
endfunction()

# Writes <name>.c: `const char <name>[]`, the text of a file.
function(rap_embed_text name file)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${file})
  set(text "")
  rap_embed(text "const char ${name}" ${CMAKE_SOURCE_DIR}/${file})
  file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/${name}.c CONTENT "${text}")
endfunction()
