// Reads a schema registry's topic, usually _schemas, from the files of a data directory. No broker is needed.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "decoding/schemas/schema_feed.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Returns the topic of `data` if that is a partition directory, and otherwise "_schemas".
std::string default_schemas_topic(const DataDirectory& data);

// Returns the directories of partition 0 of `topic`, which is the only partition that a registry writes to. There are
// several if `data` has the directories of several brokers. If `data` is a partition directory, this looks beside it.
//
// Fails with Errc::not_found if there is none. The message names the brokers that have it, if the metadata log tells.
Result<std::vector<io::Path>> locate_stored_schemas(io::FileSystem& fs, const DataDirectory& data,
                                                    const std::string& topic);

// Each call of the feed lists the files again, so it also finds what a running broker has appended. It continues after
// a corrupt range, and then fails with Errc::corrupt. `fs` must outlive the feed; `data` need not.
decoding::SchemaFeed stored_schemas_feed(io::FileSystem& fs, const DataDirectory& data, std::string topic);

}  // namespace cordwood::offline
