// Reads a bounded stretch of one partition and collects the records that match a query.
//
// Records are read through each_record(), which empties secret records before the query sees them. A search therefore
// cannot be used to guess a secret.
// Thread safety: safe for all threads except event loops.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "inspector/api.h"
#include "inspector/search/record_query.h"
#include "inspector/sources/source.h"
#include "inspector/views/partition_files.h"

namespace cordwood::inspector {

struct StretchLimits {
  Offset from;
  Offset end;  // exclusive
  std::size_t max_matches = 1;
  // Bounds the bytes decompressed, and separately the bytes returned. The first batch is read whatever its size.
  ByteCount max_bytes;
};

struct Stretch {
  std::vector<api::Match> matches;
  Offset next;                    // where the following stretch starts
  TimestampMs last_timestamp{0};  // of the last batch that was read
  ByteCount scanned_bytes;
  ByteCount match_bytes;  // an estimate of the matches' size in a response
  std::string warning;    // the first part of the stretch that could not be read, or empty
};

// Fails with Errc::io. Corrupt batches are skipped and reported in Stretch::warning.
Result<Stretch> scan_stretch(Source& source, const PartitionAt& at, const ExtentAt& extent, const RecordQuery& query,
                             const StretchLimits& limits);

}  // namespace cordwood::inspector
