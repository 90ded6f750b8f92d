#include "broker/tiering/metadata/local_shards.h"

#include <utility>

#include "broker/tiering/metadata/record_values.h"

namespace cordwood::broker::tiering {

using protocol::ErrorCode;

Result<std::shared_ptr<Partition>> LocalShards::find_led(const ShardAddress& address) const {
  std::shared_ptr<Partition> partition = deps_.partitions.find(address.topic_id, address.shard);
  const ErrorCode code = partition ? partition->check_leader(-1) : ErrorCode::REPLICA_NOT_AVAILABLE;
  if (code != ErrorCode::NONE) return shard_error(address.shard, code);
  return partition;
}

void LocalShards::append(const ShardAddress& address, ByteVector batch, OffsetDone done) {
  const Result<std::shared_ptr<Partition>> found = find_led(address);
  if (!found) return deps_.control.callback<Result<Offset>>(std::move(done))(found.error());
  const std::shared_ptr<Partition>& partition = *found;
  deps_.control.offload(
      deps_.disk, partition->write_lane(),
      [this, partition, batch = std::move(batch)] { return append_to(partition, batch); },
      [this, partition, done = std::move(done)](const Result<Partition::Appended>& appended) {
        if (!appended) return done(appended.error());
        const Offset end = next(appended->last_offset);
        const MonotonicNs deadline = deps_.env.clock.monotonic() + to_ns(deps_.env.config.request_timeout_ms);
        waits_.wait(partition, appended->leader_epoch, end, deadline,
                    [shard = partition->name().partition, end, done](ErrorCode code) {
                      done(code == ErrorCode::NONE ? Result<Offset>(end) : shard_error(shard, code));
                    });
      });
}

Result<Partition::Appended> LocalShards::append_to(const std::shared_ptr<Partition>& partition,
                                                   ByteVector batch) const {
  const PartitionId shard = partition->name().partition;
  if (!partition->has_enough_replicas(partition->log()->config().min_insync_replicas)) {
    return shard_error(shard, ErrorCode::NOT_ENOUGH_REPLICAS);
  }
  Partition::Appended appended =
      partition->append(batch, storage::AppendOrigin::coordinator, storage::DueFlush::by_caller);
  if (appended.code != ErrorCode::NONE) {
    if (appended.error) deps_.failures.report(*partition->log(), *appended.error);
    return shard_error(shard, appended.code);
  }
  // The high watermark waits for this flush. If it fails, the partition goes offline.
  if (appended.flush_to) deps_.flusher.when_flushed(partition, [](const Result<void>&) {});
  return appended;
}

void LocalShards::find_offset(const ShardAddress& address, ShardBound bound, OffsetDone done) {
  deps_.control.callback<Result<Offset>>(std::move(done))(offset_of(address, bound));
}

Result<Offset> LocalShards::offset_of(const ShardAddress& address, ShardBound bound) const {
  const std::shared_ptr<Partition> partition = TRY(find_led(address));
  if (bound == ShardBound::log_start) return partition->log()->log_start_offset();
  const Offset high_watermark = partition->log()->high_watermark();
  const Partition::Leadership leadership = partition->leadership();
  if (leadership.is_leader && high_watermark >= leadership.epoch_start_offset) return high_watermark;
  return shard_error(address.shard, ErrorCode::OFFSET_NOT_AVAILABLE);
}

void LocalShards::fetch(std::vector<ShardRead> reads, FetchDone done) {
  CHECK(reads.size() == 1, "a local fetch has {} reads", reads.size());
  const ShardRead wanted = reads.front();
  const auto respond = deps_.control.callback<Result<ByteVector>>(
      [done = std::move(done)](Result<ByteVector> batches) { done({std::move(batches)}); });
  const Result<std::shared_ptr<Partition>> found = find_led(wanted.address);
  if (!found) return respond(found.error());
  Partition& partition = **found;
  const auto has_result = [&] {
    return partition.log()->high_watermark() > wanted.from || partition.log()->log_end_offset() < wanted.from ||
           partition.check_leader(-1) != ErrorCode::NONE;
  };
  if (has_result()) {
    deps_.disk.post(partition.read_lane(), [this, wanted, respond] { respond(read(wanted)); });
    return;
  }
  partition.add_waiter({.high_watermark = true}, std::function<void()>([respond] { respond(ByteVector()); }));
  if (has_result()) partition.wake({.high_watermark = true});
}

Result<ByteVector> LocalShards::read(const ShardRead& read) const {
  const std::shared_ptr<Partition> partition = TRY(find_led(read.address));
  Result<ByteVector> batches = read_committed_batches(*partition->log(), read.from);
  if (!batches) deps_.failures.report(*partition->log(), batches.error());
  if (batches && batches->empty()) return shard_error(read.address.shard, ErrorCode::OFFSET_NOT_AVAILABLE);
  return batches;
}

}  // namespace cordwood::broker::tiering
