#include "offline/backup/producer_renumbering.h"

#include "datadir/record_walk.h"
#include "record/batch.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {

Result<void> ProducerRenumbering::renumber(io::FileSystem& fs, const io::Path& partition_directory) {
  if (end_of_taken_ids_ <= 0) return {};
  for (const io::DirectoryEntry& entry : TRY(fs.list(partition_directory))) {
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    if (name.kind != storage::SegmentFileKind::log || !name.offset) continue;
    const auto log = TRY(fs.open(io::join(partition_directory, entry.name), io::OpenMode::read_write));
    TRY(renumber_segment(*log, *name.offset));
    TRY(log->sync());
    TRY(log->close());
  }
  return {};
}

Result<void> ProducerRenumbering::renumber_segment(io::File& log, Offset base_offset) {
  Result<void> written;
  ByteVector batch;
  const auto renumber_batch = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
    if (info.magic != 2) return record::Walk::go_on;
    const std::int64_t old_id = record::BatchView(entry).header().producer_id;
    if (old_id < 0 || old_id >= end_of_taken_ids_) return record::Walk::go_on;
    const auto [mapping, is_new] = new_ids_.try_emplace(old_id, next_free_id_);
    if (is_new) ++next_free_id_;
    batch.assign(entry.begin(), entry.end());
    store_be<std::int64_t>(batch, record::kProducerId, mapping->second);
    store_be<std::uint32_t>(batch, record::kCrc, record::BatchView(batch).computed_crc());
    written = log.write_at(position, BytesView(batch).first(record::kHeaderSize));
    return written ? record::Walk::go_on : record::Walk::stop;
  };
  const FilePosition end{TRY(log.size()).value};
  TRY(walk_entries(log, FilePosition{0}, end, base_offset, renumber_batch));
  return written;
}

}  // namespace cordwood::offline
