# The command framework: declarations, option parsers, help, completion, and texts in Java's formats.
cordwood_library(command DEPS cordwood_base cordwood_io)
