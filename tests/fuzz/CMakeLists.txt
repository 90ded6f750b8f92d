# One entry point per decoder: fuzz_<name>.cc, with what it was fed in corpus/<name>/.
#
# Every entry point becomes a test that replays its corpus (fuzz.<name>). With CORDWOOD_FUZZ (preset fuzz: a clang build in
# which fuzzer-no-link tells the fuzzer which branches of the libraries an input took) it also becomes a libFuzzer program:
#   ./dev fuzz <name>

if(CORDWOOD_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs clang, not ${CMAKE_CXX_COMPILER_ID}")
  endif()
  if(NOT CORDWOOD_SANITIZE MATCHES "fuzzer-no-link")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs fuzzer-no-link in CORDWOOD_SANITIZE: the fuzzers are blind without it")
  endif()
endif()

add_library(replay_main OBJECT replay_main.cc)
target_link_libraries(replay_main PRIVATE cordwood_settings)

file(GLOB entry_points CONFIGURE_DEPENDS fuzz_*.cc)
foreach(source ${entry_points})
  get_filename_component(program ${source} NAME_WE)
  string(REGEX REPLACE "^fuzz_" "" name ${program})

  # The libraries are those of the folders that it includes from.
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  set(libraries cordwood_settings)
  file(STRINGS ${source} includes REGEX "^#include \"[a-z]+/")
  foreach(include ${includes})
    string(REGEX REPLACE "^#include \"([a-z]+)/.*" "cordwood_\\1" library ${include})
    list(APPEND libraries ${library})
  endforeach()
  list(REMOVE_DUPLICATES libraries)

  add_executable(${program}_replay ${source})
  target_link_libraries(${program}_replay PRIVATE replay_main ${libraries})
  add_test(NAME fuzz.${name} COMMAND ${program}_replay ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  set_tests_properties(fuzz.${name} PROPERTIES LABELS quick TIMEOUT 120)

  if(CORDWOOD_FUZZ)
    add_executable(${program} ${source})
    target_link_libraries(${program} PRIVATE ${libraries})
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  endif()
endforeach()
