cordwood_library(net DEPS cordwood_base cordwood_protocol)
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
