#include "storage/check/segment_layout.h"

#include <algorithm>
#include <iterator>

namespace cordwood::storage {

Offset home_of(const std::set<Offset>& bases, Offset offset) {
  const auto after = bases.upper_bound(offset);
  return after == bases.begin() ? *bases.begin() : *std::prev(after);
}

std::vector<SalvagedSegment> lay_out_segments(const PartitionCheck& check, const std::vector<SalvagedRun>& runs) {
  std::set<Offset> bases;
  for (const CheckedSegment& segment : check.checked) bases.insert(segment.base);
  std::vector<SalvagedSegment> segments;
  if (bases.empty()) return segments;
  ByteCount size;  // of the last segment
  for (const SalvagedRun& run : runs) {
    const Offset home = home_of(bases, run.first_offset);
    Offset base = std::min(home, run.first_offset);
    if (!segments.empty()) {
      SalvagedSegment& current = segments.back();
      const SalvagedRun& previous = current.runs.back();
      const bool has_same_home = home == home_of(bases, previous.first_offset);
      size += run.end - run.start;
      if (has_same_home && (run.last_offset - current.base).value <= INT32_MAX && size.value <= INT32_MAX) {
        current.runs.push_back(run);
        continue;
      }
      // A lookup reads the last file whose base offset is not above the target.
      base = has_same_home ? run.first_offset : std::max(base, next(previous.last_offset));
    }
    if ((run.last_offset - base).value > INT32_MAX) base = run.first_offset;
    segments.push_back({.base = base, .runs = {run}});
    size = run.end - run.start;
  }
  if (runs.empty() || runs.back().last_offset < *bases.rbegin()) segments.push_back({.base = *bases.rbegin()});

  for (SalvagedSegment& segment : segments) {
    const auto was = std::ranges::lower_bound(check.checked, segment.base, {}, &CheckedSegment::base);
    if (was == check.checked.end() || was->base != segment.base || segment.size() != was->size) continue;
    const auto is_own = [&](const SalvagedRun& run) {
      return run.file == segment.base && !run.is_corrected && !run.added;
    };
    segment.is_as_it_was = segment.runs.size() <= 1 && std::ranges::all_of(segment.runs, is_own);
  }
  return segments;
}

}  // namespace cordwood::storage
