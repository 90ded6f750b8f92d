// The options with which the tools for data directories name a broker's remote store.
// datadir/remote/read_only_store.h opens it.
#pragma once

#include "command/options.h"

namespace cordwood::cli {

inline constexpr OptionSpec kRemoteStorageOption{
    .name = "remote-storage",
    .argument = "URL",
    .help = "the store of tiered topics, s3://BUCKET/PREFIX or file:///DIR, if --config does not name it"};
// For a tool that has no other use for the broker's settings.
inline constexpr OptionSpec kRemoteConfigOption{
    .name = "config", .argument = "FILE", .help = "the broker's server.properties, for its remote storage settings"};

}  // namespace cordwood::cli
