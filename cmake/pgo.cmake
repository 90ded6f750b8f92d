# The compiler options for the two stages of a profile-guided build. `./dev build pgo` runs both stages.
# Reasons: docs/contributing/decisions/0017-profile-guided-build.md

# The libraries of this build hold no machine code, so other compilers could not link them.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU" OR CORDWOOD_INSTALL)
  message(FATAL_ERROR "CORDWOOD_PGO needs g++ and CORDWOOD_INSTALL=OFF.")
endif()

if(CORDWOOD_PGO STREQUAL "generate")
  set(compile_options -fprofile-generate -fprofile-update=atomic)
  set(link_options -fprofile-generate)
elseif(CORDWOOD_PGO STREQUAL "use")
  # The loops over bytes and records run so often that code which runs once per request would not count as hot.
  set(lto_options -flto=auto --param=hot-bb-count-ws-permille=1000 --param=hot-bb-count-fraction=1000000)
  # Without partial training, g++ would optimize all code that the training does not reach for size.
  set(compile_options ${lto_options} -fprofile-use -fprofile-partial-training -fprofile-correction -Wno-missing-profile)
  # GNU ld puts the hot functions next to each other. The warnings are among those that cordwood.cmake turns off.
  set(link_options ${lto_options} -fuse-ld=bfd -Wno-stringop-overflow -Wno-stringop-overread)
else()
  message(FATAL_ERROR "CORDWOOD_PGO is '${CORDWOOD_PGO}'. Use 'generate' or 'use', or leave it empty.")
endif()
# With debug information, g++ 12.2 fails with an internal error at link time.
list(APPEND compile_options -g0)
list(APPEND link_options -g0)

# The libraries on the path of a request. The commands and the inspector are compiled as in a release build.
foreach(name base io record protocol storage net broker node)
  target_compile_options(cordwood_${name} PRIVATE ${compile_options})
  # A profile identifies a function by the path of its file, which ccache rewrites.
  set_target_properties(cordwood_${name} PROPERTIES CXX_COMPILER_LAUNCHER "")
endforeach()
target_link_options(cordwood_settings INTERFACE ${link_options})
