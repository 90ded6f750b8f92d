#include "storage/check/batch_placement.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "record/batch.h"
#include "storage/check/file_order.h"
#include "storage/check/offset_ranges.h"
#include "storage/check/segment_layout.h"
#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

using BatchState = OrderedBatch::State;

// The offset in `slot` that differs from the stored one in a single byte, if there is exactly one.
std::optional<Offset> offset_one_byte_away(const OrderedBatch& batch, const OffsetSlot& slot) {
  std::optional<Offset> found;
  for (unsigned shift = 0; shift < 64; shift += 8) {
    const std::uint64_t others = static_cast<std::uint64_t>(batch.stored_offset) & ~(std::uint64_t{0xff} << shift);
    for (std::uint64_t byte = 0; byte <= 0xff; ++byte) {
      const Offset candidate{static_cast<std::int64_t>(others | (byte << shift))};
      if (candidate < slot.first || candidate.value > slot.end.value - batch.span) continue;
      if (found) return std::nullopt;
      found = candidate;
    }
  }
  return found;
}

class BatchPlacer {
 public:
  BatchPlacer(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check, CheckDepth depth)
      : fs_(fs), directory_(directory), check_(check), depth_(depth) {}

  Result<BatchPlacement> run() {
    TRY(survey());
    for (FileOrder& file : files_) file.place_confirmed();
    TRY(apply_exact_fits());
    has_gaps_ = has_gaps_ || shows_gaps();
    for (FileOrder& file : files_) {
      if (gaps_in(file) == FileOrder::Gaps::unexpected) file.place_counted();
    }
    TRY(apply_exact_fits());
    for (FileOrder& file : files_) file.place_ascending();
    has_gaps_ = has_gaps_ || shows_gaps();
    for (FileOrder& file : files_) file.settle_disputes(gaps_in(file));
    TRY(apply_exact_fits());
    for (FileOrder& file : files_) file.pull_back_to_log_end();
    for (const FileOrder& file : files_) {
      for (const OrderedBatch& batch : file.batches()) {
        if (batch.state == BatchState::in_order) taken_.add(batch.offset, batch.end_offset());
      }
    }
    place_moved();
    for (FileOrder& file : files_) TRY(infer_offsets(file));
    return collect();
  }

 private:
  Result<std::vector<SurveyedBatch>> survey_segment(const CheckedSegment& segment) {
    const io::Path path = io::join(directory_, segment_file_name(segment.base, kLogSuffix));
    const std::shared_ptr<io::File> log = TRY(fs_.open(path, io::OpenMode::read));
    return survey_file(*log, segment.size, segment.base, depth_);
  }

  Result<void> survey() {
    for (std::size_t i = 0; i < check_.checked.size(); ++i) {
      const CheckedSegment& segment = check_.checked[i];
      const bool is_last = i + 1 == check_.checked.size();
      const auto next_base = is_last ? std::nullopt : std::optional(check_.checked[i + 1].base);
      bases_.insert(segment.base);
      if (!segment.is_whole) {
        const auto log_end = is_last && check_.known_end_is_exact ? std::optional(check_.known_end) : std::nullopt;
        files_.emplace_back(segment.base, segment.size, next_base, log_end, TRY(survey_segment(segment)));
        continue;
      }
      has_gaps_ = has_gaps_ || segment.records != (next_base.value_or(segment.end_offset) - segment.base).value;
      if (segment.batches == 0) continue;
      taken_.add(segment.first_offset, segment.end_offset);
      result_.kept.push_back({.file = segment.base,
                              .start = FilePosition{0},
                              .end = FilePosition{segment.size.value},
                              .first_offset = segment.first_offset,
                              .last_offset = Offset{segment.end_offset.value - 1},
                              .batches = segment.batches,
                              .records = segment.records});
    }
    return {};
  }

  // --- gaps ---

  // One gap may be the wrong offset itself.
  static bool shows_gaps(const FileOrder& file) {
    const auto is_compacted = [](const OrderedBatch& batch) { return batch.records != batch.span; };
    return file.gap_count() > 1 || std::ranges::any_of(file.batches(), is_compacted);
  }
  bool shows_gaps() const {
    return std::ranges::any_of(files_, [](const FileOrder& file) { return shows_gaps(file); });
  }
  // The cleaner leaves the active segment alone.
  FileOrder::Gaps gaps_in(const FileOrder& file) const {
    return (file.is_last() ? shows_gaps(file) : has_gaps_) ? FileOrder::Gaps::expected : FileOrder::Gaps::unexpected;
  }

  // --- copies ---

  // Whether the file that is named for the batch's stored offset has another batch with that offset and checksum.
  Result<bool> has_twin(const FileOrder& file, const OrderedBatch& batch) {
    const Offset home = home_of(bases_, batch.offset);
    if (!checksums_.contains(home)) {
      const auto segment = std::ranges::find(check_.checked, home, &CheckedSegment::base);
      const std::vector<SurveyedBatch> batches = TRY(survey_segment(*segment));
      auto& checksums = checksums_[home];
      for (const SurveyedBatch& other : batches) checksums.emplace(other.stored_offset, other.crc);
    }
    return checksums_[home].count({batch.stored_offset, batch.crc}) > (home == file.base() ? 1U : 0U);
  }

  // Producers without an id can write equal batches. Among sound neighbours in a log without gaps, an exact fit is
  // better evidence than a twin.
  Result<bool> holds_copy(const FileOrder& file, const FileOrder::ExactFit& fit) {
    const bool twins_are_copies = has_gaps_ || shows_gaps(file) || !file.is_any_in_order();
    for (std::size_t i = fit.first; i < fit.end; ++i) {
      const OrderedBatch& batch = file.batches()[i];
      if ((twins_are_copies || batch.has_producer) && TRY(has_twin(file, batch))) return true;
    }
    return false;
  }

  // --- rule 2 ---

  // A correction can free the slot of another one, so this repeats until nothing changes.
  Result<void> apply_exact_fits() {
    for (bool has_changed = true; has_changed;) {
      has_changed = false;
      std::map<Offset, Offset> claims;
      for (const FileOrder& file : files_) {
        for (const OrderedBatch& batch : file.batches()) {
          if (batch.state == BatchState::unplaced) claims.emplace(batch.offset, batch.end_offset());
        }
      }
      for (FileOrder& file : files_) {
        for (const FileOrder::ExactFit& fit : file.exact_fits()) {
          Offset claimed = fit.slot.first;
          while (claimed < fit.slot.end && claims.contains(claimed)) claimed = claims[claimed];
          if (claimed == fit.slot.end) continue;
          if (TRY(holds_copy(file, fit))) continue;
          Offset offset = fit.slot.first;
          for (OrderedBatch& batch : std::span(file.batches()).subspan(fit.first, fit.end - fit.first)) {
            batch.offset = offset;
            batch.state = BatchState::in_order;
            offset = batch.end_offset();
          }
          has_changed = true;
        }
      }
    }
    return {};
  }

  // --- rule 3 ---

  void place_moved() {
    struct Candidate {
      OrderedBatch* batch = nullptr;
      bool is_credible = false;  // without help from the place that it claims
      bool is_alone = false;     // in its file
    };
    std::vector<Candidate> candidates;
    std::set<Offset> displaced;  // files that hold batches, but none of their own
    for (FileOrder& file : files_) {
      std::vector<OrderedBatch>& batches = file.batches();
      const bool is_displaced = !batches.empty() && !file.is_any_in_order();
      if (is_displaced) displaced.insert(file.base());
      const std::vector<OffsetSlot> slots = file.slots();
      for (std::size_t i = 0; i < batches.size(); ++i) {
        OrderedBatch& batch = batches[i];
        if (batch.state != BatchState::unplaced || batch.offset < Offset{0}) continue;
        const bool cannot_stay = slots[i].width() < batch.span || (is_displaced && batches.size() > 1);
        candidates.push_back({&batch, batch.is_confirmed || batch.is_disputed || cannot_stay, batches.size() == 1});
      }
    }
    std::ranges::stable_sort(candidates, {}, [](const Candidate& candidate) { return candidate.batch->offset; });
    for (const auto& [batch, is_credible, is_alone] : candidates) {
      const Offset first = batch->offset;
      const Offset end = batch->end_offset();
      if (taken_.overlaps(first, end)) continue;
      const bool continues = bases_.contains(first) || taken_.contains(Offset{first.value - 1});
      const bool is_continued = bases_.contains(end) || taken_.contains(end);
      const Offset home = home_of(bases_, first);
      const bool is_missed = displaced.contains(home) && first >= home && (end - home).value <= INT32_MAX;
      // Without any such evidence, a batch beyond all others would move the log end to wherever it claims.
      const bool is_accepted = is_credible ? continues || is_missed || taken_.first_from(end).has_value()
                                           : (continues && is_continued) || (is_alone && (continues || is_missed));
      if (!is_accepted) continue;
      batch->state = BatchState::moved;
      taken_.add(first, end);
    }
  }

  // --- rule 4 ---

  Result<void> infer_offsets(FileOrder& file) {
    std::vector<OrderedBatch>& batches = file.batches();
    if (batches.size() > 1 && !file.is_any_in_order()) return {};
    const FileOrder::Gaps gaps = gaps_in(file);
    std::vector<OffsetSlot> slots = file.slots();
    std::optional<std::size_t> inferred;
    for (std::size_t i = 0; i < batches.size(); ++i) {
      OrderedBatch& batch = batches[i];
      if (batch.state != BatchState::unplaced || !batch.is_movable || batch.is_confirmed || batch.is_disputed) continue;
      OffsetSlot& slot = slots[i];
      if (inferred && batches[*inferred].end_offset() > slot.first) {
        slot.first = batches[*inferred].end_offset();
        slot.touches_first = batches[*inferred].end == batch.start;
      }
      if (slot.width() < batch.span) continue;
      std::optional<Offset> offset;
      if (gaps == FileOrder::Gaps::unexpected && slot.touches_first != slot.touches_end) {
        offset = slot.touches_first ? slot.first : Offset{slot.end.value - batch.span};
      } else {
        offset = offset_one_byte_away(batch, slot);
      }
      if (!offset || taken_.overlaps(*offset, Offset{offset->value + batch.span})) continue;
      if (TRY(has_twin(file, batch))) continue;
      batch.offset = *offset;
      batch.state = BatchState::in_order;
      taken_.add(batch.offset, batch.end_offset());
      inferred = i;
    }
    return {};
  }

  // --- runs ---

  // A run must fit into one segment, and nothing that was moved may belong between its batches.
  bool extends(const SalvagedRun& run, const SalvagedRun& batch) const {
    if (run.file != batch.file || run.end != batch.start || run.is_corrected || batch.is_corrected) return false;
    const Offset home = home_of(bases_, run.first_offset);
    if (home != home_of(bases_, batch.first_offset)) return false;
    const bool fits_home = run.first_offset >= home && (run.last_offset - home).value <= INT32_MAX;
    return (batch.last_offset - (fits_home ? home : run.first_offset)).value <= INT32_MAX;
  }

  static void extend(SalvagedRun& run, const SalvagedRun& batch) {
    run.end = batch.end;
    run.last_offset = batch.last_offset;
    run.batches += batch.batches;
    run.records += batch.records;
    run.is_movable = false;
  }

  BatchPlacement collect() {
    std::vector<SalvagedRun> kept = std::move(result_.kept);
    result_.kept.clear();
    for (const FileOrder& file : files_) {
      for (const OrderedBatch& batch : file.batches()) {
        const bool is_kept = batch.state != BatchState::unplaced;
        const std::int64_t first = is_kept ? batch.offset.value : batch.stored_offset;
        const SalvagedRun run{.file = file.base(),
                              .start = batch.start,
                              .end = batch.end,
                              .first_offset = Offset{first},
                              .last_offset = Offset{record::add_wrapping(first, batch.span - 1)},
                              .batches = 1,
                              .records = batch.records,
                              .is_movable = batch.is_movable,
                              .is_corrected = is_kept && batch.is_corrected()};
        SalvagedRun* previous = result_.rejected.empty() ? nullptr : &result_.rejected.back();
        if (is_kept) {
          kept.push_back(run);
        } else if (previous != nullptr && previous->file == run.file && previous->end == run.start &&
                   previous->last_offset < run.first_offset) {
          extend(*previous, run);
        } else {
          result_.rejected.push_back(run);
        }
      }
    }
    std::ranges::sort(kept, {}, &SalvagedRun::first_offset);
    for (const SalvagedRun& run : kept) {
      if (!result_.kept.empty() && extends(result_.kept.back(), run)) {
        extend(result_.kept.back(), run);
      } else {
        result_.kept.push_back(run);
      }
    }
    return std::move(result_);
  }

  io::FileSystem& fs_;
  const io::Path& directory_;
  const PartitionCheck& check_;
  const CheckDepth depth_;
  std::set<Offset> bases_;
  std::vector<FileOrder> files_;  // the corrupt ones
  bool has_gaps_ = false;         // the log was compacted, or repaired before
  OffsetRanges taken_;
  std::map<Offset, std::multiset<std::pair<std::int64_t, std::uint32_t>>> checksums_;  // by file, read on demand
  BatchPlacement result_;
};

}  // namespace

Result<BatchPlacement> place_batches(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check,
                                     CheckDepth depth) {
  return BatchPlacer(fs, directory, check, depth).run();
}

}  // namespace cordwood::storage
