#include "cordwood/log_handle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cordwood/batch_encoding.h"
#include "cordwood/topic_setup.h"
#include "record/walk.h"
#include "storage/segment/segment.h"

namespace cordwood::embedding {
namespace {

constexpr ByteCount kChunkBytes{1 * MiB};

// PartitionLog::read() steps over a batch whose length or offset is corrupt, as consumers expect. This tells such a gap
// between `from` and `resumed_at` from one that compaction has left.
Result<bool> is_gap_corrupt(const storage::PartitionLog& log, Offset from, Offset resumed_at) {
  const std::shared_ptr<const storage::SegmentList> segments = log.segment_list();
  for (const auto& segment : std::span(*segments).subspan(storage::floor_segment(*segments, from))) {
    const FilePosition end = segment->valid_end();
    if (segment->base_offset() > resumed_at) break;
    if (const auto after = TRY(segment->find_batch(from, end))) {
      // Compaction removes the bytes along with the offsets.
      const auto before = TRY(segment->find_batch(from - OffsetDelta{1}, end));
      return before && before->end() < after->position;
    }
    if (TRY(segment->find_readable_batch(from, end))) return true;
    if (TRY(segment->last_boundary(FilePosition{0}, end, ReadMode::may_wait)) != end) return true;
  }
  return false;
}

Result<void> check_gap(const storage::PartitionLog& log, Offset from, Offset resumed_at) {
  if (resumed_at <= from) return {};
  const Result<bool> is_corrupt = is_gap_corrupt(log, from, resumed_at);
  // Retention or compaction may have deleted a segment since the read.
  if (!is_corrupt) return is_corrupt.error().code == Errc::not_found ? Result<void>() : is_corrupt.error();
  if (!*is_corrupt) return {};
  return Error{Errc::corrupt,
               fmt::format("a batch has a wrong length or offset, and the next readable offset is {}", resumed_at)};
}

}  // namespace

LogHandle::LogHandle(std::shared_ptr<Engine> engine, std::shared_ptr<broker::Partition> partition)
    : engine_(std::move(engine)), partition_(std::move(partition)) {}

Result<std::shared_ptr<const LogHandle>> LogHandle::open(std::shared_ptr<Engine> engine, const TopicPartition& name) {
  TRY(reject_internal_topic(name.topic));
  const Engine::Lease lease = TRY(engine->lease());
  std::shared_ptr<broker::Partition> partition = lease.broker.partitions().find(name);
  if (partition != nullptr) return std::make_shared<const LogHandle>(std::move(engine), std::move(partition));
  if (lease.broker.image()->partition(name) == nullptr) {
    return Error{Errc::not_found, fmt::format("Partition {} does not exist", name.to_string())};
  }
  return Error{Errc::closed, fmt::format("Partition {} is offline; the store has logged the reason", name.to_string())};
}

template <class Work>
auto LogHandle::with_broker(Work work) const -> decltype(work(std::declval<broker::Broker&>())) {
  const Engine::Lease lease = TRY(engine_->lease());
  if (const protocol::ErrorCode state = partition_->check_leader(-1); state != protocol::ErrorCode::NONE) {
    const bool has_failed = state == protocol::ErrorCode::KAFKA_STORAGE_ERROR;
    return Error{Errc::closed,
                 fmt::format("Partition {} {}", name().to_string(),
                             has_failed ? "is offline because its disk has failed" : "is deleted or offline")};
  }
  auto result = work(lease.broker);
  if (!result) lease.broker.log_failed(log(), result.error());
  return result;
}

Result<Offset> LogHandle::append(std::span<const NewRecord> records, Compression compression) const {
  return with_broker([&](broker::Broker& broker) -> Result<Offset> {
    if (records.empty()) return end_offset();
    const storage::LogConfig config = log().config();
    ByteVector batch = TRY(encode_batch(records, compression, {name(), config, broker.clock().now()}));
    const broker::Partition::Appended appended = partition_->append(batch, storage::AppendOrigin::client);
    if (appended.fault == storage::AppendFault::none) return appended.base_offset;
    if (appended.fault == storage::AppendFault::record_list_too_large) {
      return Error{Errc::limit, fmt::format("Cannot append to {}: the batch has {} bytes, and segment.bytes is {}",
                                            name().to_string(), batch.size(), config.segment_bytes)};
    }
    if (appended.error) return *appended.error;
    return Error{Errc::invalid, fmt::format("Cannot append to {}: {}", name().to_string(), name_of(appended.code))};
  });
}

Result<void> LogHandle::flush() const {
  return with_broker([&](broker::Broker&) -> Result<void> {
    TRY(log().flush_records());
    partition_->on_flushed();
    return {};
  });
}

Result<void> LogHandle::read(Offset from, Chunk& chunk) const {
  return with_broker([&](broker::Broker&) -> Result<void> {
    storage::ReadResult found = TRY(log().read({.from = from,
                                                .max_bytes = kChunkBytes,
                                                .at_least_one_batch = true,
                                                .limit = storage::ReadLimit::last_stable}));
    chunk.aborted = std::move(found.aborted);
    chunk.log_end_offset = found.log_end_offset;
    chunk.batches.resize(static_cast<std::size_t>(found.range.size.value));
    if (chunk.batches.empty()) return check_gap(log(), from, found.last_stable_offset);
    const std::size_t size = TRY(found.range.source->read_at(found.range.position, chunk.batches));
    if (size < chunk.batches.size() || size < record::kMagicPrefix)
      return Error{Errc::corrupt, "the segment file is cut off"};
    return check_gap(log(), from, TRY(record::read_prefix(chunk.batches)).offset);
  });
}

Result<Offset> LogHandle::offset_for_time(TimestampMs time) const {
  return with_broker([&](broker::Broker&) -> Result<Offset> {
    // Taken before the search, so that a record that is appended meanwhile is not missed.
    const Offset end = stable_offset();
    const std::optional<storage::FoundRecord> found = TRY(log().find_by_timestamp(std::max(time, TimestampMs{0})));
    return found ? found->offset : end;
  });
}

}  // namespace cordwood::embedding
