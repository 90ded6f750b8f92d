// Writes transaction markers to the partitions that this broker leads.
//
// For each partition the channel
//   1. appends the marker, on the calling thread if that cannot wait for the disk and otherwise on the I/O pool,
//   2. waits for the flush, if flush.messages made one due,
//   3. waits for the high watermark to pass the marker, for at most 30 seconds,
//   4. fsyncs an ABORT marker that does not bump the epoch.
// Markers are accepted on a disk that is too full for records, because an open transaction holds back its readers.
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "base/types.h"
#include "broker/replication/high_watermark_waits.h"
#include "broker/replication/marker_channel.h"
#include "broker/replication/partition.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class Broker;
class LogFailures;
class PartitionFlusher;
class PartitionTable;
struct ServiceEnvironment;

class LocalMarkerChannel final : public MarkerChannel {
 public:
  using PartitionDone = std::function<void(protocol::ErrorCode)>;
  // Writes a marker to a partition of __consumer_offsets. The group coordinator does that itself, because the marker
  // decides on the offsets that are pending in its memory. It must behave like write(), for one partition.
  using OffsetsMarkerWriter = std::function<void(PartitionId, const TxnMarker&, PartitionDone)>;

  LocalMarkerChannel(const ServiceEnvironment& env, const PartitionTable& partitions, PartitionFlusher& flusher,
                     LogFailures& failures, OffsetsMarkerWriter write_offsets_marker);
  // For released programs (compat/).
  LocalMarkerChannel(Broker& broker, OffsetsMarkerWriter write_offsets_marker);

  void write(const TxnMarker& marker, std::span<const TopicPartition> partitions, Done done) override;

  // Fails the markers that wait for a high watermark, now or later, with NOT_LEADER_OR_FOLLOWER. Call it once the I/O
  // pool and the group commit have stopped.
  void stop() { waits_.stop(); }

 private:
  void write_one(const TxnMarker& marker, const TopicPartition& name, PartitionDone done);
  PartitionDone after_flush(const std::shared_ptr<Partition>& partition, PartitionDone done);
  void append(const TxnMarker& marker, const std::shared_ptr<Partition>& partition, PartitionDone done);
  void acknowledge(const std::shared_ptr<Partition>& partition, const Partition::Appended& appended,
                   PartitionDone done);
  void wait_for_replicas(const std::shared_ptr<Partition>& partition, LeaderEpoch appended_in, Offset end,
                         PartitionDone done);

  const ServiceEnvironment& env_;
  const PartitionTable& partitions_;
  PartitionFlusher& flusher_;
  LogFailures& failures_;
  const OffsetsMarkerWriter write_offsets_marker_;
  HighWatermarkWaits waits_;
};

}  // namespace cordwood::broker
