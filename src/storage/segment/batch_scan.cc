#include "storage/segment/batch_scan.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/crc32c.h"
#include "record/legacy.h"
#include "record/walk.h"
#include "storage/segment/forward_reader.h"

namespace cordwood::storage {
namespace {

// Magic 1 keeps its timestamp behind magic and attributes; compressed or not, it is the largest of its records.
constexpr std::size_t kLegacyTimestamp = record::kMagicPrefix + 1;
constexpr std::size_t kLegacyHeader = kLegacyTimestamp + 8;
constexpr std::size_t kLargeBatch = 2 * KiB;

}  // namespace

Result<BatchInfo> describe_batch(BytesView bytes, FilePosition position) {
  if (bytes.size() < record::kMagicPrefix) {
    return Error{Errc::corrupt, fmt::format("the {} bytes at position {} are not a batch", bytes.size(), position)};
  }
  const record::EntryPrefix prefix = TRY(record::read_prefix(bytes));
  BatchInfo info;
  info.position = position;
  info.size = prefix.total_size();
  info.magic = prefix.magic;
  if (prefix.magic < 2) {
    info.base_offset = prefix.offset;
    info.last_offset = prefix.offset;
    if (prefix.magic == 1) {
      if (bytes.size() < kLegacyHeader || info.size.value < static_cast<std::int64_t>(kLegacyHeader)) {
        return Error{Errc::corrupt, fmt::format("the message at position {} is too short for magic 1", position)};
      }
      info.max_timestamp = {load_be<std::int64_t>(bytes, kLegacyTimestamp)};
    }
    return info;
  }
  if (info.size.value < static_cast<std::int64_t>(record::kHeaderSize) || bytes.size() < record::kHeaderSize) {
    return Error{Errc::corrupt, fmt::format("the batch at position {} is shorter than a header", position)};
  }
  const record::BatchView view(bytes);
  info.base_offset = view.base_offset();
  info.last_offset = view.last_offset();
  info.max_timestamp = view.max_timestamp();
  info.leader_epoch = load_be<std::int32_t>(bytes, record::kPartitionLeaderEpoch);
  return info;
}

Result<BytesView> BatchScan::header_at(FilePosition position) {
  const auto left = static_cast<std::size_t>((end_ - position).value);
  const std::size_t wanted = std::min(left, record::kHeaderSize);
  const std::int64_t skip = (position - window_start_).value;
  if (skip < 0 || static_cast<std::size_t>(skip) + wanted > window_size_) {
    const std::size_t size = large_batches_ ? wanted : std::min(left, window_.size());
    window_size_ = TRY(file_.read_at(position, MutableBytesView(window_.data(), size)));
    window_start_ = position;
    return BytesView(window_.data(), std::min(wanted, window_size_));
  }
  return BytesView(window_.data() + skip, wanted);
}

Result<std::optional<BatchInfo>> BatchScan::next() {
  if ((end_ - position_).value < static_cast<std::int64_t>(record::kMagicPrefix)) return std::optional<BatchInfo>();
  const BytesView header = TRY(header_at(position_));
  // The file became shorter meanwhile: the same as an end.
  if (header.size() < record::kMagicPrefix) return std::optional<BatchInfo>();
  const record::EntryPrefix prefix = TRY(record::read_prefix(header));
  if (prefix.total_size() > end_ - position_) return std::optional<BatchInfo>();
  const BatchInfo info = TRY(describe_batch(header, position_));
  header_ = header;
  position_ = info.end();
  large_batches_ = info.size.value >= static_cast<std::int64_t>(kLargeBatch);
  return std::optional<BatchInfo>(info);
}

Result<std::optional<BatchInfo>> first_batch_reaching(const ByteSource& file, Offset target, FilePosition from,
                                                      FilePosition end) {
  BatchScan scan(file, from, end);
  while (true) {
    const std::optional<BatchInfo> batch = TRY(scan.next());
    if (!batch || batch->last_offset >= target) return batch;
  }
}

Result<std::optional<std::string>> find_fault_in_large_entry(ForwardReader& reader, FilePosition position, std::size_t size) {
  using Fault = std::optional<std::string>;
  const auto at = [position](std::size_t index) { return position + ByteCount{static_cast<std::int64_t>(index)}; };
  if (size <= kMaxUncheckedEntryBytes || !TRY(reader.bytes_at(at(size - 1), 1))) return Fault();
  const std::optional<BytesView> start = TRY(reader.bytes_at(position, record::kAttributes));
  if (!start) return Fault();
  const auto offset = load_be<std::int64_t>(*start, record::kBaseOffset);
  const auto magic = load_be<std::int8_t>(*start, record::kMagic);
  if (magic < 0 || magic > 2) return Fault(fmt::format("unsupported magic {} at offset {}", magic, offset));
  const auto stored = load_be<std::uint32_t>(*start, magic == 2 ? record::kCrc : record::kLegacyCrc);
  std::uint32_t computed = 0;
  for (std::size_t done = magic == 2 ? record::kAttributes : record::kMagic; done < size;) {
    const std::optional<BytesView> read = TRY(reader.at_hand(at(done), 1));
    if (!read) return Fault();
    const BytesView piece = read->first(std::min(read->size(), size - done));
    computed = magic == 2 ? crc32c(piece, computed) : continue_crc32_ieee(computed, piece);
    done += piece.size();
  }
  if (computed == stored) return Fault();
  return Fault(fmt::format("the batch at offset {} has CRC {:#010x}, computed {:#010x}", offset, stored, computed));
}

}  // namespace cordwood::storage
