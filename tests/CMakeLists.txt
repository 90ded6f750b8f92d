# Every kind of test that does not sit beside its code. Labels: quick (everyday), full (Java, clients, sanitized broker),
# sampled (a large matrix, which runs in full only with CORDWOOD_LONG=1), lint (slow linters, which run at the lowest priority).

foreach(kind golden property crash fuzz simulation)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt)
    add_subdirectory(${kind})
  endif()
endforeach()

if(CORDWOOD_SANITIZE MATCHES "thread")
  add_subdirectory(threads)
endif()

find_package(Python3 COMPONENTS Interpreter REQUIRED)

# script_test(<name> COMMAND ... [LABELS ...] [TIMEOUT seconds] [SERIAL])
function(script_test name)
  cmake_parse_arguments(ARG "SERIAL" "TIMEOUT" "COMMAND;LABELS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  if(NOT ARG_LABELS)
    set(ARG_LABELS full)
  endif()
  add_test(NAME ${name} COMMAND ${ARG_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES LABELS "${ARG_LABELS}" TIMEOUT ${ARG_TIMEOUT}
                       COST ${ARG_TIMEOUT}  # the long tests start first, so that none runs alone at the end
                       ENVIRONMENT "CORDWOOD_BINARY=$<TARGET_FILE:cordwood>")
  if(ARG_SERIAL)
    set_tests_properties(${name} PROPERTIES RUN_SERIAL TRUE)
  endif()
endfunction()

script_test(lint.rules COMMAND ${Python3_EXECUTABLE} tools/lint.py --self-test LABELS quick)
script_test(lint.layers COMMAND ${Python3_EXECUTABLE} tools/lint.py LABELS quick)
script_test(lint.structure COMMAND ${Python3_EXECUTABLE} tools/check_structure.py LABELS quick)
script_test(lint.headers_alone COMMAND ${Python3_EXECUTABLE} tools/check_headers.py --build ${CMAKE_BINARY_DIR}
            LABELS lint TIMEOUT 5400)
script_test(lint.new_code COMMAND tests/with_clients.sh tools/lint_new_code.py --build ${CMAKE_BINARY_DIR}
            LABELS lint TIMEOUT 5400)

script_test(dev.machines COMMAND ${Python3_EXECUTABLE} tests/dev_script.py LABELS quick)

script_test(simulation.mutants COMMAND ${Python3_EXECUTABLE} tests/simulation/mutants/run_mutants.py
            --build ${CMAKE_BINARY_DIR} LABELS full sampled TIMEOUT 3600)

add_subdirectory(bench)
add_subdirectory(differential)
add_subdirectory(e2e)

# One entry for each pytest file, so that ctest runs them in parallel. A file that is marked `long` as a whole gets none,
# because pytest fails when it selects no test. `./dev test long` runs those files.
file(GLOB scenarios CONFIGURE_DEPENDS scenarios/test_*.py)
foreach(file IN LISTS scenarios)
  file(STRINGS ${file} marked_long REGEX "^pytestmark = .*pytest\\.mark\\.long")
  if(marked_long)
    continue()
  endif()
  cmake_path(GET file STEM stem)
  string(REGEX REPLACE "^test_" "scenarios." name ${stem})
  script_test(${name} COMMAND tests/with_clients.sh -m pytest -q ${file} TIMEOUT 1500)
endforeach()

# Counts the allocations and system calls of the release build, which ./dev test makes as well.
script_test(costs COMMAND tests/with_clients.sh -m pytest -q tests/costs TIMEOUT 1500)

# The harness itself: a test that must fail, so that a green suite means something.
add_executable(must_fail_test must_fail_test.cc)
target_link_libraries(must_fail_test PRIVATE cordwood_settings GTest::gtest GTest::gtest_main)
add_test(NAME harness.must_fail COMMAND must_fail_test)
set_tests_properties(harness.must_fail PROPERTIES WILL_FAIL TRUE LABELS quick)
