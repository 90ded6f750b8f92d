// The rules for naming, listing and reading objects that both layouts share.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "remote_log/layouts/segment_store.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// "<base offset in 20 digits>-<segment id>", which starts the last part of every key.
std::string segment_file_stem(Offset base_offset, Uuid id);

// Each removes its part from the end of `text`, together with the `separator` before it.
std::optional<Uuid> take_last_uuid(std::string_view& text, char separator);
std::optional<PartitionId> take_last_partition(std::string_view& text, char separator);

struct KeyScheme {
  std::string_view prefix;
  // Gets what lies between the prefix and the last '/' of a key.
  std::function<std::optional<TopicIdPartition>(std::string_view directory)> parse_directory;
  std::span<const std::string_view> required_suffixes;
  std::string_view optional_suffix;
};

// Implements SegmentStore::list(). Objects whose keys do not follow the scheme are left out.
Result<std::vector<ListedSegment>> list_segments(ObjectStore& objects, const KeyScheme& scheme,
                                                 const std::optional<std::string>& topic, const std::stop_token& stop);

// Fills all of `into`. Fails with Errc::corrupt if the object ends first.
Result<void> read_object_range(ObjectStore& objects, const std::string& key, FilePosition position,
                               MutableBytesView into, const std::stop_token& stop);

// Fails with Errc::out_of_range unless the bytes lie within a log of `log_size` bytes.
Result<void> check_log_range(const std::string& key, ByteCount log_size, FilePosition position, BytesView bytes);

// A larger companion of such a log is corrupt.
ByteCount max_companion_size(Companion which, ByteCount log_size);

}  // namespace cordwood::remote_log
