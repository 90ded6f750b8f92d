cordwood_library(client DEPS cordwood_base cordwood_record cordwood_protocol cordwood_security cordwood_net)
# What brokers are told of this client.
target_compile_definitions(cordwood_client PRIVATE CORDWOOD_VERSION="${PROJECT_VERSION}")
target_link_libraries(cordwood_client PRIVATE Boost::headers)
