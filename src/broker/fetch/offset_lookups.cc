#include "broker/fetch/offset_lookups.h"

#include <algorithm>

#include "base/io_pool.h"
#include "broker/replication/leader/list_offsets_extension.h"
#include "broker/request_meter.h"
#include "broker/storage_errors.h"
#include "storage/log/retention_outlook.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

constexpr std::int64_t kLatest = -1;
constexpr std::int64_t kEarliest = -2;
constexpr std::int64_t kMaxTimestamp = -3;
constexpr std::int64_t kEarliestLocal = -4;
constexpr std::int64_t kLatestTiered = -5;
constexpr std::int64_t kEarliestPendingUpload = -6;
constexpr std::int32_t kConsumerReplicaId = -1;
constexpr std::int32_t kDebuggingReplicaId = -2;  // any replica serves it
constexpr std::int16_t kOffsetNotAvailableFrom = 5;
// A search on the I/O pool decompresses at most this much of a batch.
constexpr std::int64_t kMaxPoolSearchBytes = 16 * MiB;

bool timestamp_is_served(std::int64_t timestamp, std::int16_t version) {
  switch (timestamp) {
    case kLatest:
    case kEarliest:
      return true;
    case kMaxTimestamp:
      return version >= 7;
    case kEarliestLocal:
      return version >= 8;
    case kLatestTiered:
      return version >= 9;
    case kEarliestPendingUpload:
      return version >= 11;
    default:
      return timestamp >= 0;
  }
}

void look_up_earliest(const Partition& partition, OffsetLookups::Entry& into) {
  Offset start = partition.log()->log_start_offset();
  into.offset = start.value;
  auto first = partition.log()->earliest_epoch();
  if (first && first->start_offset <= start) into.leader_epoch = first->epoch.value;
}

}  // namespace

bool needs_log_search(std::int64_t timestamp) {
  return timestamp >= 0 || timestamp == kMaxTimestamp;
}

ErrorCode OffsetLookups::look_up(const TopicPartition& name, const Query& asked, Entry& into) {
  const bool is_extension =
      asked.timestamp == kExpiringEndTimestamp && replica_id_ >= 0 && deps_.role.has_other_brokers();
  if (!is_extension && !timestamp_is_served(asked.timestamp, exchange_.version()))
    return ErrorCode::UNSUPPORTED_VERSION;
  if (isolation_level_ != 0 && isolation_level_ != 1) return ErrorCode::UNKNOWN_SERVER_ERROR;
  Located located = deps_.locator.locate(name.topic, name.partition);
  if (!located.partition) return located.error;
  Partition& partition = *located.partition;
  if (ErrorCode error = check_role(partition, asked); error != ErrorCode::NONE) return error;

  switch (asked.timestamp) {
    case kLatest:
      if (ErrorCode error = check_high_watermark(partition); error != ErrorCode::NONE) return error;
      into.offset = visible_end(partition).value;
      into.leader_epoch = partition.leadership().leader_epoch;
      return ErrorCode::NONE;
    case kEarliest:
    case kEarliestLocal:
      look_up_earliest(partition, into);
      return ErrorCode::NONE;
    case kExpiringEndTimestamp:
      into.offset = storage::expiring_end_offset(*partition.log(), deps_.env.clock.now()).value;
      return ErrorCode::NONE;
    case kLatestTiered:
    case kEarliestPendingUpload:
      // Nothing is ever tiered.
      return ErrorCode::NONE;
    default:
      searches_.push_back({located.partition, asked, into});
      return ErrorCode::NONE;
  }
}

void OffsetLookups::respond() {
  std::vector<IoPool::Task> tasks;
  for (Search& entry : searches_) {
    tasks.push_back({entry.partition->read_lane(), [self = shared_from_this(), &entry] {
                       const MeteredWork work(self->exchange_.meter());
                       self->search_on_pool(entry);
                     }});
  }
  deps_.env.io_pool.post_all(std::move(tasks), [self = shared_from_this()] { self->finish(); });
}

void OffsetLookups::search_on_pool(Search& search) const {
  const storage::PartitionLog& log = *search.partition->log();
  const ByteCount limit{kMaxPoolSearchBytes};
  const Found record = search.asked.timestamp == kMaxTimestamp
                           ? log.find_max_timestamp_within(limit)
                           : log.find_by_timestamp_within(TimestampMs{search.asked.timestamp}, limit);
  search.needs_worker = !record && record.error().code == Errc::limit;
  if (!search.needs_worker) search.into.error_code = found(search, record);
}

void OffsetLookups::search_on_worker(Search& search) const {
  const storage::PartitionLog& log = *search.partition->log();
  const std::int64_t timestamp = search.asked.timestamp;
  search.into.error_code = found(
      search, timestamp == kMaxTimestamp ? log.find_max_timestamp() : log.find_by_timestamp(TimestampMs{timestamp}));
}

ErrorCode OffsetLookups::found(const Search& search, const Found& record) const {
  const Partition& partition = *search.partition;
  Entry& into = search.into;
  if (!record) deps_.failures.report(*partition.log(), record.error());
  if (check_role(partition, search.asked) != ErrorCode::NONE) {
    const ErrorCode error = deps_.locator.recheck_leader(partition, search.asked.current_leader_epoch);
    if (error != ErrorCode::NONE) return error;
  }
  if (!record) return error_code_of(record.error().code);
  const ErrorCode if_not_found = check_high_watermark(partition);
  if (!*record || (*record)->offset >= visible_end(partition)) return if_not_found;
  into.offset = (*record)->offset.value;
  into.timestamp = (*record)->timestamp.value;
  if ((*record)->epoch) into.leader_epoch = (*record)->epoch->value;
  return ErrorCode::NONE;
}

void OffsetLookups::finish() {
  if (std::ranges::none_of(searches_, &Search::needs_worker)) return exchange_.answer(response_);
  deps_.worker.post([self = shared_from_this()] {
    for (Search& search : self->searches_) {
      if (search.needs_worker) self->search_on_worker(search);
    }
    self->exchange_.answer(self->response_);
  });
}

// As in Kafka, any id but a consumer's does. A single node has no followers, and shows nobody unflushed records.
bool OffsetLookups::sees_log_end() const {
  return deps_.role.has_followers() && replica_id_ != kConsumerReplicaId;
}

ErrorCode OffsetLookups::check_role(const Partition& partition, const Query& asked) const {
  return replica_id_ == kDebuggingReplicaId ? partition.check_replica(asked.current_leader_epoch)
                                            : partition.check_leader(asked.current_leader_epoch);
}

// A new leader's high watermark can be below one that its predecessor has shown to clients (KIP-207).
ErrorCode OffsetLookups::check_high_watermark(const Partition& partition) const {
  const Offset epoch_start = partition.leadership().epoch_start_offset;
  if (sees_log_end() || partition.log()->high_watermark() >= epoch_start) return ErrorCode::NONE;
  return exchange_.version() >= kOffsetNotAvailableFrom ? ErrorCode::OFFSET_NOT_AVAILABLE
                                                        : ErrorCode::LEADER_NOT_AVAILABLE;
}

Offset OffsetLookups::visible_end(const Partition& partition) const {
  const storage::PartitionLog& log = *partition.log();
  if (sees_log_end()) return log.log_end_offset();
  return isolation_level_ == 1 ? log.last_stable_offset() : log.high_watermark();
}

}  // namespace cordwood::broker
