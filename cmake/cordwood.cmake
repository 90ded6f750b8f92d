# Compile settings shared by every target, and the functions with which each folder declares itself.

include(${CMAKE_CURRENT_LIST_DIR}/archives.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/precompiled_headers.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/units.cmake)

add_library(cordwood_settings INTERFACE)
set(options -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers)
if(CORDWOOD_WERROR)
  list(APPEND options -Werror)
endif()
list(APPEND options -fno-omit-frame-pointer)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # The headers of libstdc++ 12 use what they call deprecated (std::stable_sort does), and clang says so.
  list(APPEND options -Wthread-safety -Wno-gnu-statement-expression -Wno-deprecated-declarations
       -Wno-missing-braces)
else()
  # g++ 12.2 reports these inside libstdc++ for code that is sound.
  list(APPEND options -Wno-restrict -Wno-stringop-overflow -Wno-array-bounds -Wno-maybe-uninitialized -Wno-dangling-pointer
       -Wno-stringop-overread)
endif()
# __FILE__ is the same wherever the clone lies, and so are the objects: the compiler cache serves every clone.
list(APPEND options -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CORDWOOD_DISTRIBUTION)
  list(APPEND options -ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
  # The linker orders these sections and drops the unused ones (function_order.cmake). The program binds all symbols at
  # startup, so its calls into glibc need no PLT.
  list(APPEND options -ffunction-sections -fdata-sections -fno-plt)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  # Behave as on x86-64, where char is signed and a multiplication and an addition are rounded separately.
  # -Wno-psabi silences notes about a calling convention that changed in g++ 10.
  list(APPEND options -fsigned-char -ffp-contract=off -Wno-psabi)
endif()
# These options are not passed on to projects that use the libraries.
if(PROJECT_IS_TOP_LEVEL)
  target_compile_options(cordwood_settings INTERFACE "$<BUILD_INTERFACE:${options}>")
else()
  add_compile_options("$<$<COMPILE_LANGUAGE:CXX>:${options}>")
endif()
target_include_directories(cordwood_settings INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src>)
target_compile_features(cordwood_settings INTERFACE cxx_std_23)
if(CORDWOOD_SANITIZE)
  target_compile_options(cordwood_settings INTERFACE -fsanitize=${CORDWOOD_SANITIZE} -fno-sanitize-recover=all)
  # Sanitizers add over a million relocations, which a position-independent program would apply at every start.
  target_compile_options(cordwood_settings INTERFACE $<BUILD_INTERFACE:-fno-pie>)
  target_link_options(cordwood_settings INTERFACE -fsanitize=${CORDWOOD_SANITIZE} $<BUILD_INTERFACE:-no-pie>)
endif()
# Debian's cross compiler does not find mold, and a parent project chooses its own linker.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CROSSCOMPILING)
  find_program(CORDWOOD_MOLD mold)
  if(CORDWOOD_MOLD)
    target_link_options(cordwood_settings INTERFACE $<BUILD_INTERFACE:-fuse-ld=mold>)
  endif()
endif()

# cordwood_cold_code(<target>): this library is on no path that bench/ measures per record or request, so release builds
# optimize it less and compile sooner.
function(cordwood_cold_code target)
  target_compile_options(${target} PRIVATE ${CORDWOOD_COLD_CODE_FLAGS})
endfunction()

# cordwood_library(<folder> DEPS <targets...>): library cordwood_<folder> from every .cc under the current folder, and
# test program <folder>_test from every x_test.cc beside them. Sources are found by globbing, so that a new file needs
# no edit here; helpers for tests alone are named *_testing.{h,cc} and go into the test program. The files of
# src/compat/<folder> count as files of the folder.
function(cordwood_library folder)
  cmake_parse_arguments(ARG "" "" "DEPS;TEST_DEPS" ${ARGN})
  file(GLOB_RECURSE all CONFIGURE_DEPENDS *.cc ${PROJECT_SOURCE_DIR}/src/compat/${folder}/*.cc)
  set(tests ${all})
  list(FILTER tests INCLUDE REGEX "_(test|testing)\\.cc$")
  list(FILTER tests EXCLUDE REGEX "/source_path_testing\\.cc$")  # a library of its own, which every test links
  set(sources ${all})
  list(FILTER sources EXCLUDE REGEX "_(test|testing)\\.cc$")
  if(sources)
    add_library(cordwood_${folder} STATIC ${sources})
    target_link_libraries(cordwood_${folder} PUBLIC cordwood_settings ${ARG_DEPS})
    cordwood_join_sources(cordwood_${folder})
  else()
    add_library(cordwood_${folder} INTERFACE)
    target_link_libraries(cordwood_${folder} INTERFACE cordwood_settings ${ARG_DEPS})
  endif()
  if(CORDWOOD_TESTS AND tests)
    cordwood_test(${folder}_test SOURCES ${tests} DEPS cordwood_${folder} ${ARG_TEST_DEPS})
  endif()
endfunction()

# cordwood_test(<name> SOURCES ... DEPS ... [TIMEOUT seconds] [SHARDS count]): a GoogleTest program. ctest runs it
# in shards, by default one for every eight source files, because starting a sanitized process for each case takes longer than
# most cases do.
function(cordwood_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;SHARDS" "SOURCES;DEPS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)  # a guard against hanging on any machine, not a measure of speed
  endif()
  add_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE cordwood_settings ${ARG_DEPS} cordwood_source_path GTest::gtest GTest::gmock GTest::gtest_main)
  set_target_properties(${name} PROPERTIES CORDWOOD_TEST_PROGRAM ON)  # see build_info.cmake
  cordwood_join_sources(${name} TEST)
  list(LENGTH ARG_SOURCES count)
  math(EXPR shards "(${count} + 7) / 8")
  if(ARG_SHARDS)
    set(shards ${ARG_SHARDS})
  endif()
  foreach(shard RANGE 1 ${shards})
    math(EXPR index "${shard} - 1")
    add_test(NAME ${name}.${shard} COMMAND ${name} --gtest_brief=1
                                           --gtest_output=xml:${PROJECT_BINARY_DIR}/reports/${name}.${shard}.xml)
    set_tests_properties(${name}.${shard} PROPERTIES TIMEOUT ${ARG_TIMEOUT} LABELS googletest
                         ENVIRONMENT "GTEST_TOTAL_SHARDS=${shards};GTEST_SHARD_INDEX=${index}")
  endforeach()
endfunction()
