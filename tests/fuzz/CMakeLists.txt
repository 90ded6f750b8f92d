# One entry point per decoder: fuzz_<name>.cc, with what it was fed in corpus/<name>/.
#
# Two programs replay the corpora. fuzz_replay (the tests fuzz.<name>) needs only the libraries that CI sanitizes, and
# fuzz_tools_replay (fuzz_tools.<name>) has the entry points that include a header of a higher layer.
#
# With CORDWOOD_FUZZ (preset fuzz: a clang build in which fuzzer-no-link tells the fuzzer which branches of the libraries an
# input took), each entry point becomes a libFuzzer program instead:
#   ./dev fuzz <name>

if(CORDWOOD_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs clang, not ${CMAKE_CXX_COMPILER_ID}")
  endif()
  if(NOT CORDWOOD_SANITIZE MATCHES "fuzzer-no-link")
    message(FATAL_ERROR "CORDWOOD_FUZZ needs fuzzer-no-link in CORDWOOD_SANITIZE: the fuzzers are blind without it")
  endif()
endif()

set(fuzz_libraries cordwood_broker cordwood_decoding cordwood_net)
set(fuzz_tools_libraries cordwood_server)

file(GLOB entry_points CONFIGURE_DEPENDS fuzz_*.cc)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${entry_points})
foreach(source IN LISTS entry_points)
  cmake_path(GET source STEM program)
  string(REGEX REPLACE "^fuzz_" "" name ${program})
  cordwood_use_precompiled_header(${source} library)
  file(STRINGS ${source} higher_headers REGEX "^#include \"(node|client|command|datadir|cli|offline|inspector|server)/")
  if(higher_headers)
    set(group fuzz_tools)
  else()
    set(group fuzz)
  endif()
  if(CORDWOOD_FUZZ)
    add_executable(${program} ${source})
    target_link_libraries(${program} PRIVATE ${${group}_libraries})
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  else()
    set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=cordwood_fuzz_${name})
    add_test(NAME ${group}.${name} COMMAND ${group}_replay ${name} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(${group}.${name} PROPERTIES TIMEOUT 600)
    list(APPEND ${group}_sources ${source})
    string(APPEND ${group}_table "ENTRY_POINT(${name})\n")
  endif()
endforeach()

if(NOT CORDWOOD_FUZZ)
  foreach(group fuzz fuzz_tools)
    file(CONFIGURE OUTPUT ${group}/entry_points.inc CONTENT "${${group}_table}")
    add_executable(${group}_replay EXCLUDE_FROM_ALL replay_main.cc ${${group}_sources})
    target_include_directories(${group}_replay PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${group})
    target_link_libraries(${group}_replay PRIVATE ${${group}_libraries})
    set_target_properties(${group}_replay PROPERTIES CORDWOOD_TEST_PROGRAM ON)
  endforeach()
endif()
