# The kafka-* commands that talk to brokers.
cordwood_library(cli DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_security cordwood_client
                 cordwood_command cordwood_decoding cordwood_broker_records Boost::json)
