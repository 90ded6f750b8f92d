#include "broker/tiering/reads/replica_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/tiering/remote_log_manager.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering {
namespace {

using storage::AbortedTransaction;
using storage::ReadLimit;

class CopiedRecords final : public ByteSource {
 public:
  CopiedRecords(ByteVector bytes, MemoryReservation memory) : bytes_(std::move(bytes)), memory_(std::move(memory)) {}

  int native_fd() const override { return -1; }
  BytesView bytes_in_memory(FilePosition position) const override {
    return BytesView(bytes_).subspan(std::min(bytes_.size(), static_cast<std::size_t>(position.value)));
  }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    const BytesView rest = bytes_in_memory(position);
    const std::size_t count = std::min(rest.size(), into.size());
    std::ranges::copy(rest.first(count), into.begin());
    return count;
  }

 private:
  const ByteVector bytes_;
  const MemoryReservation memory_;
};

// A remote read that has skipped a gap ends in the local log. Its caller expects the bytes in memory.
Result<storage::ReadResult> copy_local_batch(const storage::PartitionLog& log, Offset from, ReadLimit limit,
                                             MemoryPool& memory) {
  storage::ReadResult read = TRY(log.read({.from = from, .at_least_one_batch = true, .limit = limit}));
  if (read.range.size.value == 0) return read;
  MemoryReservation reserved = memory.reserve_anyway(read.range.size);
  ByteVector bytes(static_cast<std::size_t>(read.range.size.value));
  const std::size_t count = TRY(read.range.source->read_at(read.range.position, bytes));
  if (count < bytes.size()) return Error{Errc::io, fmt::format("the local batch after offset {} ends early", from)};
  read.range = {std::make_shared<CopiedRecords>(std::move(bytes), std::move(reserved)), {0}, read.range.size};
  return read;
}

}  // namespace

ReplicaReader::ReplicaReader(const remote_log::RemoteReader& reader, const CatalogSource& catalogs,
                             const Partition& partition, std::stop_token stop)
    : reader_(reader), catalogs_(catalogs), partition_(partition), log_(*partition.log()), stop_(std::move(stop)) {}

remote_log::SegmentChain ReplicaReader::chain() const {
  return {catalogs_.access_to({partition_.topic_id(), partition_.name()}), history_of(log_)};
}

template <class T>
Result<T> ReplicaReader::from_disk(Result<T> result) {
  if (result || (result.error().code != Errc::io && result.error().code != Errc::not_found &&
                 result.error().code != Errc::no_space)) {
    return result;
  }
  has_disk_failed_ = true;
  // The advice for not_found is about the store.
  return Error{Errc::io, result.error().message()};
}

Result<storage::ReadResult> ReplicaReader::read(const storage::ReadOptions& options, MemoryPool& memory) {
  const bool is_committed = options.limit == ReadLimit::last_stable;
  const remote_log::BatchQuery query{.from = options.from,
                                     .end = is_committed ? log_.last_stable_offset() : log_.high_watermark(),
                                     .max_bytes = options.max_bytes,
                                     .pattern = remote_log::ReadPattern::sequential};
  const Offset local_start = log_.tiering().local_start_offset();
  const remote_log::StoredBatches batches = TRY(reader_.read(chain(), query, local_start, stop_));
  storage::ReadResult result{.range = batches.range};
  if (batches.range.size.value == 0 && batches.next_offset >= local_start) {
    Result<storage::ReadResult> local = from_disk(copy_local_batch(log_, batches.next_offset, options.limit, memory));
    // If retention has deleted that batch meanwhile, the next read finds it in the store.
    if (local || local.error().code != Errc::out_of_range) return local;
  }
  if (is_committed && batches.has_transactions) result.aborted = TRY(aborted_in(options.from, batches));
  return result;
}

Result<std::vector<AbortedTransaction>> ReplicaReader::aborted_in(Offset from,
                                                                  const remote_log::StoredBatches& batches) {
  const Offset end = batches.next_offset;
  TRY(from_disk(log_.tiering().require_remote_producers()));
  // The local markers come first, because retention may move them to the remote tier, but never back.
  const storage::LocalAborts local = TRY(from_disk(log_.tiering().aborted_transactions(from, end)));
  std::vector<AbortedTransaction> aborted =
      TRY(reader_.aborted_transactions(chain(), from, end, local.searched_from, stop_)).aborted;
  aborted.insert(aborted.end(), local.aborted.begin(), local.aborted.end());
  // A segment can be in both tiers.
  std::ranges::sort(aborted, {}, [](const auto& each) { return std::pair(each.first_offset, each.producer_id); });
  aborted.erase(std::ranges::unique(aborted).begin(), aborted.end());

  for (const ProducerId producer : batches.aborted_here) {
    if (std::ranges::find(aborted, producer.value, &AbortedTransaction::producer_id) != aborted.end()) continue;
    const remote_log::FoundSegment found = TRY(chain().holding(end - OffsetDelta{1}));
    reader_.forget(found.segment);
    return Error{Errc::corrupt, fmt::format("{} has an ABORT marker of producer {} that its transaction index lacks",
                                            describe(found.segment), producer)};
  }
  return aborted;
}

Result<bool> ReplicaReader::needs_store(const RemoteSearch& search) const {
  const Offset from = log_.log_start_offset();
  const Offset end = log_.tiering().local_start_offset();
  const remote_log::SegmentChain segments = chain();
  if (search.target) {
    if (TRY(segments.next_reaching(*search.target, from, end))) return true;
  } else if (const auto top = TRY(segments.with_max_timestamp(from, end))) {
    if (!search.local || top->segment.max_timestamp >= search.local->timestamp) return true;
  }
  TRY(segments.require(from, end));
  return false;
}

Result<std::optional<storage::FoundRecord>> ReplicaReader::complete(const RemoteSearch& search) const {
  const remote_log::TimeQuery query{.from = log_.log_start_offset(),
                                    .end = log_.tiering().local_start_offset(),
                                    .limits = {.largest_record = log_.config().max_decompressed_message_bytes,
                                               .memory = log_.large_work(),
                                               .when_memory_is_short = record::WhenMemoryIsShort::fail}};
  const std::optional<storage::FoundRecord> remote =
      TRY(search.target ? reader_.find_by_timestamp(chain(), *search.target, query, stop_)
                        : reader_.find_max_timestamp(chain(), query, stop_));
  const bool is_local_later = remote && search.local && search.local->timestamp > remote->timestamp;
  return !remote || (!search.target && is_local_later) ? search.local : remote;
}

}  // namespace cordwood::broker::tiering
