// Reads a bounded stretch of one partition and collects the records that match a query.
//
// Records are read through each_record(), which empties secret records before the query sees them. A search therefore
// cannot be used to guess a secret.
// Thread safety: safe for all threads except event loops.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/reading/backward_walk.h"
#include "inspector/reading/partition_reader.h"
#include "inspector/search/record_query.h"
#include "inspector/search/undecoded_tally.h"

namespace cordwood::inspector {

enum class ScanOrder : std::uint8_t { oldest, newest };

inline ScanOrder scan_order_of(std::optional<api::SearchOrder> order) {
  return order == api::SearchOrder::newest ? ScanOrder::newest : ScanOrder::oldest;
}

struct StretchLimits {
  Offset from;
  Offset end;  // exclusive, and not below `from`
  std::size_t max_matches = 1;
  // Bounds the bytes decompressed, and separately the bytes returned. The first batch is read whatever its size.
  ByteCount max_bytes;
  // A backward scan reads some records twice. Those from this offset on are left out of Stretch::undecoded.
  Offset tallied_from{INT64_MAX};
};

struct Stretch {
  std::vector<api::Match> matches;  // in the order of the scan
  Offset next;                      // the `from` of the following stretch, or its `end` if the scan goes backward
  std::optional<TimestampMs> last_timestamp;  // of the last batch that was read
  ByteCount scanned_bytes;
  ByteCount match_bytes;  // an estimate of the matches' size in a response
  std::string warning;    // the first part of the stretch that could not be read, or empty
  UndecodedTally undecoded;
  Offset lowest_undecoded{INT64_MAX};  // the `tallied_from` of the following backward stretch, if it is lower
};

// Estimates the size of a record in a response.
ByteCount response_bytes_of(const api::LogRecord& record);

// Both fail with the reader's errors. Corrupt batches are skipped and reported in Stretch::warning.
Result<Stretch> scan_stretch(PartitionReader& reader, const RecordQuery& query, const StretchLimits& limits);
// Starts at `limits.end`. Pass the same `walk` for all stretches of a partition.
Result<Stretch> scan_stretch_backward(PartitionReader& reader, const RecordQuery& query, const StretchLimits& limits,
                                      BackwardWalk& walk);

}  // namespace cordwood::inspector
