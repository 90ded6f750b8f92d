#include "storage/check/lost_offsets.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

using RunsByPlace = std::map<std::pair<Offset, FilePosition>, const SalvagedRun*>;

void add_by_place(RunsByPlace& by_place, const std::vector<SalvagedRun>& runs) {
  for (const SalvagedRun& run : runs) by_place.emplace(std::pair(run.file, run.start), &run);
}

class LossFinder {
 public:
  LossFinder(const PartitionCheck& check, const std::vector<SalvagedRun>& kept) : check_(check), kept_(kept) {
    add_by_place(by_place_, kept);
    for (const CheckedSegment& segment : check.checked) bases_.insert(segment.base);
    for (const CheckFinding& finding : check.findings) {
      const SegmentFileName name = parse_segment_file_name(finding.file);
      if (finding.finding != RecoveryFinding::missing || !name.offset) continue;
      if (name.kind == SegmentFileKind::log || !bases_.contains(*name.offset)) missing_logs_.insert(*name.offset);
    }
    bases_.insert(missing_logs_.begin(), missing_logs_.end());
  }

  Losses run(const std::vector<LeftOut>& left_out) {
    // The whole directory is empty: it ends at least where it starts.
    if (bases_.empty()) bases_.insert(check_.served_from);
    readable_end_ = kept_.empty() ? *bases_.rbegin() : std::max(*bases_.rbegin(), next(kept_.back().last_offset));
    // One segment cannot have held more than 2^31 offsets. A higher number is itself corrupt.
    const bool is_end_known =
        check_.known_end >= readable_end_ && (check_.known_end - readable_end_).value <= INT32_MAX;
    losses_.log_end = is_end_known ? check_.known_end : readable_end_;
    find_gaps();

    lose_gap_at(readable_end_);
    for (const LeftOut& out : left_out) blame(out);
    for (const Offset base : missing_logs_) {
      lose_gap_at(base);
      if (base == readable_end_) is_tail_corrupt_ = true;
    }
    for (const CheckedSegment& segment : check_.checked) {
      if (!segment.indexed_after_end || *segment.indexed_after_end < segment.end_offset) continue;
      const auto gap = gaps_.find(segment.end_offset);
      if (gap != gaps_.end() && *segment.indexed_after_end < gap->second) lose_gap_at(segment.end_offset);
    }
    losses_.may_have_lost_more = is_tail_corrupt_ && !(is_end_known && check_.known_end_is_exact);
    return std::move(losses_);
  }

 private:
  // The offsets without a batch, cut at each base offset so that a gap belongs to one file.
  void find_gaps() {
    Offset reached = *bases_.begin();
    const auto skip_to = [&](Offset offset) {
      while (reached < offset) {
        const auto base = bases_.upper_bound(reached);
        const Offset end = base == bases_.end() ? offset : std::min(*base, offset);
        gaps_.emplace(reached, end);
        reached = end;
      }
    };
    for (const SalvagedRun& run : kept_) {
      skip_to(run.first_offset);
      reached = next(run.last_offset);
    }
    skip_to(losses_.log_end);
  }

  void lose_gap_at(Offset first) {
    const auto gap = gaps_.find(first);
    if (gap == gaps_.end()) return;
    const Offset served = std::max(first, check_.served_from);
    if (served < gap->second && !losses_.lost.contains(served)) losses_.lost.add(served, gap->second);
  }

  void blame(const LeftOut& out) {
    const auto at = by_place_.upper_bound({out.file, out.start});
    const SalvagedRun* after = at != by_place_.end() && at->first.first == out.file ? at->second : nullptr;
    const SalvagedRun* before =
        at != by_place_.begin() && std::prev(at)->first.first == out.file ? std::prev(at)->second : nullptr;
    if (before != nullptr && !bases_.contains(next(before->last_offset))) lose_gap_at(next(before->last_offset));
    if (after != nullptr && !bases_.contains(after->first_offset)) {
      const auto gap = gaps_.lower_bound(after->first_offset);
      if (gap != gaps_.begin() && std::prev(gap)->second == after->first_offset) lose_gap_at(std::prev(gap)->first);
    }
    if (before == nullptr && after == nullptr) lose_gap_at(out.file);
    // Whole batches after the last one that is kept are copies, or belong to another log.
    const bool is_tail = before != nullptr ? next(before->last_offset) == readable_end_ && out.batches == 0 &&
                                                 !bases_.contains(readable_end_)
                                           : out.file == readable_end_;
    if (after == nullptr && is_tail) is_tail_corrupt_ = true;
  }

  const PartitionCheck& check_;
  const std::vector<SalvagedRun>& kept_;
  RunsByPlace by_place_;
  std::set<Offset> bases_;  // of .log files, including the missing ones
  std::set<Offset> missing_logs_;
  std::map<Offset, Offset> gaps_;  // from the first offset to the end
  Offset readable_end_{0};         // according to the batches and the file names
  bool is_tail_corrupt_ = false;
  Losses losses_;
};

}  // namespace

std::vector<LeftOut> find_left_out(const PartitionCheck& check, const std::vector<SalvagedRun>& kept,
                                   const std::vector<SalvagedRun>& rejected) {
  RunsByPlace is_rejected;
  add_by_place(is_rejected, rejected);
  RunsByPlace all = is_rejected;
  add_by_place(all, kept);
  std::vector<LeftOut> left_out;
  for (const CheckedSegment& segment : check.checked) {
    FilePosition reached{0};
    for (auto at = all.lower_bound({segment.base, reached}); at != all.end() && at->first.first == segment.base; ++at) {
      const SalvagedRun& run = *at->second;
      if (run.start > reached) left_out.push_back({.file = segment.base, .start = reached, .end = run.start});
      if (is_rejected.contains(at->first)) {
        left_out.push_back({segment.base, run.start, run.end, run.batches, run.first_offset, run.last_offset});
      }
      reached = run.end;
    }
    const FilePosition end{segment.size.value};
    if (reached < end) left_out.push_back({.file = segment.base, .start = reached, .end = end});
  }
  return left_out;
}

Losses find_losses(const PartitionCheck& check, const std::vector<SalvagedRun>& kept,
                   const std::vector<LeftOut>& left_out) {
  return LossFinder(check, kept).run(left_out);
}

}  // namespace cordwood::storage
