// storage/cleaner/batch_chunks.h — a segment's file in pieces of whole batches, about as large as a window.
//
// Legacy entries count as batches. One thread.
#pragma once

#include <memory>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/segment/forward_reader.h"

namespace cordwood {
class MemoryPool;
class MemoryReservation;
}

namespace cordwood::storage {

class BatchChunks {
 public:
  // `file` must outlive the chunks. `end` is exclusive. A chunk is larger than the window where a batch is.
  BatchChunks(const io::File& file, FilePosition from, FilePosition end, ByteCount window)
      : file_(file), reader_(file, end, window), position_(from), end_(end) {}

  // Reserves the memory of `copies` copies of the largest batch from `pool`, which may be null, until the chunks are
  // destroyed. Small batches are not counted.
  void reserve_from(MemoryPool* pool, int copies) {
    pool_ = pool;
    copies_ = copies;
  }

  // The next whole batches, at least one; empty at the end. Valid until the next call. Errors: io; corrupt for a length
  // that no batch has, and for an incomplete batch at the end.
  Result<BytesView> next();
  // Where the chunk lies that next() gave last.
  FilePosition position() const { return chunk_; }

 private:
  Result<void> prepare_large_batch(std::size_t size);

  const io::File& file_;
  ForwardReader reader_;
  FilePosition position_;
  FilePosition end_;
  FilePosition chunk_{0};
  MemoryPool* pool_ = nullptr;
  int copies_ = 1;
  std::shared_ptr<MemoryReservation> reservation_;
};

// The entry at the start of `chunk`, which next() gave: its bytes.
BytesView first_entry(BytesView chunk);

}  // namespace cordwood::storage
