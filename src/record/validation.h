// record/validation.h — what a broker checks and rewrites before it appends a produced batch.
//
// Follows the order of checks, the codes and the texts of Kafka 4.4.0. docs/contributing/formats/record_batch.md,
// "append on the leader", describes the rewriting. Runs outside any lock.
// Pure but for the bytes it may rewrite.
//
// The first of these that fails decides the error, which is INVALID_RECORD unless another is named:
//    1. The data has at least 17 bytes, and the batch length does not exceed it. The batch length is at least 14
//       and the magic is 0, 1 or 2 (CORRUPT_MESSAGE).
//    2. The magic is 2. zstd needs Produce v7 (UNSUPPORTED_COMPRESSION_TYPE).
//    3. No second batch follows. Fewer than 12 extra bytes, or an incomplete batch, are dropped, but a length field
//       below 14 is CORRUPT_MESSAGE.
//    4. The base offset is 0.
//    5. The batch is no larger than max.message.bytes (MESSAGE_TOO_LARGE).
//    6. The header is complete, and the CRC matches (CORRUPT_MESSAGE).
//    7. The codec id is not 5, 6 or 7 (UNKNOWN_SERVER_ERROR).
//    8. The record count is positive and equals the last offset delta + 1. The control bit is clear. A batch with a
//       producer id has a sequence.
//    9. The records decompress (UNKNOWN_SERVER_ERROR) and are well-formed. A malformed record before the corrupt part
//       of a stream is reported first.
//   10. In a compacted topic, each record has a key. With create time, each timestamp is -1 or within the inclusive
//       bounds of message.timestamp.{before,after}.max.ms, which wrap around in 64 bits. The batch does not claim log
//       append time if the topic uses it or its max timestamp is -1. The response lists the invalid records, and any
//       timestamp error makes it INVALID_TIMESTAMP.
//
// A batch that must be rebuilt gets UNKNOWN_SERVER_ERROR if Kafka's builder could not write it: it has a timestamp
// below -1, is transactional without a producer id, or has a producer id with epoch -1.
//
// A batch that decompresses to more than `limits.max_whole_batch` is checked and rebuilt as a stream. If the memory for
// that is short, the fault is memory_unavailable, or message_too_large if the pool could never provide it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/record.h"

namespace cordwood::record {

// An empty header takes two bytes in a batch, and twenty times as many in every RecordView that later reads it.
inline constexpr std::int32_t kMaxHeadersPerRecord = 1'000'000;

// The topic's settings that validation needs, and the request's.
struct ValidationRules {
  std::string topic_partition;                           // "topic-0", for messages
  bool compacted = false;                                // cleanup.policy contains compact: keys are required
  TimestampType timestamp_type = TimestampType::create_time;
  DurationMs timestamp_before_max{9'223'372'036'854'775'807};  // message.timestamp.before.max.ms
  DurationMs timestamp_after_max{3'600'000};                   // message.timestamp.after.max.ms
  ByteCount max_message_bytes{1'048'588};                // max.message.bytes, of the whole batch, strict >
  std::optional<CompressionSettings> target_compression; // absent: compression.type=producer, keep the batch's codec
  int gzip_level = -1;                                   // levels used when target_compression has none
  DecompressionLimits limits;
  bool zstd_allowed = true;                              // produce v7 and later
  TimestampMs now;
  std::size_t max_record_faults = SIZE_MAX;              // invalid records beyond this many are counted, not listed
  ByteCount max_rebuilt_bytes{INT64_MAX};                // uncompressed size of a batch that has to be rebuilt
};

// The verdict, in the terms of the protocol without knowing it: broker/ maps each to an error code.
enum class ProduceFault {
  none,
  invalid_record,             // 87
  corrupt_message,            // 2
  message_too_large,          // 10
  invalid_timestamp,          // 32
  unsupported_compression,    // 76
  unknown_server_error,       // -1: bytes that do not decompress, codec ids 5-7 (seen on 4.4.0)
  memory_unavailable,         // 7: the batch may be sent again
};

struct RecordFault {
  std::int32_t batch_index = 0;
  std::string message;
};

struct ValidatedBatch {
  ProduceFault fault = ProduceFault::none;
  std::optional<std::string> message;       // ErrorMessage, as Kafka words it
  std::vector<RecordFault> record_faults;   // RecordErrors

  // When there is no fault: exactly one batch. Either a part of the request's own bytes (rewritten in place where
  // needed), or `rebuilt`, when the broker had to compress anew. Base offset and leader epoch are not yet set.
  MutableBytesView batch;
  ByteVector rebuilt;
  BatchHeader header;  // of `batch`

  // The cost of the validation, whatever its verdict.
  ByteCount decompressed_bytes{0};
  bool exceeds_decompression_limit = false;  // limits.largest_batch; the records field is then unchanged
};

// Validates the records field of one partition of a Produce request. `records` is the field as it arrived; it is
// rewritten in place (timestamp type, max timestamp, CRC) when the rules demand it.
ValidatedBatch validate_produce(MutableBytesView records, const ValidationRules& rules);

// For released programs (compat/).
// A form that changes no byte. A result means that `records` is exactly one uncompressed
// batch that validate_produce() would accept in place. The caller completes that by passing the result and
// `rules.timestamp_type` to set_max_timestamp(). No result means only that validate_produce() has to decide.
std::optional<TimestampMs> check_uncompressed_produce(BytesView records, const ValidationRules& rules);

}  // namespace cordwood::record
