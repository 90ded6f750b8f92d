#include "storage/recovery/orphaned_aborts.h"

#include <algorithm>
#include <set>

#include "storage/index/txn_index_audit.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Returns the last offset of the segment, or base - 1 if it has no batch.
Result<Offset> last_offset_in_segment(io::FileSystem& fs, const io::Path& directory, Offset base) {
  const io::Path path = io::join(directory, segment_file_name(base, kLogSuffix));
  const std::shared_ptr<io::File> log = TRY(fs.open(path, io::OpenMode::read));
  const FilePosition end{TRY(log->size()).value};
  ResumingScan scan(*log, FilePosition{0}, end, base);
  Offset last{base.value - 1};
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) last = batch->last_offset;
  return last;
}

}  // namespace

Result<std::vector<std::string>> find_orphaned_aborts(io::FileSystem& fs, const io::Path& directory) {
  std::set<Offset> logs;
  std::set<Offset> txn_indexes;
  const std::vector<io::DirectoryEntry> files = TRY(fs.list(directory));
  for (const io::DirectoryEntry& file : files) {
    const SegmentFileName name = parse_segment_file_name(file.name);
    if (file.kind != io::DirectoryEntry::Kind::file || !name.offset || is_odd(name)) continue;
    if (name.state != SegmentFileState::current) continue;
    if (name.kind == SegmentFileKind::log) logs.insert(*name.offset);
    if (name.kind == SegmentFileKind::txn_index) txn_indexes.insert(*name.offset);
  }
  std::vector<std::string> found;
  for (const Offset base : txn_indexes) {
    // Retention leaves files before the first segment, and truncation after the last.
    const auto after = logs.lower_bound(base);
    if (after == logs.begin() || after == logs.end() || *after == base) continue;
    // Compaction leaves files of segments that it has merged into the previous one.
    const Offset previous_last = TRY(last_offset_in_segment(fs, directory, *std::prev(after)));
    if (previous_last >= base) continue;
    std::string name = segment_file_name(base, kTxnIndexSuffix);
    const TxnIndexContent content = TRY(read_txn_index(fs, io::join(directory, name)));
    const auto began_earlier = [&](const AbortedEntry& entry) { return entry.first_offset <= previous_last; };
    if (std::ranges::any_of(content.entries, began_earlier)) found.push_back(std::move(name));
  }
  return found;
}

}  // namespace cordwood::storage
