#include "storage/cleaner/large_batches.h"

#include <cstdint>

#include "record/stream/record_stream.h"

namespace cordwood::storage {

Result<std::optional<BytesView>> records_in_one_piece(const record::BatchView& batch, const record::BatchHeader& header,
                                                      const record::DecompressionLimits& limits,
                                                      record::ScratchBuffer& scratch) {
  constexpr std::int32_t kMaxRecords = 65'536;
  if (header.record_count > kMaxRecords) return std::optional<BytesView>();
  return record::plain_records_if_small(batch, header, limits, scratch);
}

Result<ByteCount> stream_hashed_keys(
    const record::BatchView& batch, const record::DecompressionLimits& limits, const KeyHasher& hasher,
    const std::function<void(const record::RecordShape&, const std::optional<KeyHash>&)>& visit) {
  record::WorkMemory memory(limits);
  record::RecordStream records(batch, limits, memory);
  std::optional<KeyHash> key;
  const auto hash_key = [&](const record::RecordShape& shape) {
    key.reset();
    if (!shape.has_key()) return;
    key = record::is_held(shape) ? hasher(shape.key_bytes())
                                 : hasher.hash_pieces([&] { return records.take_key_piece(); });
  };
  TRY(records.result_of(records.walk(hash_key, [&](std::int32_t, const record::RecordShape& shape) {
    visit(shape, key);
    return record::Walk::go_on;
  })));
  return records.input().decompressed_bytes();
}

}  // namespace cordwood::storage
