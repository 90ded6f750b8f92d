cordwood_library(client DEPS cordwood_base cordwood_record cordwood_protocol cordwood_security cordwood_net)
# What brokers are told of this client.
target_compile_definitions(cordwood_client PRIVATE CORDWOOD_VERSION="${PROJECT_VERSION}")
# Beast is slow to compile, so a change to a neighbouring file should not compile it again.
set_source_files_properties(http_reply.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(cordwood_client PRIVATE Boost::headers)
