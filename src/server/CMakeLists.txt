# The broker's program. All but main.cc is a library, so that tests reach it.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "(_test|/main|/allocator_settings)\\.cc$")

add_library(cordwood_server STATIC ${sources})
target_link_libraries(cordwood_server PUBLIC cordwood_settings cordwood_base cordwood_io cordwood_record
                      cordwood_protocol cordwood_storage cordwood_net cordwood_broker cordwood_node cordwood_cli
                      cordwood_offline cordwood_inspector)
target_compile_definitions(cordwood_server PRIVATE CORDWOOD_VERSION="${PROJECT_VERSION}")
cordwood_join_sources(cordwood_server)

add_executable(cordwood main.cc)
cordwood_link_hot_code_first(cordwood)
target_link_libraries(cordwood PRIVATE cordwood_server)
set_target_properties(cordwood PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
if(CORDWOOD_DISTRIBUTION)
  # The build id ties the stripped program to its debug symbols.
  target_link_options(cordwood PRIVATE LINKER:--build-id LINKER:-z,relro,-z,now)
  # A profile-guided build gets its order from the profile.
  if(NOT CORDWOOD_PGO)
    include(${PROJECT_SOURCE_DIR}/cmake/function_order.cmake)
    cordwood_order_functions(cordwood)
  endif()
endif()
if(NOT CORDWOOD_SANITIZE)
  include(${PROJECT_SOURCE_DIR}/cmake/static_linking.cmake)
  cordwood_link_statically(cordwood)
  if(CORDWOOD_JEMALLOC)
    find_library(CORDWOOD_JEMALLOC_LIBRARY NAMES libjemalloc.a jemalloc REQUIRED)
    target_sources(cordwood PRIVATE allocator_settings.cc)
    target_link_libraries(cordwood PRIVATE ${CORDWOOD_JEMALLOC_LIBRARY} m dl Threads::Threads)
  endif()
endif()

if(CORDWOOD_TESTS)
  cordwood_test(server_test SOURCES ${tests} DEPS cordwood_server)
  target_compile_definitions(server_test PRIVATE CORDWOOD_BINARY="$<TARGET_FILE:cordwood>")
  add_dependencies(server_test cordwood)
endif()
