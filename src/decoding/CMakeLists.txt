# Decodes the keys and values of records for the inspector, find and the console consumer.
cordwood_library(decoding DEPS cordwood_base cordwood_io cordwood_record cordwood_security Boost::json)
