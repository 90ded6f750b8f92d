#include "storage/repair/checked_compaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <memory>

#include "storage/directory_files.h"
#include "storage/health/log_integrity.h"
#include "storage/repair/segment_scrub.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

Result<void> verify_segments_below(io::FileSystem& fs, PartitionLog& log, Offset end,
                                   const std::function<Result<void>(ByteCount)>& between) {
  std::unique_ptr<SegmentScrub> scrub = SegmentScrub::begin(fs, log, Offset{0});
  while (scrub && scrub->base_offset() < end && !log.integrity().needs_repair()) {
    const SegmentScrub::Progress progress = scrub->check(log, ByteCount{MiB});
    if (progress.fault) {
      log.integrity().report_corruption(
          progress.fault->suspect, segment_file_name(scrub->base_offset(), kLogSuffix) + ": " + progress.fault->cause);
    }
    TRY(between(progress.bytes));
    if (progress.is_done) scrub = SegmentScrub::begin(fs, log, next(scrub->base_offset()));
  }
  if (!log.integrity().needs_repair()) return {};
  return Error{Errc::closed, fmt::format("{} is being repaired", log.partition().to_string())};
}

}  // namespace

Result<void> prepare_compaction(io::FileSystem& fs, PartitionLog& log, Offset end,
                                const std::function<Result<void>(ByteCount)>& between) {
  LogIntegrity& integrity = log.integrity();
  const auto allow_gaps = [end](ReplicaHealth& health) {
    health.compacted_below = std::max(health.compacted_below, end);
    health.clean_segments = {};
  };
  if (integrity.is_watched()) {
    TRY(verify_segments_below(fs, log, end, between));
  } else if (integrity.health().clean_segments.sizes.empty()) {
    // The partition may get another replica.
    integrity.update(allow_gaps);
    return {};
  }
  return integrity.save(fs, log.directory(), allow_gaps);
}

void list_clean_segments(io::FileSystem& fs, const PartitionLog& log, Offset cleaner_checkpoint) {
  const std::shared_ptr<const SegmentList> segments = log.segment_list();
  const auto list = [&](ReplicaHealth& health) {
    health.clean_segments = {};
    for (std::size_t i = 0; i + 1 < segments->size(); ++i) {
      const Segment& segment = *(*segments)[i];
      if (segment.base_offset() >= health.compacted_below) break;
      health.clean_segments.cleaner_checkpoint = cleaner_checkpoint;
      health.clean_segments.sizes[segment.base_offset()] = segment.size();
    }
  };
  log.integrity().save(fs, log.directory(), list).has_value();
}

}  // namespace cordwood::storage
