#include "storage/health/segment_survey.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "storage/segment/open_files.h"
#include "storage/segment/readable_batches.h"

namespace cordwood::storage {
namespace {

class ZeroingSource final : public ByteSource {
 public:
  ZeroingSource(std::shared_ptr<const ByteSource> file, ByteCount size) : file_(std::move(file)), size_(size) {}

  int native_fd() const override { return -1; }

  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    constexpr std::int64_t kBlock = 4 * KiB;
    Result<std::size_t> read = file_->read_at(position, into);
    if (read || read.error().code != Errc::io || is_shortage(read.error())) return read;
    const std::int64_t end = std::clamp(size_.value, position.value, position.value + std::ssize(into));
    for (std::int64_t at = position.value; at < end;) {
      const std::int64_t block_end = std::min(end, (at / kBlock + 1) * kBlock);
      const MutableBytesView block =
          into.subspan(static_cast<std::size_t>(at - position.value), static_cast<std::size_t>(block_end - at));
      const Result<std::size_t> filled = file_->read_at(FilePosition{at}, block);
      std::ranges::fill(block.subspan(filled ? *filled : 0), std::byte{0});
      at = block_end;
    }
    return static_cast<std::size_t>(end - position.value);
  }

 private:
  const std::shared_ptr<const ByteSource> file_;
  const ByteCount size_;
};

// Takes the batches with a valid checksum in file order, and judges each once it has seen the next.
class SurveyBuilder {
 public:
  SurveyBuilder(ByteCount size, Offset base, std::optional<Offset> next_base, SequenceRules rules,
                const GivenUpRanges& given_up)
      : next_base_(next_base),
        rules_(rules),
        given_up_(given_up),
        survey_{.end_offset = base, .size = size},
        hole_{.segment = base} {}

  void add(const BatchInfo& batch) {
    if (is_given_up(batch.last_offset)) return;
    if (held_) judge(*held_, &batch);
    held_ = batch;
  }

  SegmentSurvey finish() {
    if (held_) judge(*held_, nullptr);
    close_hole(FilePosition{survey_.size.value}, next_base_, INT32_MAX);
    return std::move(survey_);
  }

  // Unexplained gaps between two batches that touch each other. No disk fault leaves more than two of them.
  int clean_gaps() const { return clean_gaps_; }

 private:
  bool is_given_up(Offset offset) const {
    return offset < Offset{INT64_MAX} && overlaps(given_up_, offset, next(offset));
  }

  bool is_allowed_gap_end(Offset base) const {
    return base <= rules_.sparse_below || is_given_up(base - OffsetDelta{1});
  }

  bool is_in_range(const BatchInfo& batch) const {
    return batch.base_offset >= survey_.end_offset && batch.last_offset >= batch.base_offset &&
           batch.last_offset < next_base_.value_or(Offset{INT64_MAX}) &&
           (batch.last_offset - hole_.segment).value <= INT32_MAX;
  }

  bool has_possible_epoch(const BatchInfo& batch) const { return rules_.allows_epoch(batch, epoch_); }

  // No neighbour can confirm a batch between two corrupt ranges, or between one and the end of the log, but it may be
  // the last copy. A fault that reaches into its offset changes the highest bytes first, which is easy to see.
  bool stands_alone(const BatchInfo& batch, const BatchInfo* following) const {
    const bool has_successor = following != nullptr ? following->position == batch.end()
                                                    : next_base_ && batch.end() == FilePosition{survey_.size.value};
    return !has_successor && is_within_reach(batch);
  }

  // Whether the bytes since the last trusted batch can have held all the offsets before this one.
  bool is_within_reach(const BatchInfo& batch) const {
    const ByteCount corrupt_bytes = batch.position - hole_.start - hole_.doubtful_bytes;
    return (batch.base_offset - survey_.end_offset - doubtful_offsets_).value <= corrupt_bytes.value;
  }

  void judge(const BatchInfo& batch, const BatchInfo* following) {
    // If it lies where the doubtful batches before it would end, it is their offsets that are wrong.
    const bool is_implied = batch.position > hole_.start && batch.position == hole_.start + hole_.doubtful_bytes &&
                            batch.base_offset == survey_.end_offset + doubtful_offsets_ && !hole_.whole_until;
    const bool is_contradicted = std::exchange(contradicts_next_, false) && !is_implied;
    const bool is_possible = is_in_range(batch) && has_possible_epoch(batch);
    const bool continues = batch.base_offset == survey_.end_offset;
    const std::optional<Offset> successor = following != nullptr ? following->base_offset : next_base_;
    const bool may_follow_gap = batch.magic < 2 || is_allowed_gap_end(batch.base_offset);
    if (is_possible && following != nullptr) {
      // Either of two batches that are out of order may be the wrong one.
      const bool offsets_clash = !continues && (may_follow_gap || is_within_reach(batch)) && is_in_range(*following) &&
                                 following->base_offset <= batch.last_offset;
      const bool epochs_clash =
          batch.magic == 2 && has_possible_epoch(*following) && !rules_.allows_epoch(*following, batch.leader_epoch);
      contradicts_next_ = offsets_clash || epochs_clash;
      if (following->position == batch.end() && following->base_offset > next(batch.last_offset) &&
          !is_allowed_gap_end(following->base_offset)) {
        ++clean_gaps_;
      }
    }
    // The corrupt bytes before it held at least one offset, so the fault has probably zeroed this one.
    const bool leaves_no_room = continues && batch.magic == 2 && batch.position > hole_.start;
    const bool fits = !leaves_no_room && (continues || is_implied || may_follow_gap || stands_alone(batch, following));
    if (is_possible && !is_contradicted && !contradicts_next_ && (fits || successor == next(batch.last_offset))) {
      return trust(batch);
    }
    if (following == nullptr && is_possible && !is_contradicted && !leaves_no_room && is_within_reach(batch)) {
      hole_.unconfirmed = batch;
    }
    const std::optional<Offset> expected = batch.position == hole_.start ? survey_.end_offset : hole_.whole_until;
    const bool is_in_sequence = expected && is_in_range(batch) && may_follow(*expected, batch.base_offset);
    hole_.whole_until = is_in_sequence ? std::optional(next(batch.last_offset)) : std::nullopt;
    if (hole_.first_doubtful.size() < 2) hole_.first_doubtful.push_back(batch);
    hole_.doubtful_bytes += batch.size;
    doubtful_offsets_ +=
        OffsetDelta{std::clamp<std::int64_t>((batch.last_offset - batch.base_offset).value, 0, INT32_MAX) + 1};
    if (is_possible) hole_.doubtful_end = std::max(hole_.doubtful_end, next(batch.last_offset));
  }

  bool may_follow(Offset end, Offset base) const { return base == end || (base > end && base <= rules_.sparse_below); }

  void trust(const BatchInfo& batch) {
    const bool follows_legacy_batch = batch.magic < 2 && batch.position == hole_.start;
    if (!follows_legacy_batch) close_hole(batch.position, batch.base_offset, batch.leader_epoch);
    std::vector<TrustedRun>& runs = survey_.runs;
    const bool follows_hole = !survey_.holes.empty() && survey_.holes.back().end == batch.position;
    if (runs.empty() || follows_hole || runs.back().end - runs.back().start >= ByteCount{MiB}) {
      runs.push_back({.start = batch.position});
    }
    epoch_ = batch.leader_epoch;
    survey_.end_offset = next(batch.last_offset);
    runs.back() = {runs.back().start, batch.end(), survey_.end_offset, epoch_};
    hole_ = {.segment = hole_.segment, .start = batch.end()};
    doubtful_offsets_ = OffsetDelta{0};
  }

  void close_hole(FilePosition end, std::optional<Offset> to, std::int32_t epoch_after) {
    const bool has_gap = to && *to > survey_.end_offset;
    // No disk fault removes whole batches from the middle of a file; see compaction_gaps.h.
    const bool is_inner = end < FilePosition{survey_.size.value};
    const bool is_allowed =
        !has_gap || ((is_inner || *to <= rules_.sparse_below) && !overlaps(given_up_, survey_.end_offset, *to));
    if (end == hole_.start && is_allowed) {
      if (has_gap) survey_.last_gap_end = *to;
      return;
    }
    Hole& hole = survey_.holes.emplace_back(hole_);
    hole.end = end;
    hole.from = survey_.end_offset;
    hole.to = to;
    if (hole.from >= rules_.unordered_below) {
      hole.epoch_before = epoch_;
      hole.epoch_after = epoch_after;
    }
    if (hole.size() != hole.doubtful_bytes || (to && hole.whole_until && !may_follow(*hole.whole_until, *to))) {
      hole.whole_until.reset();
    }
  }

  const std::optional<Offset> next_base_;
  const SequenceRules rules_;
  const GivenUpRanges& given_up_;
  SegmentSurvey survey_;
  Hole hole_;                        // what has followed the last trusted batch
  OffsetDelta doubtful_offsets_{0};  // how many its doubtful batches span
  std::optional<BatchInfo> held_;
  std::int32_t epoch_ = -1;
  bool contradicts_next_ = false;
  int clean_gaps_ = 0;
};

Result<SegmentSurvey> survey_readable_runs(const ByteSource& file, const std::vector<ReadableRun>& runs,
                                           SurveyBuilder& builder) {
  for (const ReadableRun& run : runs) {
    BatchScan scan(file, run.start, run.end);
    while (true) {
      const Result<std::optional<BatchInfo>> batch = scan.next();
      // A block that was readable a moment ago may have failed since.
      if (!batch && batch.error().code != Errc::corrupt) return batch.error();
      if (!batch || !*batch) break;
      builder.add(**batch);
    }
  }
  return builder.finish();
}

}  // namespace

Result<SegmentSurvey> survey_segment(const ByteSource& file, ByteCount size, Offset base,
                                     std::optional<Offset> next_base, SequenceRules rules,
                                     const GivenUpRanges& given_up) {
  const std::vector<ReadableRun> runs = TRY(find_readable(file, FilePosition{0}, FilePosition{size.value}, base));
  SurveyBuilder strict(size, base, next_base, rules, given_up);
  SegmentSurvey survey = TRY(survey_readable_runs(file, runs, strict));
  if (strict.clean_gaps() <= 2) return survey;
  // The segment was compacted, perhaps under an earlier cleanup.policy.
  rules.sparse_below = Offset{INT64_MAX};
  SurveyBuilder lenient(size, base, next_base, rules, given_up);
  return survey_readable_runs(file, runs, lenient);
}

std::shared_ptr<const ByteSource> with_unreadable_blocks_zeroed(std::shared_ptr<const ByteSource> file,
                                                                ByteCount size) {
  return std::make_shared<ZeroingSource>(std::move(file), size);
}

}  // namespace cordwood::storage
