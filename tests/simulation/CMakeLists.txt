# Tests of several brokers in the deterministic simulation; see docs/internals/simulation.md.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc *_testing.cc)
cordwood_test(cluster_test SOURCES ${sources} DEPS cordwood_broker LABELS quick)
