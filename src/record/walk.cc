#include "record/walk.h"

#include "record/legacy.h"

namespace cordwood::record {

Result<EntryPrefix> read_prefix(BytesView bytes) {
  CHECK(bytes.size() >= kMagicPrefix, "an entry's prefix needs {} bytes, {} were given", kMagicPrefix, bytes.size());
  EntryPrefix prefix;
  prefix.offset = {load_be<std::int64_t>(bytes, kBaseOffset)};
  prefix.length = load_be<std::int32_t>(bytes, kBatchLength);
  prefix.magic = load_be<std::int8_t>(bytes, kMagic);
  if (prefix.length < kSmallestLength)
    return Error{Errc::corrupt, fmt::format("length {} at offset {} is below the minimum of {}", prefix.length,
                                            prefix.offset, kSmallestLength)};
  return prefix;
}

Result<EntryInfo> check_entry(BytesView entry) {
  if (entry.size() < kMagicPrefix)
    return Error{Errc::corrupt, fmt::format("an entry of {} bytes is too short", entry.size())};
  EntryPrefix prefix = TRY(read_prefix(entry));
  if (prefix.magic == 0 || prefix.magic == 1) {
    const LegacyMessage message = TRY(parse_legacy_header(entry));
    return EntryInfo{prefix.magic, message.offset, message.offset, message.timestamp, prefix.total_size(), std::nullopt};
  }
  if (prefix.magic != 2)
    return Error{Errc::unsupported, fmt::format("unsupported magic {} at offset {}", prefix.magic, prefix.offset)};
  BatchView batch = TRY(BatchView::parse(entry));
  if (std::uint32_t computed = batch.computed_crc(); computed != batch.stored_crc())
    return Error{Errc::corrupt, fmt::format("the batch at offset {} has CRC {:#010x}, computed {:#010x}", prefix.offset,
                                            batch.stored_crc(), computed)};
  return EntryInfo{.magic = prefix.magic,
                   .base_offset = batch.base_offset(),
                   .last_offset = batch.last_offset(),
                   .max_timestamp = batch.max_timestamp(),
                   .size = prefix.total_size(),
                   .header = batch.header()};
}

}  // namespace cordwood::record
