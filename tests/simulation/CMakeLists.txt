# Tests of several brokers in the deterministic simulation; see tests/simulation/README.md.
file(GLOB sources CONFIGURE_DEPENDS *_test.cc *_testing.cc)
cordwood_test(cluster_test SOURCES ${sources} DEPS cordwood_broker cordwood_offline)

file(GLOB random_sources CONFIGURE_DEPENDS random/*.cc)
cordwood_test(simulation_test SOURCES ${random_sources} inspection_testing.cc DEPS cordwood_broker cordwood_offline
              SHARDS 4 TIMEOUT 7200)

cordwood_test(disaster_test SOURCES disasters/disaster_test.cc random/replica_files.cc cluster_testing.cc inspection_testing.cc
              DEPS cordwood_broker cordwood_offline TIMEOUT 3600)
