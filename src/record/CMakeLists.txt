cordwood_library(record DEPS cordwood_base z deflate zstd lz4 snappy)
