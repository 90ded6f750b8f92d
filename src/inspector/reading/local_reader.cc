#include "inspector/reading/local_reader.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "inspector/tiers/tier_reads.h"
#include "inspector/views/records_view.h"

namespace cordwood::inspector {
namespace {

class LocalReader final : public PartitionReader {
 public:
  LocalReader(const PartitionAt& at, ExtentAt extent, Source* source)
      : PartitionReader(at, {extent.log_start, extent.last_stable, extent.high_watermark, extent.log_end,
                             at.tier ? extent.local_start() : Offset{0}}),
        extent_(std::move(extent)),
        source_(source) {}

  std::optional<NodeId> serving_broker() const override { return std::nullopt; }

  Result<BatchWalk> read(Offset from, Offset end, const BatchVisitor& visit) override {
    if (from < end && is_only_in_tier(partition(), extent_, from)) return read_tier(from, end, visit);
    BatchWalk walk = TRY(read_files(from, end, visit));
    // Local retention may have deleted the first segment in between.
    const bool is_stuck = walk.scanned == ByteCount{0} && walk.next == from && from < end;
    return is_stuck && is_only_in_tier(partition(), extent_, from) ? read_tier(from, end, visit) : walk;
  }

  Result<Offset> first_offset_since(TimestampMs time) override {
    const auto log = find_log();
    if (log == nullptr) return extent_.log_start;
    const Offset known_end = log->log_end_offset();
    const auto found = log->find_by_timestamp_within(time, kLargestShownBatch);
    // Remote storage comes second, so that it covers a segment that local retention deletes in between.
    if (is_only_in_tier(partition(), extent_, extent_.log_start)) {
      const auto older =
          find_tier_time(partition(), time, extent_.log_start, local_start_now(partition(), extent_), nullptr);
      if (!older) return older.error();
      if (*older) return (*older)->offset;
    }
    if (!found) return extent_.log_start;
    return *found ? (*found)->offset : known_end;
  }

 private:
  // AbortedTransactions holds a bounded number of transactions, so it is loaded for this many offsets on either side.
  static constexpr std::int64_t kWindowOffsets = 25'000;

  Result<BatchWalk> read_tier(Offset from, Offset end, const BatchVisitor& visit) const {
    end = std::min(end, local_start_now(partition(), extent_));
    const TierBatches stored = TRY(read_tier_batches(partition(), from, end));
    BatchWalk walk{.next = from, .scanned = ByteCount{std::ssize(stored.bytes)}};
    for (const ReadBatch& batch : stored.batches) {
      if (walk.next >= end || (batch.header && batch.header->base_offset >= end)) break;
      if (visit(batch) == record::Walk::stop) return walk;
      walk.next = std::min(next(batch.last_offset), end);
    }
    walk.next = std::min(stored.next_offset, end);
    return walk;
  }

  Result<BatchWalk> read_files(Offset from, Offset end, const BatchVisitor& visit) const {
    // Without a log, the end is where the readable batches end. Walking on reveals whether corruption follows them.
    const bool looks_beyond = !extent_.has_log && end == extent_.log_end && end < Offset{INT64_MAX};
    if (from >= end && !looks_beyond) return BatchWalk{.next = end};
    bool is_covered = false;
    ByteCount scanned{0};
    const auto visit_entry = [&](const EntryAt& entry) {
      const bool is_beyond = is_covered || (entry.header && entry.header->base_offset >= end);
      if (!is_beyond) {
        const ReadBatch batch{entry.bytes, entry.info.magic, entry.info.last_offset, entry.header,
                              ReadBatch::Location{entry.open.at.base, entry.info.position}};
        scanned += entry.info.size;
        if (visit(batch) == record::Walk::stop) return record::Walk::stop;
      }
      is_covered = is_beyond || entry.info.last_offset.value >= end.value - 1;
      return is_beyond || (is_covered && !looks_beyond) ? record::Walk::stop : record::Walk::go_on;
    };
    // The walk's own byte limit also counts the way to `from`. Without an index, a small limit would never get there.
    EntryWalk walk =
        TRY(walk_log(partition(), extent_, from, looks_beyond ? next(end) : end, ByteCount{INT64_MAX}, visit_entry));
    const Offset reached = is_covered || walk.complete ? end : std::min(walk.next, end);
    return BatchWalk{reached, scanned, std::move(walk.problem)};
  }

  std::shared_ptr<const storage::PartitionLog> find_log() const {
    return partition().log || source_ == nullptr ? partition().log : source_->log(partition().partition);
  }

  Result<TransactionOutcome> find_outcome(const record::BatchHeader& header) override {
    if (header.base_offset < loaded_from_ || header.base_offset >= loaded_end_) TRY(load_around(header.base_offset));
    if (aborted_.covers(header)) return TransactionOutcome::aborted;
    const bool is_open = std::ranges::any_of(open_, [&](const broker::OpenTransaction& open) {
      return open.producer_id.value == header.producer_id && open.first_offset <= header.base_offset;
    });
    return is_open ? TransactionOutcome::open : TransactionOutcome::committed;
  }

  Result<void> load_around(Offset offset) {
    // The open transactions come first. One that ends in between is then found in the transaction index.
    if (const auto log = find_log()) open_ = broker::open_transactions_in(*log);
    const ExtentAt extent = TRY(extent_of(partition()));
    loaded_from_ = Offset{offset.value - kWindowOffsets};
    loaded_end_ = Offset{offset.value + std::clamp<std::int64_t>((extent.log_end - offset).value, 0, kWindowOffsets)};
    aborted_ = AbortedTransactions::around(partition(), extent, std::max(loaded_from_, extent.log_start), loaded_end_);
    return {};
  }

  const ExtentAt extent_;
  Source* const source_;
  Offset loaded_from_;
  Offset loaded_end_;
  std::vector<broker::OpenTransaction> open_;
  AbortedTransactions aborted_;
};

}  // namespace

Result<std::unique_ptr<PartitionReader>> open_local_reader(const PartitionAt& at, Source* source) {
  ExtentAt extent = TRY(extent_of(at));
  return std::unique_ptr<PartitionReader>(std::make_unique<LocalReader>(at, std::move(extent), source));
}

}  // namespace cordwood::inspector
