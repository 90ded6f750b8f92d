// Reads records from stored segments, through a cache of their manifests, indexes and blocks.
//
// Every batch that it returns or searches has a correct checksum, and offsets that fit its neighbours and the catalog.
// A missing, short, swapped or corrupt object, or a wrong index, therefore gives an error and never skips records.
// Corrupt bytes are not kept, so a repaired object is read again.
//
// Calls block. They fail like those of the SegmentStore and the SegmentChain, or with Errc::corrupt. read() fails with
// Errc::limit if earlier results still hold all the memory. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "base/clock.h"
#include "base/file_range.h"
#include "base/resources/memory_pool.h"
#include "base/result.h"
#include "base/types.h"
#include "record/record.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/reading/segment_chain.h"
#include "storage/index/txn_index.h"
#include "storage/log/partition_log.h"

namespace cordwood {
class IoPool;
}

namespace cordwood::remote_log {

class SegmentCache;

struct ReaderOptions {
  // Limits the cache together with the results that are still in use. If it is null, the limit is 64 MiB.
  std::shared_ptr<MemoryPool> memory;
  // Loads blocks before a sequential reader needs them. It may be null. Stop it before the store is destroyed.
  IoPool* read_ahead = nullptr;
};

enum class ReadPattern : std::uint8_t { random, sequential };

struct BatchQuery {
  Offset from;
  Offset end{INT64_MAX};  // batches that reach this offset are left out
  // The first batch is returned even if it is larger. A result can be smaller than this although more batches follow.
  ByteCount max_bytes{1 * MiB};
  ReadPattern pattern = ReadPattern::random;
  storage::LookupTrace* trace = nullptr;  // may be null
  // Where the previous read of the same segment ended, if `from` is its `next_offset`. The index is then not needed.
  std::optional<FilePosition> resume_at;
};

// Consecutive batches of one segment, from the first that ends at or after the requested offset.
struct StoredBatches {
  // Its positions are those in the segment, and storage::BatchScan can walk it. Its bytes are in memory, and stay
  // reserved as long as its source exists. It is empty if there is no such batch.
  FileRange range;
  Offset segment_base;
  // Where to continue. If the range is empty, no record lies between the requested offset and this one.
  Offset next_offset;
  bool has_transactions = false;         // if not, no aborted transaction concerns these batches
  std::vector<ProducerId> aborted_here;  // producers with an ABORT marker after records of theirs
};

struct TimeQuery {
  Offset from;  // records before it are ignored
  Offset end;   // the segments from this offset on are not searched
  record::DecompressionLimits limits;
  storage::LookupTrace* trace = nullptr;  // may be null
};

struct RemoteAborts {
  std::vector<storage::AbortedTransaction> aborted;  // ascending by first offset
  bool is_complete = false;                          // no later marker concerns the range
};

class RemoteReader {
 public:
  // Both must outlive the reader.
  RemoteReader(SegmentStore& store, const Clock& clock, ReaderOptions options = {});

  // --- one segment ---

  Result<StoredBatches> read(const FoundSegment& found, const BatchQuery& query, const std::stop_token& stop) const;
  // The first record whose timestamp is at least `target`.
  Result<std::optional<storage::FoundRecord>> find_by_timestamp(const FoundSegment& found, TimestampMs target,
                                                                const TimeQuery& query,
                                                                const std::stop_token& stop) const;
  // The entries of the transaction index, in the order of their markers.
  Result<std::vector<storage::AbortedEntry>> aborted_entries(const RemoteSegment& segment,
                                                             const std::stop_token& stop) const;
  // The .log file, for a scanner that checks the batches itself. Call forget() if it finds corruption. The source
  // belongs to one thread at a time, and must not outlive the store.
  std::shared_ptr<const ByteSource> open_log(RemoteSegment segment, ReadPattern pattern, std::stop_token stop) const;

  // --- the segments of a partition ---

  // Reads from the segment that holds `query.from`. If compaction has left no batch there, it continues with the next
  // ones, up to the offset `remote_end`, which is usually the local start.
  Result<StoredBatches> read(const SegmentChain& chain, const BatchQuery& query, Offset remote_end,
                             const std::stop_token& stop) const;
  Result<std::optional<storage::FoundRecord>> find_by_timestamp(const SegmentChain& chain, TimestampMs target,
                                                                const TimeQuery& query,
                                                                const std::stop_token& stop) const;
  // The first record with the largest timestamp.
  Result<std::optional<storage::FoundRecord>> find_max_timestamp(const SegmentChain& chain, const TimeQuery& query,
                                                                 const std::stop_token& stop) const;
  // The transactions with records in [from, end) that are aborted in the segments up to `remote_end`.
  Result<RemoteAborts> aborted_transactions(const SegmentChain& chain, Offset from, Offset end, Offset remote_end,
                                            const std::stop_token& stop) const;

  // --- the cache; these do not block ---

  void forget(const RemoteSegment& segment) const;
  // Frees everything that has not been used for a minute. Returns whether anything is still cached.
  bool expire() const;

 private:
  std::shared_ptr<SegmentCache> cache_;
};

}  // namespace cordwood::remote_log
