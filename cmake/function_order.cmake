# cordwood_order_functions(<program>): places the functions of hot_functions.txt next to each other, in that order. Names
# that the program does not have are ignored. The code must be compiled with -ffunction-sections.
# Reasons: docs/contributing/decisions/0018-function-order.md
function(cordwood_order_functions program)
  set(list_file ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/hot_functions.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${list_file})
  file(STRINGS ${list_file} patterns REGEX "^_Z[A-Za-z0-9_.]+$")
  # A constructor or destructor has two names for the same code, and its section has only one of them.
  list(TRANSFORM patterns REPLACE "([CD])[12]([EI])" "\\1[12]\\2")
  list(TRANSFORM patterns REPLACE ".+" "  *(.text.\\0)")
  list(JOIN patterns "\n" patterns)

  set(script ${CMAKE_CURRENT_BINARY_DIR}/hot_functions.ld)
  file(CONFIGURE OUTPUT ${script} CONTENT "SECTIONS { .text.hot : {\n@patterns@\n} } INSERT BEFORE .text;\n" @ONLY)
  set_property(TARGET ${program} APPEND PROPERTY LINK_DEPENDS ${script})
  target_link_options(${program} PRIVATE "-T${script}" LINKER:--gc-sections)
  # mold cannot order sections. This option overrides the choice of mold, because libraries come last on the link line.
  target_link_libraries(${program} PRIVATE -fuse-ld=bfd)
endfunction()
