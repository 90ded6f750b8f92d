// client/metrics.h — what producers and consumers count while they work, from their start on.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cordwood::client {

// Of numbers that are not negative.
struct Tally {
  std::int64_t count = 0;
  std::int64_t total = 0;
  std::int64_t most = 0;

  void add(std::int64_t value) {
    ++count;
    total += value;
    most = std::max(most, value);
  }
};

// What is sent again is counted again.
struct ProducerMetrics {
  Tally batch_bytes;
  Tally queue_time_ms;  // from a batch's first record until it is sent
  Tally records_per_request;
  Tally request_latency_ms;
  Tally throttle_time_ms;
  std::int64_t batches_split = 0;
  std::int64_t records_retried = 0;
  std::int64_t records_failed = 0;
};

struct ConsumerMetrics {
  Tally fetch_latency_ms;
  Tally throttle_time_ms;
  Tally rebalance_latency_ms;
  std::int64_t records_consumed = 0;
  std::int64_t assigned_partitions = 0;
};

struct ShareConsumerMetrics {
  Tally fetch_latency_ms;
  Tally throttle_time_ms;
  std::int64_t records_consumed = 0;
  std::int64_t acknowledgements_sent = 0;
  std::int64_t acknowledgements_failed = 0;  // counts all those of a request in which any failed
};

}  // namespace cordwood::client
