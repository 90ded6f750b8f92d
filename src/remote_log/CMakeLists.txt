# The remote tier of a log (KIP-405), without a broker: object stores, the layouts of segments in them, the catalog of
# segments, and reading.
cordwood_library(remote_log DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_security
                 cordwood_storage Boost::json)
