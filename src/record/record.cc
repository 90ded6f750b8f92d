#include "record/record.h"

#include <algorithm>

#include "record/compression.h"
#include "record/record_walk.h"

namespace cordwood::record {
namespace {

// The thread's spare buffer. It holds no state, only capacity.
ByteVector& spare_bytes() {
  thread_local ByteVector spare;
  return spare;
}

}  // namespace

ScratchBuffer::ScratchBuffer() : bytes_(std::exchange(spare_bytes(), {})) {
  bytes_.clear();
}

ScratchBuffer::~ScratchBuffer() {
  ByteVector& spare = spare_bytes();
  if (bytes_.capacity() <= kKeptBytes && bytes_.capacity() > spare.capacity()) spare = std::move(bytes_);
}

const char* to_string(StructureFault fault) {
  switch (fault) {
    case StructureFault::none:
      return "no error";
    case StructureFault::premature_end:
      return "the data ends inside a record or before the declared number of records";
    case StructureFault::left_over:
      return "extra bytes follow the declared number of records";
    case StructureFault::bad_length:
      return "the record's length does not match its fields";
    case StructureFault::bad_varint:
      return "a variable-length number is too long";
    case StructureFault::bad_field:
      return "a field extends beyond the end of the record";
    case StructureFault::bad_header_count:
      return "the header count is negative or too large";
    case StructureFault::null_header_key:
      return "a header key is null";
    case StructureFault::record_too_large:
      return "the decompressed record is larger than allowed";
    case StructureFault::stopped:
      return "stopped by the visitor";
  }
  return "unknown error";
}

Error structure_error(const WalkEnd& end) {
  Errc code = end.fault == StructureFault::record_too_large ? Errc::limit : Errc::corrupt;
  return Error{code, fmt::format("record {} of the batch: {}", end.index, to_string(end.fault))};
}

Result<BytesView> plain_records(const BatchView& batch, const BatchHeader& header, const DecompressionLimits& limits,
                                ScratchBuffer& scratch) {
  if (header.record_count < 0) return Error{Errc::corrupt, fmt::format("invalid record count {}", header.record_count)};
  std::optional<Codec> codec = codec_from_bits(header.codec_bits());
  if (!codec) return Error{Errc::unsupported, fmt::format("unknown compression codec {}", header.codec_bits())};
  // A batch without records is never compressed, whatever its codec bits say.
  if (*codec == Codec::none || header.record_count == 0) return batch.payload();
  TRY(decompress(*codec, batch.payload(), limits.largest_batch, scratch.bytes()));
  return BytesView(scratch.bytes());
}

Result<std::optional<BytesView>> plain_records_if_small(const BatchView& batch, const BatchHeader& header,
                                                        const DecompressionLimits& limits, ScratchBuffer& scratch) {
  const ByteCount max_bytes = std::min(limits.largest_batch, limits.max_whole_batch);
  const Result<BytesView> plain = plain_records(batch, header, {.largest_batch = max_bytes}, scratch);
  if (plain) return std::optional(*plain);
  if (plain.error().code != Errc::limit || max_bytes == limits.largest_batch) return plain.error();
  return std::optional<BytesView>();
}

Result<void> for_each_record(const BatchView& batch, const std::function<Walk(const RecordView&)>& visit,
                             const DecompressionLimits& limits) {
  return walk_records(batch, visit, limits);
}

}  // namespace cordwood::record
