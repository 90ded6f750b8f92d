# A data directory as a read-only library.
cordwood_library(datadir DEPS cordwood_base cordwood_io cordwood_record cordwood_protocol cordwood_storage cordwood_remote_log
                 cordwood_broker cordwood_decoding)
