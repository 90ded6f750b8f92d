#include "storage/health/torn_write.h"

#include <algorithm>
#include <map>
#include <set>

#include "record/walk.h"
#include "storage/directory_files.h"
#include "storage/health/lost_files.h"
#include "storage/health/segment_survey.h"
#include "storage/segment/resuming_scan.h"

namespace cordwood::storage {
namespace {

constexpr int kMaxBatchesInFlight = 5;  // of an idempotent producer
constexpr std::int64_t kSectorBytes = 512;
constexpr int kMinUnwrittenZeros = 32;  // more than any batch header has in a row

// A sector that never reached the disk reads as zeros, or lies beyond the end of the file.
Result<bool> looks_unwritten(const ByteSource& file, FilePosition file_end, const BadBytes& bad) {
  ByteVector bytes(static_cast<std::size_t>(std::min<std::int64_t>((bad.end - bad.start).value, 4 * MiB)));
  bytes.resize(TRY(file.read_at(bad.start, bytes)));
  if (bytes.size() < record::kMagicPrefix) return true;
  const Result<record::EntryPrefix> prefix = record::read_prefix(bytes);
  if (bad.end == file_end && prefix && bad.start + prefix->total_size() > file_end) return true;
  const auto are_zeros_before = [&](std::int64_t end) {
    const auto first = bytes.begin() + std::max<std::int64_t>(end - kMinUnwrittenZeros, 0);
    return std::all_of(first, bytes.begin() + end, [](std::byte byte) { return byte == std::byte{0}; });
  };
  for (std::int64_t end = kSectorBytes - (bad.start.value % kSectorBytes); end <= std::ssize(bytes);
       end += kSectorBytes) {
    if (end >= kMinUnwrittenZeros && are_zeros_before(end)) return true;
  }
  return are_zeros_before(record::kLogOverhead) || (bad.end == file_end && are_zeros_before(std::ssize(bytes)));
}

}  // namespace

Result<void> examine_torn_write(io::FileSystem& fs, const io::Path& directory, const BadBytes& bad,
                                recovery::MissingRange& range) {
  range.is_unwritten = true;
  std::map<std::int64_t, int> later_batches;  // by producer id
  const std::set<Offset> segments = offsets_of_files(TRY(fs.list(directory)), SegmentFileKind::log);
  for (auto base = segments.lower_bound(bad.segment); base != segments.end(); ++base) {
    const std::shared_ptr<io::File> opened =
        TRY(fs.open(io::join(directory, segment_file_name(*base, kLogSuffix)), io::OpenMode::read));
    const ByteCount size = TRY(opened->size());
    const auto file = with_unreadable_blocks_zeroed(opened, size);
    const FilePosition end{size.value};
    if (*base == bad.segment) range.is_unwritten = TRY(looks_unwritten(*file, end, bad));
    ResumingScan scan(*file, *base == bad.segment ? std::min(bad.end, end) : FilePosition{0}, end, *base);
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      // This producer has had a response for a batch after the range, so the range was acknowledged too.
      if (++later_batches[batch->magic == 2 ? scan.header().producer_id : -1] > kMaxBatchesInFlight) return {};
    }
  }
  range.is_in_flight = later_batches.lower_bound(0) != later_batches.end();
  return {};
}

}  // namespace cordwood::storage
