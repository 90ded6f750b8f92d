// Carries a topic's partition count and its own settings over from the metadata log of the broker it came from.
//
// The topic's own settings take precedence over the protective ones of adoption; the old broker's defaults are never
// carried over. Thread safety: these are plain functions.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/image.h"
#include "io/file_system.h"

namespace cordwood::offline {

// Whether the topic's own retention.ms, retention.bytes and cleanup.policy are carried over (--keep-all drops them).
enum class OwnRetention { carry_over, drop };

// Reads the metadata log in `log_dir`. Returns null if there is none or it has no records.
Result<std::shared_ptr<const broker::metadata::Image>> read_origin_metadata(io::FileSystem& fs,
                                                                            const io::Path& log_dir);

// Updates `topic` from `origin`, which must contain a topic with the same id. Returns sentences for the user: settings
// that were left behind, partitions that start empty, and retention that will delete records.
Result<std::vector<std::string>> apply_origin(io::FileSystem& fs, const broker::metadata::Image& origin,
                                              OwnRetention retention, broker::metadata::AdoptedTopic& topic);

// Returns the sentence for a topic that no metadata log describes.
std::string describe_unknown_origin(const std::string& topic);

}  // namespace cordwood::offline
