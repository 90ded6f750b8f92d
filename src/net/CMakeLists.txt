# Boost.Beast is slow to compile, and the HTTP server is on no hot path.
set_source_files_properties(http/http_server.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
                            COMPILE_OPTIONS "${CORDWOOD_COLD_CODE_FLAGS}")
cordwood_library(net DEPS cordwood_base cordwood_protocol cordwood_security z)

if(CORDWOOD_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ warns that ThreadSanitizer does not model Asio's fences. Asio's mutexes order the same accesses.
  target_compile_options(cordwood_net PRIVATE -Wno-tsan)
endif()

if(CORDWOOD_SANITIZE MATCHES undefined)
  # Its check opens a pipe, which fails in the test that runs out of descriptors, and then it reports good objects. A library
  # of options, because a target's own come before -fsanitize.
  add_library(without_vptr_check INTERFACE)
  target_compile_options(without_vptr_check INTERFACE -fno-sanitize=vptr)
  target_link_libraries(cordwood_net PRIVATE $<BUILD_INTERFACE:without_vptr_check>)
  if(CORDWOOD_TESTS)
    target_link_libraries(net_test PRIVATE without_vptr_check)
  endif()
endif()
