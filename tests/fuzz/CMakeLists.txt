# One entry point per decoder: fuzz_<name>.cc, with what it was fed in corpus/<name>/.
#
# One program, fuzz_replay, replays every corpus (the tests fuzz.<name>). With CORDWOOD_FUZZ (preset fuzz: a clang build in
# which fuzzer-no-link tells the fuzzer which branches of the libraries an input took), each becomes a libFuzzer program instead:
#   ./dev fuzz <name>

if(CORDWOOD_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs clang, not ${CMAKE_CXX_COMPILER_ID}")
  endif()
  if(NOT CORDWOOD_SANITIZE MATCHES "fuzzer-no-link")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs fuzzer-no-link in CORDWOOD_SANITIZE: the fuzzers are blind without it")
  endif()
endif()

file(GLOB entry_points CONFIGURE_DEPENDS fuzz_*.cc)
set(table "")
foreach(source IN LISTS entry_points)
  cmake_path(GET source STEM program)
  string(REGEX REPLACE "^fuzz_" "" name ${program})
  cordwood_use_precompiled_header(${source} library)
  if(CORDWOOD_FUZZ)
    add_executable(${program} ${source})
    target_link_libraries(${program} PRIVATE cordwood_server)
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  else()
    set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=cordwood_fuzz_${name})
    add_test(NAME fuzz.${name} COMMAND fuzz_replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(fuzz.${name} PROPERTIES TIMEOUT 600)
    string(APPEND table "ENTRY_POINT(${name})\n")
  endif()
endforeach()

if(NOT CORDWOOD_FUZZ)
  file(CONFIGURE OUTPUT entry_points.inc CONTENT "${table}")
  add_executable(fuzz_replay EXCLUDE_FROM_ALL replay_main.cc ${entry_points})
  target_include_directories(fuzz_replay PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
  target_link_libraries(fuzz_replay PRIVATE cordwood_server)
  set_target_properties(fuzz_replay PROPERTIES CORDWOOD_TEST_PROGRAM ON)
endif()
