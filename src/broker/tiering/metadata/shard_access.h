// Reads and writes the partitions of __remote_log_metadata, which this code calls shards, at their leader.
//
// Nothing is retried. The errors are Errc::out_of_range for an offset that the shard does not have, Errc::io and
// Errc::closed for what may pass by itself, and any other code for what needs an operator.
// Thread safety: call it on the control thread. A callback runs there once, and never before the call returns.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "protocol/error_code.h"

namespace cordwood::broker::tiering {

struct ShardAddress {
  Uuid topic_id;
  PartitionId shard;
  NodeId leader;
  std::int32_t leader_epoch = -1;
};

struct ShardRead {
  ShardAddress address;
  Offset from;
};

// The values are the timestamps of ListOffsets.
enum class ShardBound : std::int8_t { high_watermark = -1, log_start = -2 };

class ShardAccess {
 public:
  using OffsetDone = std::function<void(Result<Offset>)>;
  // One result for each read, in their order.
  using FetchDone = std::function<void(std::vector<Result<ByteVector>>)>;

  virtual ~ShardAccess() = default;

  // Appends with acks=all, and returns the offset after the batch. A batch that failed may have been written.
  virtual void append(const ShardAddress& address, ByteVector batch, OffsetDone done) = 0;
  // The high watermark covers all that earlier leaders have committed.
  virtual void find_offset(const ShardAddress& address, ShardBound bound, OffsetDone done) = 0;
  // Waits for committed batches in any of the shards, which have one leader. It may also return without any.
  virtual void fetch(std::vector<ShardRead> reads, FetchDone done) = 0;
};

// The Error for a code other than NONE.
Error shard_error(PartitionId shard, protocol::ErrorCode code);

}  // namespace cordwood::broker::tiering
