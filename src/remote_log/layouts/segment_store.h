// Keeps segments in an ObjectStore, in the layout of one of Kafka's storage plugins.
//
// This is the counterpart of Kafka's RemoteStorageManager. It knows nothing of the catalog. Calls block, and fail like
// those of the ObjectStore, or with Errc::corrupt for an object that contradicts its format or the catalog.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "remote_log/remote_segment.h"
#include "remote_log/stores/object_store.h"
#include "storage/log/tiering/closed_segment.h"

namespace cordwood::remote_log {

enum class Companion : std::uint8_t { offset_index, time_index, txn_index, producer_snapshot, leader_epochs };

// Reads one stored segment. It holds the manifest, if the layout has one, and caches nothing else.
class StoredSegment {
 public:
  virtual ~StoredSegment() = default;

  // Of the original .log file.
  virtual ByteCount size() const = 0;
  // A read decodes whole chunks of this size, so aligned reads waste nothing. It is 1 if the log is stored as it is.
  virtual ByteCount chunk_size() const = 0;
  // Fills all of `into` with the original bytes from `position` on, with one request. The range must be within size().
  virtual Result<void> read_log(FilePosition position, MutableBytesView into, const std::stop_token& stop) const = 0;
  // Only the transaction index can be absent. It is an error if the manifest, or else the catalog, promises one.
  virtual Result<std::optional<ByteVector>> read_companion(Companion which, const std::stop_token& stop) const = 0;
};

// The objects of one segment, as their keys describe them.
struct ListedSegment {
  TopicIdPartition partition;
  Uuid id;
  Offset base_offset;
  std::vector<ObjectInfo> objects;
  std::vector<std::string> missing_keys;  // of objects that every segment needs
};

class SegmentStore {
 public:
  virtual ~SegmentStore() = default;

  // The URL of the store, for messages.
  virtual std::string location() const = 0;
  // The keys that the objects of `segment` have, or would have.
  virtual std::vector<std::string> keys(const RemoteSegment& segment) const = 0;

  // Copies `source` under the names of `segment`, and returns the custom metadata for the catalog. Every batch is
  // checked on its way, and a corrupt one fails the upload. After success, the copy is complete and durable.
  // After a failure, some objects may exist. is_source_failure() says which side has failed.
  virtual Result<std::optional<ByteVector>> upload(const RemoteSegment& segment, const storage::ClosedSegment& source,
                                                   const std::stop_token& stop) = 0;
  // The store must outlive the result.
  virtual Result<std::shared_ptr<const StoredSegment>> open(const RemoteSegment& segment,
                                                            const std::stop_token& stop) = 0;
  // Removes all objects of the segment. Succeeds if there are none.
  virtual Result<void> remove(const RemoteSegment& segment, const std::stop_token& stop) = 0;

  // These two are for tools. A broker never lists the store.
  // Lists the segments of all topics with this name, or of all topics, ordered by partition and base offset.
  virtual Result<std::vector<ListedSegment>> list(const std::optional<std::string>& topic,
                                                  const std::stop_token& stop) = 0;
  // Opens a complete segment that no catalog describes.
  virtual Result<std::shared_ptr<const StoredSegment>> open_listed(const ListedSegment& segment,
                                                                   const std::stop_token& stop) = 0;
};

// Whether upload() failed because the local segment is corrupt (Errc::corrupt) or unreadable (the file system's error,
// unchanged). An upload reports a failure of the store without an errno, and with neither corrupt nor no_space.
inline bool is_source_failure(const Error& upload_error) {
  return upload_error.code == Errc::corrupt || upload_error.sys_errno != 0;
}

}  // namespace cordwood::remote_log
