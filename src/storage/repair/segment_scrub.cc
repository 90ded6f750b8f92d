#include "storage/repair/segment_scrub.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "record/batch.h"
#include "storage/health/compaction_gaps.h"
#include "storage/health/log_integrity.h"
#include "storage/segment/open_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

class UncachedSource final : public ByteSource {
 public:
  explicit UncachedSource(const io::File& file) : file_(file) {}
  int native_fd() const override { return -1; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    return file_.read_without_caching(position, into);
  }

 private:
  const io::File& file_;
};

}  // namespace

std::unique_ptr<SegmentScrub> SegmentScrub::begin(io::FileSystem& fs, const PartitionLog& log, Offset from) {
  // In this order, so that the epoch covers all batches below the log end, and a truncation in between is noticed.
  const auto [segments, truncations] = log.view_for_cleaning();
  const Offset log_end = log.log_end_offset();
  const std::optional<EpochEntry> latest = log.latest_epoch();
  for (std::size_t i = 0; i < segments->size(); ++i) {
    const std::shared_ptr<Segment>& segment = (*segments)[i];
    const bool is_active = i + 1 == segments->size();
    const Offset end_offset = is_active ? log_end : (*segments)[i + 1]->base_offset();
    if (segment->base_offset() < from || end_offset <= log.log_start_offset() || (is_active && segment->empty()))
      continue;
    SequenceRules rules = log.integrity().rules(latest ? std::optional(latest->epoch) : std::nullopt);
    // Only other replicas can tell a lost range from one that `repair` or an earlier compaction has left.
    if (!log.integrity().is_watched()) rules = {.sparse_below = Offset{INT64_MAX}};
    auto scrub = std::make_unique<SegmentScrub>(fs, segment, end_offset, rules);
    if (is_active) {
      scrub->truncations_ = truncations;
    } else {
      scrub->read_indexes(*segment);
      scrub->begin_txn_audit(*segment, segments->front()->base_offset(), log.log_start_offset());
    }
    return scrub;
  }
  return nullptr;
}

SegmentScrub::SegmentScrub(io::FileSystem& fs, const std::shared_ptr<Segment>& segment, Offset end_offset,
                           SequenceRules rules)
    : fs_(fs),
      segment_(segment),
      base_offset_(segment->base_offset()),
      end_offset_(end_offset),
      end_(segment->valid_end()),
      verifier_(rules, base_offset_, end_offset) {}

void SegmentScrub::read_indexes(const Segment& segment) {
  if (Result<ByteVector> bytes = io::read_file(fs_, segment.path_of(kOffsetIndexSuffix))) {
    offset_index_.emplace(std::move(*bytes), base_offset_);
  }
  if (Result<ByteVector> bytes = io::read_file(fs_, segment.path_of(kTimeIndexSuffix))) {
    time_index_.emplace(std::move(*bytes), base_offset_);
  }
}

void SegmentScrub::begin_txn_audit(const Segment& segment, Offset first_base, Offset log_start) {
  const io::Path path = segment.path_of(kTxnIndexSuffix);
  Result<TxnIndexContent> content = read_txn_index(fs_, path);
  const auto snapshot = read_sound_snapshot(fs_, io::Path(io::parent_of(path)), base_offset_);
  if (!content || !snapshot) return;
  txn_index_.emplace(first_base, log_start, base_offset_).begin_segment(base_offset_, end_offset_, std::move(*content));
  txn_index_->keep_remote_records(log_start);
  if (*snapshot) txn_index_->see_snapshot(base_offset_, **snapshot);
}

// This audit has seen one segment only, so the log's own has the last word.
void SegmentScrub::end_txn_audit(const PartitionLog& log, const std::shared_ptr<Segment>& segment) {
  if (txn_index_ && !txn_index_->end_segment().fault) return;
  segment->distrust_txn_index();
  // If this fails, the next read_committed fetch repeats it.
  log.trust_txn_indexes({std::make_shared<SegmentList>(SegmentList{segment})}, end_offset_).has_value();
}

bool SegmentScrub::is_unchanged(const PartitionLog& log) const {
  const std::shared_ptr<const SegmentList> segments = log.segment_list();
  const std::size_t index = floor_segment(*segments, base_offset_);
  if (index == segments->size() || (*segments)[index] != segment_.lock()) return false;
  if (is_active()) return log.view_for_cleaning().truncations == truncations_;
  return index + 1 < segments->size() && (*segments)[index]->valid_end() == end_ &&
         (*segments)[index + 1]->base_offset() == end_offset_;
}

// The file is opened for each piece, so that the scrubber holds no descriptor and notices a file that was removed.
Result<std::optional<BatchFault>> SegmentScrub::verify(const PartitionLog& log, const Segment& segment,
                                                       ByteCount budget) {
  const std::shared_ptr<io::File> file = TRY(fs_.open(segment.path_of(kLogSuffix), io::OpenMode::read));
  const auto visit = [this](const BatchInfo& batch, BytesView bytes) {
    if (txn_index_ && batch.magic == 2) txn_index_->see(record::BatchView(bytes).header(), bytes);
    has_inner_gap_ = has_inner_gap_ || batch.base_offset > next_offset_;
    next_offset_ = next(batch.last_offset);
    if (offset_index_) offset_index_->see(batch);
    if (time_index_) time_index_->see(batch);
  };
  const FilePosition stop = position_ + budget;
  while (true) {
    std::optional<BatchFault> fault = TRY(verifier_.verify(UncachedSource(*file), position_, stop, end_, visit));
    if (is_active() && next_offset_ >= end_offset_) {
      position_ = end_;  // Any further bytes were appended after the scrub began.
      return std::optional<BatchFault>();
    }
    if (!fault && position_ >= end_ && !is_active()) fault = verifier_.finish();
    if (!TRY(accept_compaction_gap(fs_, log.integrity(), *log.segment_list(), fault))) return fault;
    verifier_.allow_gaps_below(log.integrity().rules(std::nullopt).sparse_below);
  }
}

bool SegmentScrub::indexes_fit() {
  if (!offset_index_ || !time_index_) return end_ == FilePosition{0};
  offset_index_->finish();
  time_index_->finish(TimeIndexFollower::State::closed);
  return !offset_index_->fault() && !time_index_->fault();
}

// In a compacted log, only an index can show that a segment was longer.
std::optional<BatchFault> SegmentScrub::find_lost_end() const {
  const std::optional<Offset> indexed =
      std::max(offset_index_ ? offset_index_->offset_after_last_batch() : std::nullopt,
               time_index_ ? time_index_->offset_after_last_batch() : std::nullopt);
  if (!indexed || *indexed >= end_offset_) return std::nullopt;
  return BatchFault{*indexed, fmt::format("its index has offset {}, but its batches end earlier", *indexed)};
}

SegmentScrub::Progress SegmentScrub::check(PartitionLog& log, ByteCount budget) {
  const std::shared_ptr<Segment> segment = segment_.lock();
  if (!segment || !is_unchanged(log)) return {.is_done = true};
  const FilePosition from = position_;
  const Result<std::optional<BatchFault>> checked = verify(log, *segment, budget);
  Progress progress{.bytes = position_ - from, .is_done = !checked || checked->has_value() || position_ >= end_};
  if (!progress.is_done || !is_unchanged(log)) return progress;
  progress.is_sound = checked && !*checked;
  if (checked) {
    progress.fault = *checked;
    if (is_active()) return progress;
    if (!progress.fault && !indexes_fit()) {
      if (log.integrity().is_watched()) progress.fault = find_lost_end();
      if (!progress.fault) log.suspect_indexes(*segment);
    }
    if (!progress.fault) end_txn_audit(log, segment);
  } else if (checked.error().code == Errc::not_found) {
    // The log may be renaming the file. If it is really gone, it still is at the second look.
    const Result<bool> exists = fs_.exists(segment->path_of(kLogSuffix));
    if (exists && !*exists && is_unchanged(log)) progress.fault = {base_offset_, "the file is missing"};
  } else if (!is_shortage(checked.error())) {
    progress.fault = {base_offset_, checked.error().message()};
  }
  return progress;
}

bool check_suspect_segments(io::FileSystem& fs, PartitionLog& log) {
  LogIntegrity& integrity = log.integrity();
  if (!integrity.is_watched()) return false;
  const std::shared_ptr<const SegmentList> segments = log.segment_list();
  for (const std::shared_ptr<Segment>& segment : *segments) {
    if (!segment->index_is_suspect() || integrity.needs_repair()) continue;
    const std::unique_ptr<SegmentScrub> scrub = SegmentScrub::begin(fs, log, segment->base_offset());
    if (!scrub || scrub->base_offset() != segment->base_offset()) continue;
    if (const std::optional<BatchFault> fault = scrub->check(log, segment->size()).fault) {
      integrity.report_corruption(fault->suspect,
                                  segment_file_name(segment->base_offset(), kLogSuffix) + ": " + fault->cause);
    }
  }
  return integrity.needs_repair();
}

}  // namespace cordwood::storage
