# The kafka-* commands that talk to brokers.
cordwood_library(cli DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_client cordwood_command
                 cordwood_broker_records Boost::json)
# The archive: the shared library would load a second C++ runtime and slow down every start.
find_library(CORDWOOD_RE2_LIBRARY NAMES libre2.a REQUIRED)
target_link_libraries(cordwood_cli PRIVATE ${CORDWOOD_RE2_LIBRARY} Threads::Threads)
