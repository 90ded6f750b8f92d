# Decodes the keys and values of records for the inspector, find and the console consumer.
cordwood_library(decoding DEPS cordwood_base cordwood_io cordwood_record cordwood_security Boost::json)

# libprotobuf parses .proto files. The program gets only the parts of the archive that the parser needs.
# Debian has the parser's header in libprotoc-dev, although its code is in libprotobuf.
cordwood_link_archives(cordwood_decoding protobuf)
