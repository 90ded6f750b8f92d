// The sizes and traffic of a running broker, added up by topic and by log directory. /metrics and the inspector both
// report these numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "broker/view.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

struct TopicTotals {
  std::string name;
  std::optional<Uuid> topic_id;
  std::int64_t partitions = 0;
  std::int64_t records = 0;  // log end offsets minus log start offsets
  std::int64_t size_bytes = 0;
  std::int64_t problems = 0;  // partitions that are offline, loading or missing, or in which recovery found corruption
  // The traffic of clients since the broker started.
  std::uint64_t records_in = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
  // The partitions of a cluster that have no replica on this broker. They are problems only while they have no leader.
  std::int64_t remote_partitions = 0;
};

struct DirectoryTotals {
  storage::LogDirectory directory;
  std::int64_t partitions = 0;
  std::int64_t size_bytes = 0;
  // These describe the disk. They are absent if the directory is offline.
  std::optional<std::int64_t> free_bytes;
  std::optional<std::int64_t> total_bytes;
  std::optional<std::int64_t> used_bytes = {};  // see io::DiskSpace::used
  std::optional<io::InodeCounts> inodes = {};

  // Sets the four fields that describe the disk.
  void set_space(const io::DiskSpace& space);
};

// Returns the topics in name order. The metadata log counts as a topic with one partition.
std::vector<TopicTotals> topic_totals(const View& view);

// Returns the directories in the order of View::directories(). Asks the file system for the free space, so it may wait.
std::vector<DirectoryTotals> directory_totals(const View& view);
// The same, followed by metadata.log.dir if that is a directory of its own.
std::vector<DirectoryTotals> directory_totals_with_metadata(const View& view);

// Records of a producer that no transaction marker follows.
struct OpenTransaction {
  TopicPartition partition;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  Offset first_offset;
  TimestampMs last_write;    // the timestamp of the producer's last batch, or kNoTimestamp
  Offset high_watermark;     // of the partition
  bool is_earliest = false;  // in its partition, so it holds back the last stable offset
};

// Returns the open transactions of a log in the order of their first offsets. It may wait for an append
// that is under way.
std::vector<OpenTransaction> open_transactions_in(const storage::PartitionLog& log);

// Returns whether the last startup cut corrupt records out of the log. A torn tail after a crash does not count.
bool has_lost_records(const storage::PartitionLog& log);

}  // namespace cordwood::broker
