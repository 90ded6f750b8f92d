// Reads the batches of one partition, from this broker's files and its remote storage, or from the partition's leader.
//
// A reader lives for one HTTP request or less. Get one from readers.h. Records must be taken out of a batch with
// each_record(), which withholds secrets. Thread safety: one thread, which must not be an event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "inspector/sources/partition_at.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::inspector {

// Whether a later attempt may succeed, for example after a leader change.
inline bool is_transient(const Error& error) {
  return error.code == Errc::closed;
}

struct LogBounds {
  Offset log_start;
  Offset last_stable;
  Offset high_watermark;
  Offset log_end;         // another broker serves nothing beyond its high watermark, so this then equals it
  Offset local_start{0};  // the records below it are read from remote storage; 0 if that is unknown
};

enum class TransactionOutcome : std::uint8_t {
  committed,  // also for a batch outside any transaction
  aborted,
  open,
};

// A batch, or an entry of an older message format.
struct ReadBatch {
  struct Location {
    Offset segment;
    FilePosition position;
    bool is_in_remote_storage = false;
  };

  BytesView bytes;  // valid during the visit
  std::int8_t magic = 2;
  Offset last_offset;
  std::optional<record::BatchHeader> header;  // of magic 2
  std::optional<Location> location;           // absent if another broker sent it
  std::optional<TransactionOutcome> outcome;  // if it came with the batch; use PartitionReader::outcome_of()
};

// A batch for which the visitor returns `stop` counts as unread.
using BatchVisitor = std::function<record::Walk(const ReadBatch&)>;

struct BatchWalk {
  Offset next;          // the boundary between the offsets that were covered and the rest
  ByteCount scanned;    // the bytes read
  std::string problem;  // the first part of the covered offsets that was corrupt or skipped, or empty
};

class PartitionReader {
 public:
  virtual ~PartitionReader() = default;

  // For each_record() and shown_record(). It has no files and no log if another broker is read.
  const PartitionAt& partition() const { return at_; }
  // As of the time when the reader was opened.
  const LogBounds& bounds() const { return bounds_; }
  // The broker that serves the records; absent for local files.
  virtual std::optional<NodeId> serving_broker() const = 0;
  // Why this replica may lack records that the partition has; empty if there is no such doubt.
  const std::string& doubt() const { return doubt_; }
  void set_doubt(std::string doubt) { doubt_ = std::move(doubt); }

  // Visits the batches that reach into [from, end), in offset order. It may return before `end`, so call it again with
  // BatchWalk::next. That is beyond `from` unless the visitor stopped at the first batch or the range is empty.
  virtual Result<BatchWalk> read(Offset from, Offset end, const BatchVisitor& visit) = 0;

  // `batch` must come from this reader. It may be called during a visit, and may have to read.
  Result<TransactionOutcome> outcome_of(const ReadBatch& batch) {
    if (!batch.header || !batch.header->is_transactional() || batch.header->is_control()) {
      return TransactionOutcome::committed;
    }
    if (batch.outcome) return *batch.outcome;
    return find_outcome(*batch.header);
  }

  // Returns an offset below which no record has a timestamp of `time` or later.
  virtual Result<Offset> first_offset_since(TimestampMs time) = 0;

 protected:
  PartitionReader(PartitionAt at, LogBounds bounds) : at_(std::move(at)), bounds_(bounds) {}

 private:
  virtual Result<TransactionOutcome> find_outcome(const record::BatchHeader& header) = 0;

  const PartitionAt at_;
  const LogBounds bounds_;
  std::string doubt_;
};

}  // namespace cordwood::inspector
