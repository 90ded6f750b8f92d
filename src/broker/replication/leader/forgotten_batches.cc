#include "broker/replication/leader/forgotten_batches.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/replication/remote_tier.h"
#include "storage/log/write/append_batches.h"

namespace cordwood::broker {
namespace {

// Bounds the work that one rejected batch can cause. Requests in flight together lie much closer to each other.
constexpr std::int64_t kMaxSearchedHeaders = 200'000;
constexpr ByteCount kMaxSearchedRemoteBytes{256 * MiB};
constexpr OffsetDelta kFirstSearchSpan{64};

// Reads the batches of one producer backwards. A log can only be read forwards, so it reads ever larger spans.
class ProducerBatchCursor {
 public:
  // `remote` may be null.
  ProducerBatchCursor(const storage::PartitionLog& log, RemotePartition* remote, std::int64_t producer_id, Offset end)
      : log_(log), remote_(remote), producer_id_(producer_id), end_(end) {}

  // Returns nullopt at the start of the log, and at the limit of the search.
  Result<std::optional<record::BatchHeader>> previous() {
    while (found_.empty()) {
      const Offset local_start = log_.tiering().local_start_offset();
      const bool is_local = local_start < end_;
      const Offset from = std::max(is_local ? local_start : log_.log_start_offset(), end_ - span_);
      if (from >= end_ || !TRY(is_local || remote_ == nullptr ? read_span(from) : read_remote_span(from))) {
        return std::optional<record::BatchHeader>();
      }
      span_ += span_;
    }
    const record::BatchHeader header = found_.back();
    found_.pop_back();
    return std::optional(header);
  }

 private:
  // Reads the batches from the one that holds `from` up to end_, and moves end_ before them.
  Result<bool> read_span(Offset from) {
    const Offset end = std::exchange(end_, from);
    for (Offset at = from; at < end;) {
      const FileRange range =
          TRY(log_.read(
                  {.from = at, .max_bytes = {MiB}, .at_least_one_batch = true, .limit = storage::ReadLimit::log_end}))
              .range;
      if (range.size.value == 0) return false;
      for (ByteCount done; done < range.size && at < end;) {
        std::array<std::byte, record::kHeaderSize> bytes{};
        if (--headers_left_ < 0 || TRY(range.source->read_at(range.position + done, bytes)) < bytes.size())
          return false;
        const Result<record::BatchHeader> header = record::read_header(bytes);
        if (!header || header->magic != 2 || header->last_offset() < at) return false;
        if (header->base_offset >= end) return true;
        note(*header);
        at = next(header->last_offset());
        done += header->total_size();
      }
    }
    return true;
  }

  Result<bool> read_remote_span(Offset from) {
    const Offset end = std::exchange(end_, from);
    const remote_log::LogHistory history(log_.epochs(), end);
    for (Offset at = from; at < end;) {
      const ByteVector bytes = TRY(remote_->read(history, at));
      remote_bytes_left_ -= ByteCount{std::ssize(bytes)};
      const storage::ReplicatedBatches read = storage::split_replicated_batches(bytes);
      if (read.batches.empty()) return true;
      for (const storage::BatchToAppend& batch : read.batches) {
        if (--headers_left_ < 0 || remote_bytes_left_ < ByteCount{0} || batch.info.magic != 2) return false;
        note(batch.header);
      }
      at = next(read.batches.back().info.last_offset);
    }
    return true;
  }

  void note(const record::BatchHeader& header) {
    if (header.producer_id == producer_id_ && !header.is_control()) found_.push_back(header);
    end_ = std::min(end_, header.base_offset);
  }

  const storage::PartitionLog& log_;
  RemotePartition* const remote_;
  const std::int64_t producer_id_;
  Offset end_;  // the batches from here on have been read
  OffsetDelta span_ = kFirstSearchSpan;
  std::int64_t headers_left_ = kMaxSearchedHeaders;
  ByteCount remote_bytes_left_ = kMaxSearchedRemoteBytes;
  std::vector<record::BatchHeader> found_;  // oldest first
};

// Sequence numbers wrap, so the nearer half of them counts as earlier.
bool sequence_precedes(std::int32_t earlier, std::int32_t later) {
  const std::int32_t distance = record::subtract_sequence(later, earlier);
  return distance > 0 && distance < INT32_MAX / 2;
}

Result<std::optional<storage::CachedBatch>> search_for_retry(const storage::PartitionLog& log, RemotePartition* remote,
                                                             const record::BatchHeader& retry) {
  const std::optional<storage::CachedBatch> none;
  const std::vector<storage::ProducerEntry> producers = log.active_producers();
  const auto producer = std::ranges::find(producers, retry.producer_id, &storage::ProducerEntry::producer_id);
  if (producer == producers.end() || producer->epoch != retry.producer_epoch || producer->batches.empty()) return none;

  std::int32_t oldest_sequence = producer->batches.begin()->first_sequence();
  ProducerBatchCursor cursor(log, remote, retry.producer_id, producer->batches.begin()->first_offset());
  for (std::size_t seen = producer->batches.size(); seen < storage::RecentBatches::kCapacity; ++seen) {
    if (retry.base_sequence < 0 || !sequence_precedes(retry.base_sequence, oldest_sequence)) break;
    const std::optional<record::BatchHeader> batch = TRY(cursor.previous());
    if (!batch || batch->producer_epoch != retry.producer_epoch) break;
    if (batch->base_sequence == retry.base_sequence && batch->last_sequence() == retry.last_sequence()) {
      return std::optional(storage::CachedBatch{batch->last_sequence(), batch->last_offset(), batch->last_offset_delta,
                                                batch->max_timestamp});
    }
    oldest_sequence = batch->base_sequence;
  }
  return none;
}

}  // namespace

Result<std::optional<storage::CachedBatch>> find_forgotten_batch(const storage::PartitionLog& log,
                                                                 const record::BatchHeader& retry) {
  return search_for_retry(log, nullptr, retry);
}

Result<std::optional<storage::CachedBatch>> find_forgotten_remote_batch(const storage::PartitionLog& log,
                                                                        RemotePartition& remote,
                                                                        const record::BatchHeader& retry) {
  return search_for_retry(log, &remote, retry);
}

}  // namespace cordwood::broker
