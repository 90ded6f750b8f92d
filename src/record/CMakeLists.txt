cordwood_library(record DEPS cordwood_base z zstd lz4 snappy)
