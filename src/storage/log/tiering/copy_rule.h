// Whether a leader may copy a local segment to remote storage. The rule is pure, and is Kafka's, with KIP-1241.
//
// Segments are copied in order, so one that must wait also holds up all later ones.
#pragma once

#include <cstdint>

#include "base/types.h"
#include "storage/log_config.h"

namespace cordwood::storage {

enum class CopyHold : std::uint8_t {
  none,
  disabled,     // the topic is not tiered, or has remote.log.copy.disable
  active,       // the segment is still being written
  not_stable,   // it reaches beyond the last stable offset: a transaction is open, or a replica lacks records
  lag_setting,  // it meets neither remote.copy.lag.ms nor remote.copy.lag.bytes
};

struct CopyCandidate {
  Offset next_offset;  // the base offset of the next segment
  TimestampMs max_timestamp = kNoTimestamp;
  ByteCount size_after;  // of all later segments
  bool is_active = false;
};

CopyHold copy_hold(const LogConfig& config, const CopyCandidate& segment, Offset last_stable_offset, TimestampMs now);
// The name of the enumerator.
const char* to_string(CopyHold hold);

}  // namespace cordwood::storage
