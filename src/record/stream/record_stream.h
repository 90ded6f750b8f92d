// The records of a batch, read one after the other while the batch is decompressed.
//
// It finds the same faults as walk_shapes(), but holds at most one record. A record that is too large to be held passes
// through in pieces. Its shape has the deltas and sizes, but null pointers; see is_held().
// Thread safety: one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/bytes.h"
#include "base/result.h"
#include "record/batch.h"
#include "record/record.h"
#include "record/record_walk.h"
#include "record/stream/plain_stream.h"
#include "record/stream/work_memory.h"

namespace cordwood::record {

enum class Hold : std::uint8_t { small_records, every_record };

inline bool is_held(const RecordShape& shape) {
  return shape.end != nullptr;
}

class RecordStream {
 public:
  // `batch` must have records. It and `memory` must outlive the stream.
  RecordStream(const BatchView& batch, const DecompressionLimits& limits, WorkMemory& memory,
               Hold hold = Hold::small_records);

  // Calls on_key(shape) and then visit(index, shape) -> Walk for each record. on_key() may call take_key_piece(). It
  // sees the shape only up to `key_size`, and the record may still turn out to be malformed.
  template <class OnKey, class Visit>
  WalkEnd walk(OnKey&& on_key, Visit&& visit) {
    RecordShape shape;
    for (std::int32_t index = 0; index < count_; ++index) {
      if (const StructureFault fault = open(shape); fault != StructureFault::none) return {fault, index};
      on_key(static_cast<const RecordShape&>(shape));
      if (const StructureFault fault = close(shape); fault != StructureFault::none) return {fault, index};
      if (visit(index, static_cast<const RecordShape&>(shape)) == Walk::stop) return {StructureFault::stopped, index};
    }
    return input_.peek(1).empty() ? WalkEnd{} : WalkEnd{StructureFault::left_over, count_};
  }
  template <class Visit>
  WalkEnd walk(Visit&& visit) {
    return walk([](const RecordShape&) {}, visit);
  }
  // The result of a walk, as for_each_record() reports it. Unless the visitor stopped it, this reads the whole stream.
  Result<void> result_of(const WalkEnd& end);

  // Starts the next record. Fills the whole shape of a held record, and that of any other up to `key_size`.
  StructureFault open(RecordShape& shape);
  // The bytes of the open record if it is held, from its length field on.
  BytesView held_bytes() const { return held_; }
  // These three are for an open record that is not held. A piece is valid until the next call, and empty at the end.
  BytesView take_key_piece();
  BytesView take_piece();  // of everything that follows the key's length
  std::size_t unread_record_bytes() const { return record_left_; }

  PlainStream& input() { return input_; }

 private:
  StructureFault open_large(RecordShape& shape);
  StructureFault close(RecordShape& shape);
  StructureFault skip_fields(RecordShape& shape);
  // Skips the rest of the record, and returns `fault` unless the data ends first.
  StructureFault end_record(StructureFault fault);
  template <class Read>
  StructureFault read_field(Read read);
  StructureFault read_size(std::int32_t& size);
  StructureFault skip_sized(std::int32_t& size);
  StructureFault skip(std::size_t count);
  BytesView take(std::size_t max_size);

  PlainStream input_;
  const std::int32_t count_;
  const std::int64_t max_record_bytes_;
  const std::int64_t max_held_bytes_;
  BytesView held_;
  std::size_t record_left_ = 0;
  std::size_t key_left_ = 0;
};

// Calls `visit` for the shape of each record of any batch. The shapes of large records may lack their pointers.
// Errors: as for_each_record().
Result<void> for_each_shape(const BatchView& batch, const DecompressionLimits& limits,
                            const std::function<Walk(const RecordShape&)>& visit);

// The size of the records section after decompression. Errors: as plain_records(); locked if the memory is short.
Result<ByteCount> measure_plain_records(const BatchView& batch, const DecompressionLimits& limits);

}  // namespace cordwood::record
