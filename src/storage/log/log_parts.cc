#include "storage/log/log_parts.h"

#include <utility>

#include "storage/recovery/log_loader.h"

namespace cordwood::storage {
namespace {

// Marks the segments that a load cannot know to be durable, and returns the names of which the same is true.
UnsyncedFiles mark_unsynced_after_load(const LoadedLog& loaded, StopKind last_stop) {
  if (last_stop == StopKind::clean) return {.directory_name = loaded.directory_is_new};
  // Bytes that the last process wrote and never flushed may exist only in the page cache.
  const SegmentList& list = loaded.segments;
  const std::size_t first = floor_segment(list, loaded.recovery_point);
  for (std::size_t i = first == list.size() ? 0 : first; i < list.size(); ++i) list[i]->mark_unsynced();
  // That process may have created the directory. Even segments below the recovery point may lack a durable name,
  // because the point passes deleted records without a flush.
  UnsyncedFiles files{.file_names = true, .directory_name = true};
  if (loaded.unsynced_snapshot) files.snapshots.push_back(*loaded.unsynced_snapshot);
  return files;
}

}  // namespace

LogParts::LogParts(LogEnvironment environment, TopicPartition partition, io::Path directory, const OpenOptions& options,
                   LoadedLog loaded)
    : context(std::move(environment), std::move(partition), std::move(directory), options, loaded.topic_id),
      segments(loaded.segments, {loaded.log_end, loaded.segments.back()->base_offset(), loaded.active_end},
               loaded.log_start, options.high_watermark_checkpoint),
      durability(loaded.recovery_point, mark_unsynced_after_load(loaded, options.last_stop), context.clock().now()),
      ledger(segments, std::move(loaded.producers), options.producer.expiration_ms, std::move(loaded.snapshots),
             std::move(loaded.epochs)) {
  AppendLock lock(segments.locks());
  segments.set_tiered(loaded.is_tiered);
  segments.set_lost_remote_epochs(loaded.has_lost_remote_epochs);
}

}  // namespace cordwood::storage
