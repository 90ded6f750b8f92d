// Access to the shards that this broker leads.
#pragma once

#include <memory>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/replication/high_watermark_waits.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition_flusher.h"
#include "broker/replication/partition_table.h"
#include "broker/tiering/control_thread.h"
#include "broker/tiering/metadata/shard_access.h"

namespace cordwood::broker::tiering {

class LocalShards final : public ShardAccess {
 public:
  struct Dependencies {
    const ServiceEnvironment& env;
    const ControlThread& control;
    IoPool& disk;
    const PartitionTable& partitions;
    PartitionFlusher& flusher;
    LogFailures& failures;
  };

  explicit LocalShards(const Dependencies& deps) : deps_(deps), waits_(deps.control.executor()) {}

  void append(const ShardAddress& address, ByteVector batch, OffsetDone done) override;
  void find_offset(const ShardAddress& address, ShardBound bound, OffsetDone done) override;
  // Takes exactly one read, and waits without a timeout.
  void fetch(std::vector<ShardRead> reads, FetchDone done) override;

 private:
  Result<std::shared_ptr<Partition>> find_led(const ShardAddress& address) const;
  Result<Offset> offset_of(const ShardAddress& address, ShardBound bound) const;
  // These two may wait for the disk.
  Result<Partition::Appended> append_to(const std::shared_ptr<Partition>& partition, ByteVector batch) const;
  Result<ByteVector> read(const ShardRead& read) const;

  const Dependencies deps_;
  HighWatermarkWaits waits_;
};

}  // namespace cordwood::broker::tiering
