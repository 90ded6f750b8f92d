#include "broker/replication/local_marker_channel.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/marker_results.h"
#include "broker/replication/partition_flusher.h"
#include "broker/replication/partition_table.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

// The default of request.timeout.ms, which limits this wait in Kafka.
constexpr DurationMs kMarkerReplicationTimeout{30'000};

}  // namespace

LocalMarkerChannel::LocalMarkerChannel(const ServiceEnvironment& env, const PartitionTable& partitions,
                                       PartitionFlusher& flusher, LogFailures& failures,
                                       OffsetsMarkerWriter write_offsets_marker)
    : env_(env),
      partitions_(partitions),
      flusher_(flusher),
      failures_(failures),
      write_offsets_marker_(std::move(write_offsets_marker)),
      waits_(env.timers) {}

void LocalMarkerChannel::write(const TxnMarker& marker, std::span<const TopicPartition> partitions, Done done) {
  const auto results = std::make_shared<MarkerResults>(partitions.size(), std::move(done));
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    write_one(marker, partitions[i], [results, i](ErrorCode code) { results->set(i, code); });
  }
  results->count_down();
}

void LocalMarkerChannel::write_one(const TxnMarker& marker, const TopicPartition& name, PartitionDone done) {
  const std::shared_ptr<Partition> partition = partitions_.find(name);
  if (!partition) {
    // A partition whose log is loading or offline still needs its marker.
    const bool exists = env_.image()->partition(name) != nullptr;
    return done(exists ? ErrorCode::NOT_LEADER_OR_FOLLOWER : ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  }
  // Before KIP-890, only this marker separates the aborted records from the producer's next transaction.
  if (marker.result == TxnResult::abort && !append_rules_of(marker).marker_bumps_epoch) {
    done = after_flush(partition, std::move(done));
  }
  if (name.topic == metadata::kConsumerOffsets) {
    return write_offsets_marker_(name.partition, marker, [done = std::move(done)](ErrorCode code) {
      const bool is_unavailable = code == ErrorCode::NOT_COORDINATOR || code == ErrorCode::COORDINATOR_NOT_AVAILABLE ||
                                  code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
      done(is_unavailable ? ErrorCode::NOT_LEADER_OR_FOLLOWER : code);
    });
  }
  if (const ErrorCode error = partition->check_leader(-1); error != ErrorCode::NONE) return done(error);
  if (!partition->has_enough_replicas(partition->log()->config().min_insync_replicas)) {
    return done(ErrorCode::NOT_ENOUGH_REPLICAS);
  }
  append(marker, partition, std::move(done));
}

LocalMarkerChannel::PartitionDone LocalMarkerChannel::after_flush(const std::shared_ptr<Partition>& partition,
                                                                  PartitionDone done) {
  return [&pool = env_.io_pool, partition, done = std::move(done)](ErrorCode code) {
    if (code != ErrorCode::NONE) return done(code);
    const auto flush = [partition, done] {
      done(partition->log()->flush_records() ? ErrorCode::NONE : ErrorCode::KAFKA_STORAGE_ERROR);
    };
    if (!pool.post(partition->write_lane(), flush)) flush();
  };
}

void LocalMarkerChannel::append(const TxnMarker& marker, const std::shared_ptr<Partition>& partition,
                                PartitionDone done) {
  constexpr auto kOrigin = storage::AppendOrigin::coordinator;
  ByteVector bytes = encode_marker(marker, env_.clock.now());
  const MutableBytesView batch(bytes);
  const storage::TransactionRules rules = append_rules_of(marker);
  if (const auto appended = partition->try_append_all(std::span(&batch, 1), kOrigin, std::span(&rules, 1))) {
    return acknowledge(partition, appended->front(), std::move(done));
  }
  const auto kept = std::make_shared<ByteVector>(std::move(bytes));
  partition->queue_appends(
      {MutableBytesView(*kept)}, kOrigin, {rules},
      [this, partition, kept, done = std::move(done)](const std::vector<Partition::Appended>& appended) mutable {
        acknowledge(partition, appended.front(), std::move(done));
      });
  // The pool stops only at shutdown, when no client depends on this thread any more.
  if (!env_.io_pool.post(partition->write_lane(), [partition] { partition->write_queued(); })) {
    partition->write_queued();
  }
}

void LocalMarkerChannel::acknowledge(const std::shared_ptr<Partition>& partition, const Partition::Appended& appended,
                                     PartitionDone done) {
  if (appended.code != ErrorCode::NONE) {
    if (appended.code == ErrorCode::KAFKA_STORAGE_ERROR && appended.error) {
      failures_.report(*partition->log(), *appended.error);
    }
    return done(appended.code);
  }
  const Offset end = next(appended.last_offset);
  const LeaderEpoch epoch = appended.leader_epoch;
  if (!appended.flush_to) return wait_for_replicas(partition, epoch, end, std::move(done));
  flusher_.when_flushed(partition,
                        [this, partition, epoch, end, done = std::move(done)](const Result<void>& flushed) mutable {
                          if (!flushed) return done(ErrorCode::KAFKA_STORAGE_ERROR);
                          wait_for_replicas(partition, epoch, end, std::move(done));
                        });
}

void LocalMarkerChannel::wait_for_replicas(const std::shared_ptr<Partition>& partition, LeaderEpoch appended_in,
                                           Offset end, PartitionDone done) {
  if (const std::optional<ErrorCode> outcome = partition->replication_outcome(appended_in, end)) return done(*outcome);
  const MonotonicNs deadline = env_.clock.monotonic() + to_ns(kMarkerReplicationTimeout);
  waits_.wait(partition, appended_in, end, deadline, std::move(done));
}

}  // namespace cordwood::broker
