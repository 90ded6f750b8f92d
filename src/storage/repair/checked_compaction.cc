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
  };
  if (!integrity.is_watched()) {
    // The partition may get another replica.
    integrity.update(allow_gaps);
    return {};
  }
  TRY(verify_segments_below(fs, log, end, between));
  return integrity.save(fs, log.directory(), allow_gaps);
}

}  // namespace cordwood::storage
