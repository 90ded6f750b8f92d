#include "storage/log/tiering/boundary_snapshot.h"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/index/txn_index_audit.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Replays the batches before `list[index]`, from the newest sound snapshot on.
Result<void> replay_to_boundary(const LogContext& context, const SegmentList& list, std::size_t index,
                                ProducerState& state) {
  for (std::size_t i = index; i > 0; --i) {
    const Offset base = list[i - 1]->base_offset();
    state.set_map_end_offset(base);
    const std::optional<std::vector<ProducerEntry>> producers =
        TRY(read_sound_snapshot(context.fs(), context.directory(), base));
    if (!producers) continue;
    for (const ProducerEntry& producer : *producers) state.restore(producer, context.clock().now());
    break;
  }
  return advance_producer_state(state, list, list[index]->base_offset());
}

DurationMs producer_expiration_of(const LogSegments& segments, LogLedger& ledger) EXCLUDES(kAppendLock) {
  const AppendLock lock(segments.locks());
  return ledger.producers().expiration();
}

}  // namespace

Result<ByteVector> secure_boundary_snapshot(const LogContext& context, const LogSegments& segments, LogLedger& ledger,
                                            const SegmentList& list, std::size_t index) {
  io::FileSystem& fs = context.fs();
  const Offset offset = list[index]->base_offset();
  const io::Path path = io::join(context.directory(), segment_file_name(offset, kSnapshotSuffix));
  if (TRY(read_sound_snapshot(fs, context.directory(), offset))) {
    const std::shared_ptr<io::File> file = TRY(fs.open(path, io::OpenMode::read_write));
    TRY(file->sync());
    return io::read_file(fs, path, ByteCount{2 * GiB});
  }

  context.logger().warn("{} is missing or corrupt; rebuilding it from the batches", path);
  ProducerState state(producer_expiration_of(segments, ledger));
  TRY(replay_to_boundary(context, list, index, state));
  if (TRY(found_room(write_producer_snapshot(fs, path, state, io::Fsync::yes)))) {
    const AppendLock lock(segments.locks());
    ledger.snapshots().add(offset);
  }
  return encode_producer_snapshot(state);
}

}  // namespace cordwood::storage
