// The state of a Reader: it fetches chunks of batches, decodes one batch at a time, and hands out its records one by
// one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <variant>
#include <vector>

#include "cordwood/cordwood.h"
#include "cordwood/log_handle.h"
#include "record/batch.h"

namespace cordwood::embedding {

// Thread safety: one thread at a time.
class RecordCursor {
 public:
  struct Oldest {};
  using Start = std::variant<Oldest, Offset, TimestampMs>;

  RecordCursor(std::shared_ptr<const LogHandle> log, Start start);

  // Lets next() go as far as the last stable offset that the log has at this moment.
  void extend_to_log_end();
  // Returns the next record or an error, or null at the end. The result is valid until the next call.
  const Result<Record>* next();
  Offset position() const { return position_; }

 private:
  // Sets position_, unless the start is an offset already.
  Result<void> resolve_start();
  // Returns false at the end.
  Result<bool> decode_next_batch();
  Result<void> fetch();
  Result<void> decode(BytesView entry, bool is_legacy);
  // Whether a read_committed consumer sees the batch. It must be called for every batch of a chunk, in order.
  Result<bool> is_visible(const record::BatchView& batch);

  const std::shared_ptr<const LogHandle> log_;
  Start start_;  // It becomes an Offset with the first successful fetch.
  Offset position_;
  Offset end_;
  bool has_checked_log_ = false;  // Since extend_to_log_end().

  LogHandle::Chunk chunk_;
  BytesView undecoded_;              // The rest of chunk_.batches.
  std::size_t next_aborted_ = 0;     // Index into chunk_.aborted.
  std::set<std::int64_t> aborting_;  // Producers whose current transaction will be aborted.

  // The batch's records that are yet to be handed out are [next_record_, record_count_). Entries are reused for their
  // memory.
  std::vector<Record> records_;
  std::size_t next_record_ = 0;
  std::size_t record_count_ = 0;
  Offset batch_end_;
  Result<Record> current_ = Record();
};

}  // namespace cordwood::embedding
