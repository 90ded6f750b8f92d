// storage/cleaner/batch_filter.h — what one pass of the cleaner leaves of a batch.
//
// A batch of which every record stays is copied as it lies. Else it is written anew: same codec, offsets, producer fields
// and flags, the records that stay with their offsets; or, when it must survive without any, as 61 bytes of header.
// Messages of the formats before batches become batches.
// Rules: docs/contributing/formats/cleaner.md, "what survives" (seen on Kafka 4.4.0). One thread.
//
// A rewritten batch is compressed at its codec's default level. Its base timestamp is the delete horizon if it has one,
// and otherwise the first record's timestamp. Its max timestamp is the largest among its records, or stays unchanged
// with log append time. A batch made from old messages has no leader epoch, and spans the first to the last surviving
// offset. Until then, an old tombstone is kept while its segment's file is newer than the last clean segment's time
// minus delete.retention.ms.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/legacy.h"
#include "record/record.h"
#include "record/record_walk.h"
#include "storage/segment/batch_scan.h"
#include "storage/cleaner/offset_map.h"
#include "storage/cleaner/transaction_tracker.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

// The last thing that the log knows of a live producer: its batch is never dropped, only emptied, so that the producer's
// sequence goes on after a restart.
struct LastOfProducer {
  std::int16_t epoch = -1;
  std::optional<Offset> last_data_offset;  // absent when only a marker of it is known
};
using LastOfProducers = std::unordered_map<std::int64_t, LastOfProducer>;
LastOfProducers last_of_producers(const std::vector<ProducerEntry>& active);

struct FilterSettings {
  TimestampMs now;
  DurationMs delete_retention_ms;
  Offset high_watermark;  // the batch that ends there is never dropped: the log end is found from it
  // Magic 0 and 1 have no delete horizon: their tombstones stay or go by the age of the segment's file.
  bool legacy_tombstones_stay = true;
  record::DecompressionLimits limits;
};

enum class BatchFate { copied, rewritten, emptied, removed };
const char* to_string(BatchFate fate);

struct FilteredBatch {
  BatchFate fate = BatchFate::removed;
  BatchInfo info;  // of what was written; position counts from the start of the output. Nothing for `removed`
  std::int64_t records_read = 0;
  std::int64_t records_kept = 0;
  std::int64_t records_without_key = 0;       // dropped for that
  std::int64_t tombstones_removed = 0;        // the last of their keys, and their time is over
  std::optional<AbortedEntry> aborted_entry;  // goes into the new transaction index
};

class BatchFilter {
 public:
  // All must outlive the filter.
  BatchFilter(const OffsetMap& map, TransactionTracker& transactions, const LastOfProducers& producers)
      : map_(map), transactions_(transactions), producers_(producers) {}
  FilterSettings settings;

  // Appends to `out` what stays of `entry`, a whole entry of any magic whose checksum is checked here: bytes that are
  // damaged are never given a good checksum. Only a batch that the map knows to be superseded as a whole goes unseen: its
  // checksum was right when its keys were put. Errors: corrupt; unsupported for a codec; limit for a bomb; locked if
  // the memory is short.
  Result<FilteredBatch> filter(BytesView entry, ByteVector& out);
  // Whether filter() would leave nothing of the batches in [from, end), which have so many records, are of magic 2 and of no
  // transaction.
  bool removes_all(Offset from, Offset end, std::int64_t records) const;

 private:
  // What stays of a batch that is read as a stream.
  struct StreamedChoice {
    std::vector<bool> is_kept;  // by index
    bool keeps_tombstone = false;
    ByteCount plain_bytes;
  };

  bool must_stay(const record::BatchHeader& header) const;
  bool is_superseded(const record::BatchHeader& header) const;
  Result<FilteredBatch> filter_legacy(BytesView entry, ByteVector& out);
  bool keeps_legacy(const record::LegacyRecord& record) const;
  // Leaves the records of `plain` that stay in kept_.
  Result<void> choose(const record::BatchHeader& header, BytesView plain, FilteredBatch& result);
  // Decides on the records in keys_, whose keys must be looked up.
  void choose_by_key(const record::BatchHeader& header, FilteredBatch& result);
  void rewrite(const record::BatchHeader& header, std::optional<TimestampMs> horizon, ByteVector& out, FilteredBatch& result);
  Result<StreamedChoice> choose_from_stream(const record::BatchView& batch, FilteredBatch& result) const;
  Result<void> rewrite_stream(const record::BatchView& batch, const StreamedChoice& choice,
                              std::optional<TimestampMs> horizon, ByteVector& out, FilteredBatch& result) const;

  const OffsetMap& map_;
  TransactionTracker& transactions_;
  const LastOfProducers& producers_;
  // Of the batch at hand; kept for their capacity.
  std::vector<record::RecordShape> kept_;
  std::vector<BytesView> keys_;  // of those in kept_ whose fate their offset does not tell
  std::vector<KeyHash> hashes_;
  ByteVector plain_;
};

}  // namespace cordwood::storage
