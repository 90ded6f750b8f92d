#include "storage/log/tiering/remote_producers.h"

#include <fmt/format.h>

#include <cstdint>
#include <memory>

#include "storage/directory_files.h"
#include "storage/log/log_parts.h"
#include "storage/log/state/manifest_keeper.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

// The closed segments are replayed without the append lock, so appends wait only for the replay of the active one.
Result<void> replay_from_remote_producers(LogParts& parts, Offset offset, const std::vector<ProducerEntry>& producers) {
  LogContext& context = parts.context;
  LogSegments& segments = parts.segments;
  LogLedger& ledger = parts.ledger;
  const FilesLock files_lock(segments.locks());
  TRY(context.lifecycle().check_open());
  const std::shared_ptr<const SegmentList> list = segments.published();
  if (list->front()->base_offset() != offset) {
    return Error{Errc::invalid, fmt::format("the first local segment does not start at offset {}", offset)};
  }
  const TimestampMs now = context.clock().now();
  ProducerState state(DurationMs{INT64_MAX});
  for (const ProducerEntry& producer : producers) state.restore(producer, now);
  state.set_map_end_offset(offset);
  for (const std::shared_ptr<Segment>& segment : *list) {
    const Offset base = segment->base_offset();
    if (base > offset) TRY(advance_producer_state(state, *list, base));
    const io::Path path = io::join(context.directory(), segment_file_name(base, kSnapshotSuffix));
    TRY(write_producer_snapshot(context.fs(), path, state, io::Fsync::yes));
  }

  const AppendLock lock(segments.locks(), LockHold::across_io);
  ProducerSnapshots& snapshots = ledger.snapshots();
  for (const std::shared_ptr<Segment>& segment : *list) snapshots.add(segment->base_offset());
  for (const Offset later : std::vector(snapshots.offsets())) {
    if (later > list->back()->base_offset()) TRY(snapshots.remove(later));
  }
  snapshots.start_over();
  ledger.producers().clear();
  ledger.producers().set_map_end_offset(Offset{0});
  Result<void> rebuilt = rebuild_producer_state(ledger.producers(), snapshots, segments.list(), segments.log_start(),
                                                segments.end().offset, now, Reload::replay);
  if (!rebuilt) context.lifecycle().fail(rebuilt.error());
  ledger.producers().on_high_watermark(segments.high_watermark());
  ledger.publish_first_unstable();
  for (const std::shared_ptr<Segment>& segment : segments.list()) segment->distrust_txn_index();
  TRY(std::move(rebuilt));
  return context.manifest().update();
}

}  // namespace cordwood::storage
