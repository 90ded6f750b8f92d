#include "storage/check/salvage.h"

#include <algorithm>
#include <utility>

#include "storage/check/batch_placement.h"
#include "storage/check/gap_filling.h"
#include "storage/check/lost_offsets.h"
#include "storage/check/segment_layout.h"

namespace cordwood::storage {

ByteCount SalvagedSegment::size() const {
  ByteCount size;
  for (const SalvagedRun& run : runs) size += run.end - run.start;
  return size;
}

bool Salvage::changes_logs() const {
  return !gone.empty() || std::ranges::any_of(segments, [](const SalvagedSegment& segment) { return !segment.is_as_it_was; });
}

Result<Salvage> plan_salvage(io::FileSystem& fs, const io::Path& directory, const PartitionCheck& check, CheckDepth depth) {
  Salvage plan;
  BatchPlacement placement = TRY(place_batches(fs, directory, check, depth));
  plan.left_out = find_left_out(check, placement.kept, placement.rejected);
  Losses losses = find_losses(check, placement.kept, plan.left_out);
  const FilledLog log = TRY(fill_gaps(fs, directory, check, std::move(placement.kept), std::move(losses)));

  for (const auto& [first, end] : log.losses.lost.ranges()) plan.lost.push_back({first, end});
  if (log.losses.may_have_lost_more) plan.lost.push_back({log.losses.log_end, std::nullopt});
  plan.segments = lay_out_segments(check, log.runs);
  // Without any .log file, the name of an empty one keeps the log end.
  if (plan.segments.empty()) plan.segments.push_back({.base = log.losses.log_end});
  for (const AbortedEntry& entry : log.aborted) {
    const auto after = std::ranges::upper_bound(plan.segments, entry.last_offset, {}, &SalvagedSegment::base);
    if (after != plan.segments.begin()) std::prev(after)->aborted.push_back(entry);
  }
  for (const CheckedSegment& segment : check.checked) {
    const bool stays = std::ranges::binary_search(plan.segments, segment.base, {}, &SalvagedSegment::base);
    if (!stays) plan.gone.push_back(segment.base);
  }
  const SalvagedSegment& last = plan.segments.back();
  plan.log_start = plan.segments.front().base;
  plan.log_end = last.runs.empty() ? last.base : next(last.runs.back().last_offset);
  return plan;
}

}  // namespace cordwood::storage
