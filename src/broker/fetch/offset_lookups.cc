#include "broker/fetch/offset_lookups.h"

#include <algorithm>
#include <atomic>
#include <cstddef>

#include "base/io_pool.h"
#include "broker/replication/leader/list_offsets_extension.h"
#include "broker/replication/special_offsets.h"
#include "broker/request_meter.h"
#include "broker/storage_errors.h"
#include "broker/tiering/log_views.h"
#include "broker/tiering/reads/remote_reads.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kConsumerReplicaId = -1;
constexpr std::int32_t kDebuggingReplicaId = -2;  // any replica serves it
constexpr std::int16_t kOffsetNotAvailableFrom = 5;
// A search on the I/O pool decompresses at most this much of a batch.
constexpr std::int64_t kMaxPoolSearchBytes = 16 * MiB;

bool timestamp_is_served(std::int64_t timestamp, std::int16_t version) {
  switch (timestamp) {
    case special_offsets::kLatest:
    case special_offsets::kEarliest:
      return true;
    case special_offsets::kMaxTimestamp:
      return version >= special_offsets::kMaxTimestampVersion;
    case special_offsets::kEarliestLocal:
      return version >= special_offsets::kEarliestLocalVersion;
    case special_offsets::kLatestTiered:
      return version >= special_offsets::kLatestTieredVersion;
    case special_offsets::kEarliestPendingUpload:
      return version >= special_offsets::kEarliestPendingUploadVersion;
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

Offset expiring_end_of(const Partition& partition, const tiering::RemoteReads* remote_reads, TimestampMs now) {
  const tiering::CatalogSource* catalogs = remote_reads != nullptr ? &remote_reads->catalogs() : nullptr;
  return tiering::expiring_end_in_both_tiers(*partition.log(), partition.topic_id(), catalogs, now);
}

}  // namespace

// Waits for the remote parts of the searches. Those that miss the deadline get REQUEST_TIMED_OUT.
class OffsetLookups::DelayedRemoteSearches final : public DelayedOperation {
 public:
  explicit DelayedRemoteSearches(std::shared_ptr<OffsetLookups> lookups)
      : DelayedOperation(lookups->deps_.delayed_operations, lookups->exchange_.peer()),
        lookups_(std::move(lookups)),
        outcomes_(lookups_->searches_.size()),
        unfinished_(std::ranges::count_if(lookups_->searches_, &Search::needs_remote)) {}

  // Safe for all threads.
  void run() {
    for (std::size_t i = 0; i < lookups_->searches_.size(); ++i) {
      const Search& search = lookups_->searches_[i];
      if (!search.needs_remote) continue;
      const std::int64_t timestamp = search.asked.timestamp;
      const auto target =
          timestamp == special_offsets::kMaxTimestamp ? std::nullopt : std::optional(TimestampMs{timestamp});
      auto done = [this, weak = weak_from_this(), i](const tiering::SearchOutcome& outcome) {
        if (const auto alive = weak.lock()) note(i, outcome);
      };
      lookups_->deps_.remote_reads->complete_search(search.partition, target, search.local, weak_from_this(), done);
    }
    wait();
    is_registered_.store(true);
    wake();
  }

 private:
  void note(std::size_t i, const tiering::SearchOutcome& outcome) {
    {
      const MutexLock lock(mu_);
      outcomes_[i] = outcome;
    }
    if (unfinished_.fetch_sub(1) == 1 && is_registered_.load()) wake();
  }

  bool is_ready() override {
    if (unfinished_.load() == 0) return true;
    const DurationMs timeout =
        lookups_->timeout_.value > 0 ? lookups_->timeout_ : lookups_->deps_.remote_reads->list_offsets_timeout();
    set_deadline(lookups_->deps_.env.clock.monotonic() + to_ns(timeout));
    return false;
  }

  void on_complete(Completion completion) override {
    if (completion == Completion::disconnected) return lookups_->exchange_.close("disconnected");
    const tiering::SearchOutcome unfinished{completion == Completion::shut_down ? ErrorCode::NOT_LEADER_OR_FOLLOWER
                                                                                : ErrorCode::REQUEST_TIMED_OUT};
    std::vector<std::optional<tiering::SearchOutcome>> outcomes;
    {
      const MutexLock lock(mu_);
      outcomes = outcomes_;
    }
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      const Search& search = lookups_->searches_[i];
      const tiering::SearchOutcome outcome = outcomes[i].value_or(unfinished);
      if (search.needs_remote) search.into.error_code = lookups_->conclude(search, outcome.error, outcome.record);
    }
    lookups_->exchange_.answer(lookups_->response_);
  }

  const std::shared_ptr<OffsetLookups> lookups_;
  Mutex mu_;
  std::vector<std::optional<tiering::SearchOutcome>> outcomes_ GUARDED_BY(mu_);  // parallel to the searches
  std::atomic<std::ptrdiff_t> unfinished_;
  std::atomic<bool> is_registered_ = false;  // the operation must not complete before wait()
};

bool needs_log_search(std::int64_t timestamp) {
  return timestamp >= 0 || timestamp == special_offsets::kMaxTimestamp;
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
    case special_offsets::kLatest:
      if (ErrorCode error = check_high_watermark(partition); error != ErrorCode::NONE) return error;
      into.offset = visible_end(partition).value;
      into.leader_epoch = partition.leadership().leader_epoch;
      return ErrorCode::NONE;
    case special_offsets::kEarliest:
      look_up_earliest(partition, into);
      return ErrorCode::NONE;
    case kExpiringEndTimestamp:
      into.offset = expiring_end_of(partition, deps_.remote_reads, deps_.env.clock.now()).value;
      return ErrorCode::NONE;
    case special_offsets::kEarliestLocal:
    case special_offsets::kLatestTiered:
    case special_offsets::kEarliestPendingUpload:
      return look_up_tier_boundary(partition, asked.timestamp, into);
    default:
      searches_.push_back({located.partition, asked, into});
      return ErrorCode::NONE;
  }
}

// Followers need the epoch of each of these offsets (KIP-405, KIP-1005, KIP-1023).
ErrorCode OffsetLookups::look_up_tier_boundary(const Partition& partition, std::int64_t timestamp, Entry& into) const {
  const storage::PartitionLog& log = *partition.log();
  const storage::LogTiering& tiers = log.tiering();
  if (!tiers.is_tiered()) {
    if (timestamp == special_offsets::kEarliestLocal) look_up_earliest(partition, into);
    return ErrorCode::NONE;
  }
  if (timestamp == special_offsets::kEarliestLocal) {
    const Offset start = tiers.local_start_offset();
    into.offset = start.value;
    if (const std::optional<LeaderEpoch> epoch = tiers.epoch_of(start)) into.leader_epoch = epoch->value;
    return ErrorCode::NONE;
  }
  std::optional<Offset> offset = tiers.highest_remote_offset();
  if (timestamp == special_offsets::kEarliestPendingUpload && (offset || !tiering::has_remote_only_records(log))) {
    offset = std::max(offset ? next(*offset) : Offset{0}, log.log_start_offset());
  }
  if (!offset) return ErrorCode::NONE;
  // As in Kafka, an offset at the end of the log is reported as none.
  return fill_if_visible(partition, storage::FoundRecord{*offset, kNoTimestamp, tiers.epoch_of(*offset)}, into);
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
  const Found record = search.asked.timestamp == special_offsets::kMaxTimestamp
                           ? log.find_max_timestamp_within(limit)
                           : log.find_by_timestamp_within(TimestampMs{search.asked.timestamp}, limit);
  search.needs_worker = !record && record.error().code == Errc::limit;
  if (!search.needs_worker) end_local_search(search, record);
}

void OffsetLookups::search_on_worker(Search& search) const {
  const storage::PartitionLog& log = *search.partition->log();
  const std::int64_t timestamp = search.asked.timestamp;
  end_local_search(search, timestamp == special_offsets::kMaxTimestamp ? log.find_max_timestamp()
                                                                       : log.find_by_timestamp(TimestampMs{timestamp}));
}

void OffsetLookups::end_local_search(Search& search, const Found& record) const {
  const storage::PartitionLog& log = *search.partition->log();
  if (!record) {
    deps_.failures.report(log, record.error());
    search.into.error_code = conclude(search, error_code_of(record.error().code), std::nullopt);
  } else if (!tiering::has_remote_only_records(log)) {
    search.into.error_code = conclude(search, ErrorCode::NONE, *record);
  } else if (deps_.remote_reads == nullptr) {
    search.into.error_code = conclude(search, ErrorCode::REPLICA_NOT_AVAILABLE, std::nullopt);
  } else {
    search.needs_remote = true;
    search.local = *record;
  }
}

ErrorCode OffsetLookups::conclude(const Search& search, ErrorCode error,
                                  const std::optional<storage::FoundRecord>& record) const {
  const Partition& partition = *search.partition;
  if (check_role(partition, search.asked) != ErrorCode::NONE) {
    const ErrorCode role = deps_.locator.recheck_leader(partition, search.asked.current_leader_epoch);
    if (role != ErrorCode::NONE) return role;
  }
  return error != ErrorCode::NONE ? error : fill_if_visible(partition, record, search.into);
}

ErrorCode OffsetLookups::fill_if_visible(const Partition& partition, const std::optional<storage::FoundRecord>& record,
                                         Entry& into) const {
  const ErrorCode if_not_found = check_high_watermark(partition);
  if (!record || record->offset >= visible_end(partition)) return if_not_found;
  into.offset = record->offset.value;
  into.timestamp = record->timestamp.value;
  if (record->epoch) into.leader_epoch = record->epoch->value;
  return ErrorCode::NONE;
}

void OffsetLookups::finish() {
  if (std::ranges::none_of(searches_, &Search::needs_worker)) return search_remotely_and_respond();
  deps_.worker.post([self = shared_from_this()] {
    for (Search& search : self->searches_) {
      if (search.needs_worker) self->search_on_worker(search);
    }
    self->search_remotely_and_respond();
  });
}

void OffsetLookups::search_remotely_and_respond() {
  if (std::ranges::none_of(searches_, &Search::needs_remote)) return exchange_.answer(response_);
  std::make_shared<DelayedRemoteSearches>(shared_from_this())->run();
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
