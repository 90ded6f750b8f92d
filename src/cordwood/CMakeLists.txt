# The entry header <cordwood/cordwood.h>. Other projects link it as cordwood::cordwood.
cordwood_library(cordwood DEPS cordwood_base cordwood_io cordwood_record cordwood_storage cordwood_broker cordwood_node)
