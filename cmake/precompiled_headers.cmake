# Precompiled system headers for the builds with clang. Parsing the standard library, fmt and GoogleTest takes longer than most
# of our files do.
#
# target_precompile_headers() would record the path of the build tree in the result, which defeats the compiler cache as soon as
# there is a second clone. These are compiled from system headers alone, so they are the same in every tree.

option(CORDWOOD_PRECOMPILED_HEADERS "precompile the system headers (ignored unless the compiler is clang)" OFF)
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(CORDWOOD_PRECOMPILED_HEADERS OFF)
endif()

# cordwood_add_precompiled_header(<name> HEADERS ... FLAGS ...). FLAGS are those that the headers' packages give their users.
function(cordwood_add_precompiled_header name)
  cmake_parse_arguments(ARG "" "" "HEADERS;FLAGS" ${ARGN})
  set(output ${PROJECT_BINARY_DIR}/precompiled/${name}.pch)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/precompiled)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  if(CORDWOOD_SANITIZE)
    list(APPEND flags -fsanitize=${CORDWOOD_SANITIZE} -fno-pie)
  endif()
  list(TRANSFORM ARG_HEADERS PREPEND --include= OUTPUT_VARIABLE includes)
  add_custom_command(
    OUTPUT ${output}
    COMMAND ${CMAKE_CXX_COMPILER} ${flags} -std=gnu++2b ${ARG_FLAGS} -w -fpch-instantiate-templates -Xclang -fno-pch-timestamp
            ${includes} -MD -MF ${output}.d -x c++-header /dev/null -o ${output}
    DEPFILE ${output}.d
    WORKING_DIRECTORY /
    COMMENT "Precompiling the ${name} headers"
    VERBATIM)
  add_custom_target(precompiled_${name} DEPENDS ${output})
endfunction()

# cordwood_use_precompiled_header(<source> library|hot|test)
function(cordwood_use_precompiled_header source name)
  if(CORDWOOD_PRECOMPILED_HEADERS)
    set(header ${PROJECT_BINARY_DIR}/precompiled/${name}.pch)
    set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS -include-pch ${header})
    set_property(SOURCE ${source} APPEND PROPERTY OBJECT_DEPENDS ${header})
  endif()
endfunction()

if(CORDWOOD_PRECOMPILED_HEADERS)
  set(headers algorithm array atomic bit charconv chrono condition_variable deque expected functional map memory mutex numeric
      optional ranges set span string string_view thread unordered_map unordered_set utility variant vector
      fmt/format.h fmt/ranges.h)
  cordwood_add_precompiled_header(library HEADERS ${headers} FLAGS -DFMT_SHARED)
  cordwood_add_precompiled_header(hot HEADERS ${headers} FLAGS -DFMT_SHARED ${CORDWOOD_HOT_CODE_FLAGS})
  if(CORDWOOD_TESTS)
    cordwood_add_precompiled_header(test HEADERS ${headers} future gtest/gtest.h gmock/gmock.h
                                    FLAGS -DFMT_SHARED -DGTEST_HAS_PTHREAD=1)
  endif()
  if(CMAKE_CXX_COMPILER_LAUNCHER MATCHES "ccache$")
    # ccache stores nothing that uses a precompiled header without this. No source uses __DATE__ or __TIME__.
    list(PREPEND CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_SLOPPINESS=pch_defines,time_macros)
  endif()
endif()
