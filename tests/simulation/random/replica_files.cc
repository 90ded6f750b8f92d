#include "replica_files.h"

#include <algorithm>
#include <cstddef>

#include "record/batch.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::broker::simulation::randomized {
namespace {

// No run has this many elections, and a flipped leader epoch is at least this high, or negative.
constexpr std::int32_t kImpossibleEpoch = 256;

}  // namespace

std::vector<StoredBatch> find_batches(BytesView file) {
  std::vector<StoredBatch> batches;
  for (std::size_t position = 0; position + record::kHeaderSize <= file.size(); ++position) {
    if (file[position + record::kMagic] != std::byte{2}) continue;
    const Result<record::BatchView> batch = record::BatchView::parse(file.subspan(position));
    if (!batch || !batch->crc_is_valid()) continue;
    const record::BatchHeader header = batch->header();
    batches.push_back({static_cast<std::int64_t>(position), header.base_offset, header.next_offset(),
                       header.partition_leader_epoch, to_vector(batch->bytes())});
    position += batch->bytes().size() - 1;
  }
  return batches;
}

ReplicaFiles ReplicaFiles::read(io::FileSystem& disk, const TopicPartition& partition, const io::Path& log_dir) {
  using storage::SegmentFileKind;
  ReplicaFiles files{.directory = io::join(log_dir, partition.to_string())};
  const Result<std::vector<io::DirectoryEntry>> entries = disk.list(files.directory);
  if (!entries) return files;
  for (const io::DirectoryEntry& entry : *entries) {
    const std::string path = io::join(files.directory, entry.name);
    const storage::SegmentFileName name = storage::parse_segment_file_name(entry.name);
    if (name.state == storage::SegmentFileState::swap || entry.name == "repair.ready" ||
        entry.name == "repair.install") {
      files.is_being_swapped = true;
    }
    if (entry.name == "leader-epoch-checkpoint") files.derived_files.push_back(path);
    if (!name.offset || name.state != storage::SegmentFileState::current) continue;
    if (name.kind == SegmentFileKind::log) {
      const ByteVector bytes = io::read_file(disk, path).value();
      files.segments.push_back({path.substr(0, path.rfind('.')), *name.offset, std::ssize(bytes), find_batches(bytes)});
      std::erase(files.indexes_without_segment, *name.offset);
    } else {
      files.derived_files.push_back(path);
      // The listing is sorted, so a segment follows its offset index.
      if (name.kind == SegmentFileKind::offset_index) files.indexes_without_segment.push_back(*name.offset);
    }
  }
  return files;
}

bool ReplicaFiles::holds(const StoredBatch& batch) const {
  return std::ranges::any_of(segments, [&](const StoredSegment& segment) {
    return std::ranges::find(segment.batches, batch.bytes, &StoredBatch::bytes) != segment.batches.end();
  });
}

bool ReplicaFiles::is_sound(Offset start, Offset end, bool is_compacted) const {
  if (segments.empty() || segments.front().base_offset > start) return false;
  if (start == end) return true;
  const auto is_needed = [&](Offset base) {
    const auto following = std::ranges::upper_bound(segments, base, {}, &StoredSegment::base_offset);
    return following == segments.end() || following->base_offset > start;
  };
  if (std::ranges::any_of(indexes_without_segment, is_needed)) return false;

  bool is_valid = true;
  Offset expected = start;
  for (const StoredSegment& segment : segments) {
    if (!is_needed(segment.base_offset)) continue;
    std::int64_t position = 0;
    for (const StoredBatch& batch : segment.batches) {
      const bool follows = is_compacted ? batch.base_offset >= expected : batch.base_offset == expected;
      // Whatever precedes the log start does not matter.
      const bool is_first = start > Offset{0} && batch.base_offset >= segment.base_offset && batch.base_offset <= start;
      is_valid = (is_first || (is_valid && follows && batch.position == position)) && batch.leader_epoch >= 0 &&
                 batch.leader_epoch < kImpossibleEpoch;
      expected = batch.next_offset;
      position = batch.end();
    }
    is_valid = is_valid && position == segment.size;
  }
  return is_valid && (is_compacted ? expected <= end : expected == end);
}

}  // namespace cordwood::broker::simulation::randomized
