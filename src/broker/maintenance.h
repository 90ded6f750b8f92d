// The changes that an operator may make to a partition's log without a Kafka request. The inspector reads a broker
// through View, and changes it only through this class or as an ordinary client.
//
// In a cluster, these change only this broker's replica, whether it leads or follows.
// Every method waits for the disk. It fails with Errc::not_found for an unknown partition, and with Errc::closed while
// the log is being recovered. After an I/O error the log directory is offline.
// Thread safety: safe for all threads except event loops. The broker must outlive this object.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "storage/cleaner/log_cleaner.h"
#include "storage/log/retention.h"

namespace cordwood::broker {

class Broker;

class Maintenance {
 public:
  struct Retained {
    std::vector<storage::RetentionVerdict> deleted;  // one per deleted segment, oldest first
    Offset log_start_offset;
  };

  explicit Maintenance(Broker& broker) : broker_(broker) {}

  // Starts a new active segment and returns the log end offset. Returns nullopt if the active segment is empty.
  Result<std::optional<Offset>> roll(const TopicPartition& partition) const;

  // Deletes the segments that the retention settings do not keep.
  Result<Retained> apply_retention(const TopicPartition& partition) const;

  // Compacts the log. Returns nullopt if it is clean up to the active segment. Fails with Errc::invalid if the topic is
  // not compacted, and with Errc::locked while the cleaner is paused for the log, as during a move or a truncation.
  // It also fails with that code if the background cleaner is still working on the log after ten seconds.
  Result<std::optional<storage::CleanerStatus::Run>> compact(const TopicPartition& partition) const;

  // Rolls the log, compacts all that the topic's settings allow, and removes expired tombstones. See
  // LogCleaner::clean_fully().
  Result<void> compact_fully(const TopicPartition& partition, const std::function<bool()>& is_cancelled) const;

  // Rebuilds the offset and time indexes. Returns the number of segments.
  Result<std::size_t> rebuild_indexes(const TopicPartition& partition) const;

 private:
  Broker& broker_;
};

}  // namespace cordwood::broker
