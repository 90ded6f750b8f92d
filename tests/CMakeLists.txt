# Every kind of test that does not sit beside its code. tiers.toml decides which command runs each test.

foreach(kind golden property crash fuzz simulation)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${kind}/CMakeLists.txt)
    add_subdirectory(${kind})
  endif()
endforeach()

if(CORDWOOD_SANITIZE MATCHES "thread")
  add_subdirectory(threads)
endif()

find_package(Python3 COMPONENTS Interpreter REQUIRED)

# Tests that limit or measure memory cannot use a sanitized program.
set(unsanitized_binary $<TARGET_FILE:cordwood>)
if(CORDWOOD_SANITIZE)
  set(unsanitized_binary ${PROJECT_SOURCE_DIR}/build/dev/cordwood)
endif()

# script_test(<name> COMMAND ... [TIMEOUT seconds] [SERIAL]). A script that cannot run prints its reason and exits with 77.
function(script_test name)
  cmake_parse_arguments(ARG "SERIAL" "TIMEOUT" "COMMAND" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 600)
  endif()
  add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} tests/supervise.py --exit-with-parent ${ARG_COMMAND}
           WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  math(EXPR timeout "${ARG_TIMEOUT} * 3")  # a guard against hanging, also on a slow and busy machine
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} SKIP_RETURN_CODE 77 RUN_SERIAL ${ARG_SERIAL}
                       COST ${ARG_TIMEOUT}  # the long tests start first, so that none runs alone at the end
                       ENVIRONMENT "CORDWOOD_BINARY=$<TARGET_FILE:cordwood>;CORDWOOD_RELEASE_BINARY=${unsanitized_binary}")
endfunction()

# pytest_test(<name> <file or folder>)
function(pytest_test name path)
  script_test(${name} COMMAND tests/with_clients.sh -m pytest -q --junitxml=${PROJECT_BINARY_DIR}/reports/${name}.xml ${path}
              TIMEOUT 2400)
endfunction()

script_test(lint.rules COMMAND ${Python3_EXECUTABLE} tools/lint.py --self-test)
script_test(lint.layers COMMAND ${Python3_EXECUTABLE} tools/lint.py)
script_test(lint.structure COMMAND ${Python3_EXECUTABLE} tools/check_structure.py)
script_test(lint.headers_alone COMMAND ${Python3_EXECUTABLE} tools/check_headers.py --build ${CMAKE_BINARY_DIR} TIMEOUT 1800)
script_test(lint.new_code COMMAND tests/with_clients.sh tools/lint_new_code.py --build ${CMAKE_BINARY_DIR} TIMEOUT 3000)
script_test(lint.page COMMAND sh -c "cd web && npm run --silent check && npm run --silent lint")

script_test(dev.machines COMMAND ${Python3_EXECUTABLE} tests/dev_script.py)
script_test(simulation.mutants COMMAND ${Python3_EXECUTABLE} tests/simulation/mutants/run_mutants.py
            --build ${CMAKE_BINARY_DIR} TIMEOUT 3600)

add_subdirectory(bench)
add_subdirectory(differential)
add_subdirectory(e2e)
add_subdirectory(kafka_suite)

# One entry for each pytest file, so that ctest runs them in parallel.
file(GLOB scenarios CONFIGURE_DEPENDS scenarios/test_*.py)
foreach(file IN LISTS scenarios)
  cmake_path(GET file STEM stem)
  string(REGEX REPLACE "^test_" "scenarios." name ${stem})
  pytest_test(${name} ${file})
endforeach()
pytest_test(costs tests/costs)
# The soak test takes an hour beside the rest of its part, so it starts first. The test of small limits needs two cores.
set_tests_properties(scenarios.soak PROPERTIES COST 3600)
set_tests_properties(scenarios.small_limits PROPERTIES RUN_SERIAL ON)

# The harness itself: a test that must fail, so that a green suite means something.
add_executable(must_fail_test must_fail_test.cc)
target_link_libraries(must_fail_test PRIVATE cordwood_settings GTest::gtest GTest::gtest_main)
cordwood_use_precompiled_header(must_fail_test.cc test)
add_test(NAME harness.must_fail COMMAND must_fail_test)
set_tests_properties(harness.must_fail PROPERTIES WILL_FAIL TRUE)
