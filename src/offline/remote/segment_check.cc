#include "offline/remote/segment_check.h"

#include <fmt/format.h>

#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "datadir/record_walk.h"
#include "remote_log/reading/batch_epochs.h"
#include "storage/checkpoint_file.h"
#include "storage/index/index_followers.h"
#include "storage/index/txn_index_audit.h"
#include "storage/producer/producer_state.h"

namespace cordwood::offline {
namespace {

using remote_log::Companion;

Error remote_fault(std::string_view part, std::string_view why) {
  return {Errc::corrupt, fmt::format("{}: {}", part, why)};
}

Result<void> check_stored_size(const remote_log::StoredSegment& stored, ByteCount log_object_size,
                               const std::stop_token& stop) {
  if (stored.chunk_size() == ByteCount{1}) {
    if (log_object_size == stored.size()) return {};
    return remote_fault("the log", fmt::format("it has {} bytes instead of {}", log_object_size, stored.size()));
  }
  // Only the manifest knows the size after compression and encryption, so the last chunk is decoded instead.
  if (stored.size() == ByteCount{0}) return {};
  ByteVector last_byte(1);
  return stored.read_log(FilePosition{stored.size().value - 1}, last_byte, stop);
}

// Follows the batches of a segment with the classes that check a local one.
class RemoteSegmentAudit {
 public:
  RemoteSegmentAudit(const remote_log::RemoteSegment& segment, const remote_log::StoredSegment& stored,
                     ByteVector offset_index, ByteVector time_index, storage::TxnIndexContent txn_index,
                     RemoteDepth depth, std::stop_token stop)
      : segment_(segment),
        stored_(stored),
        stop_(std::move(stop)),
        depth_(depth),
        offsets_(std::move(offset_index), segment.base_offset),
        times_(std::move(time_index), segment.base_offset),
        transactions_(segment.base_offset, segment.base_offset, segment.base_offset),
        next_offset_(segment.base_offset) {
    transactions_.begin_segment(segment.base_offset, next(segment.last_offset), std::move(txn_index));
  }

  Result<std::int64_t> run(const ByteSource& log) {
    Result<void> seen;
    const auto visit = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
      // The first batch after a corrupt range ends the check.
      if (position != position_) return record::Walk::stop;
      seen = see(entry, info);
      return seen ? record::Walk::go_on : record::Walk::stop;
    };
    const FilePosition end{segment_.size.value};
    const std::vector<Damage> skipped = TRY(walk_entries(log, FilePosition{0}, end, segment_.base_offset, visit));
    TRY(std::move(seen));
    if (position_ != end) return log_fault(skipped.empty() ? "no batch starts here" : skipped.front().why);
    TRY(check_previous_epoch(std::nullopt));

    offsets_.finish();
    times_.finish(storage::TimeIndexFollower::State::closed);
    if (offsets_.fault()) return remote_fault("the offset index", offsets_.fault()->why);
    if (times_.fault()) return remote_fault("the time index", times_.fault()->why);
    const storage::TxnIndexVerdict verdict = transactions_.end_segment();
    if (verdict.fault) return remote_fault("the transaction index", verdict.fault->why);
    if (segment_.txn_index_empty && !verdict.entries.empty()) {
      return remote_fault("the catalog", "it says that no transaction is aborted in this segment");
    }
    return batches_;
  }

 private:
  Error log_fault(std::string_view why) const {
    return remote_fault(fmt::format("position {} of the log", position_), why);
  }

  Result<void> check_previous_epoch(const std::optional<storage::BatchInfo>& successor) const {
    if (!previous_) return {};
    return remote_log::check_batch_epoch(segment_, stored_, *previous_, successor, stop_);
  }

  Result<void> see(BytesView entry, const record::EntryInfo& info) {
    if (info.base_offset < next_offset_ || info.base_offset > info.last_offset ||
        info.last_offset > segment_.last_offset) {
      return log_fault(fmt::format("offsets {} to {} do not belong here", info.base_offset, info.last_offset));
    }
    if (depth_ == RemoteDepth::records) {
      const auto walked = walk_records_of(entry, info, [](const record::RecordView&) { return record::Walk::go_on; });
      if (!walked) return log_fault(walked.error().message());
    }
    const storage::BatchInfo batch = TRY(storage::describe_batch(entry, position_));
    TRY(check_previous_epoch(batch));
    previous_ = batch;
    offsets_.see(batch);
    times_.see(batch);
    if (info.header) transactions_.see(*info.header, entry);
    position_ = batch.end();
    next_offset_ = next(info.last_offset);
    ++batches_;
    return {};
  }

  const remote_log::RemoteSegment& segment_;
  const remote_log::StoredSegment& stored_;
  const std::stop_token stop_;
  const RemoteDepth depth_;
  storage::OffsetIndexFollower offsets_;
  storage::TimeIndexFollower times_;
  storage::TxnIndexAudit transactions_;
  FilePosition position_{0};
  Offset next_offset_;
  std::optional<storage::BatchInfo> previous_;
  std::int64_t batches_ = 0;
};

}  // namespace

Result<std::int64_t> check_remote_segment(const ReadOnlyStore& store, const remote_log::RemoteSegment& segment,
                                          ByteCount log_object_size, RemoteDepth depth) {
  const auto stored = TRY(store.segments().open(segment, store.stop()));
  TRY(check_stored_size(*stored, log_object_size, store.stop()));
  if (depth == RemoteDepth::sizes) return std::int64_t{0};

  const auto read = [&](Companion which) -> Result<ByteVector> {
    std::optional<ByteVector> bytes = TRY(stored->read_companion(which, store.stop()));
    return std::move(bytes).value_or(ByteVector());
  };
  const ByteVector snapshot = TRY(read(Companion::producer_snapshot));
  if (const auto decoded = storage::decode_producer_snapshot(snapshot, "the producer snapshot"); !decoded) {
    return Error{Errc::corrupt, decoded.error().message()};
  }
  const ByteVector epochs = TRY(read(Companion::leader_epochs));
  TRY(storage::decode_epoch_checkpoint(epochs, "the leader epochs"));
  const ByteVector txn_index = TRY(read(Companion::txn_index));
  TRY(remote_log::check_txn_index_crc(segment, txn_index));
  auto aborted = storage::decode_txn_index(txn_index);
  if (!aborted) return remote_fault("the transaction index", aborted.error().message());
  ByteVector offset_index = TRY(read(Companion::offset_index));
  ByteVector time_index = TRY(read(Companion::time_index));

  RemoteSegmentAudit audit(segment, *stored, std::move(offset_index), std::move(time_index),
                           {.entries = *std::move(aborted)}, depth, store.stop());
  const auto log = store.reader().open_log(segment, remote_log::ReadPattern::sequential, store.stop());
  Result<std::int64_t> batches = audit.run(*log);
  store.reader().forget(segment);
  return batches;
}

}  // namespace cordwood::offline
