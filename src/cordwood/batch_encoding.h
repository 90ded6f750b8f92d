// Turns a program's records into the batch that the broker would have stored had a producer sent them.
#pragma once

#include <span>

#include "base/bytes.h"
#include "base/result.h"
#include "cordwood/cordwood.h"
#include "storage/log_config.h"

namespace cordwood::embedding {

struct BatchTarget {
  const TopicPartition& partition;
  const storage::LogConfig& config;
  TimestampMs now;
};

// `records` must not be empty. Fails with Errc::invalid or Errc::limit if the topic does not accept them.
Result<ByteVector> encode_batch(std::span<const NewRecord> records, Compression compression, const BatchTarget& target);

}  // namespace cordwood::embedding
