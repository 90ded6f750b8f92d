# Defines cordwood::build_commit() for everything that links cordwood_base.
#
# The commit is looked up on every build and has a library of its own, so a new commit compiles one line and relinks only the
# programs. Targets with the property CORDWOOD_TEST_PROGRAM get an empty commit and are not relinked.

set(script ${CMAKE_CURRENT_LIST_DIR}/write_build_info.cmake)
set(unit ${PROJECT_BINARY_DIR}/build_info/commit.cc)
add_custom_target(cordwood_read_commit
                  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${unit} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -P ${script}
                  BYPRODUCTS ${unit} COMMENT "Reading the commit" VERBATIM)
add_library(cordwood_build_info STATIC ${unit})
target_link_libraries(cordwood_build_info PRIVATE cordwood_settings)
add_dependencies(cordwood_build_info cordwood_read_commit)

if(CORDWOOD_TESTS)
  set(unit ${PROJECT_BINARY_DIR}/build_info/no_commit.cc)
  execute_process(COMMAND ${CMAKE_COMMAND} -DOUTPUT=${unit} -P ${script} COMMAND_ERROR_IS_FATAL ANY)
  add_library(cordwood_no_build_info STATIC ${unit})
  target_link_libraries(cordwood_no_build_info PRIVATE cordwood_settings)
  set(chosen $<IF:$<BOOL:$<TARGET_PROPERTY:CORDWOOD_TEST_PROGRAM>>,cordwood_no_build_info,cordwood_build_info>)
  target_link_libraries(cordwood_base INTERFACE $<BUILD_INTERFACE:${chosen}> $<INSTALL_INTERFACE:cordwood::build_info>)
else()
  target_link_libraries(cordwood_base INTERFACE cordwood_build_info)
endif()
