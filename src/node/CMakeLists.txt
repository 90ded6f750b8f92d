cordwood_library(node DEPS cordwood_base cordwood_storage cordwood_net cordwood_broker)
if(TARGET node_test)
  target_sources(node_test PRIVATE ${PROJECT_SOURCE_DIR}/src/broker/broker_testing.cc)
endif()
