// The requests that a connection sends, and the checks of their responses.
#pragma once

#include <cstdint>
#include <vector>

#include "options.h"
#include "pipeline.h"
#include "protocol/messages/fetch.h"
#include "topic.h"

namespace cordwood::bench {

// What a response has acknowledged or delivered. `bytes` counts complete batches.
struct Counts {
  std::int64_t batches = 0;
  std::int64_t records = 0;
  std::int64_t bytes = 0;

  Counts& operator+=(const Counts& other) {
    batches += other.batches;
    records += other.records;
    bytes += other.bytes;
    return *this;
  }
};

// The consecutive partitions of one request.
struct PartitionGroup {
  std::int32_t first = 0;
  std::int32_t count = 0;
  ByteVector produce_request;  // a Request's `rest`; empty in a load that only fetches
  Counts produced;             // by one such request
};

// Divides the topic into groups and builds their produce requests. Errors: limit if those would not fit into memory.
Result<std::vector<PartitionGroup>> make_groups(const Options& options, const Topic& topic);

// A client cycles through its groups, which must outlive it. Thread safety: one thread.
class Client {
 public:
  virtual ~Client() = default;
  // `sequence` counts the client's requests from 0.
  virtual Request request(std::int64_t sequence) = 0;
  // Fails unless `body` is a complete and successful response to that request.
  virtual Result<Counts> check(std::int64_t sequence, BytesView body) = 0;
};

// Checks that every partition is acknowledged, at an offset beyond this producer's previous batch.
class Producer final : public Client {
 public:
  Producer(const Topic& topic, const std::vector<const PartitionGroup*>& groups);
  Request request(std::int64_t sequence) override;
  Result<Counts> check(std::int64_t sequence, BytesView body) override;

 private:
  struct Target {
    const PartitionGroup* group;
    std::vector<std::int64_t> min_offsets;
  };
  Uuid topic_id_;
  std::vector<Target> targets_;
};

// Fetches without a session, as librdkafka does. Checks that the batches have consecutive offsets, and verifies the
// checksum of each partition's last batch in every response.
class Consumer final : public Client {
 public:
  // In Mode::latency it waits at the log end. Otherwise it reads from the log start, over and over.
  Consumer(const Options& options, const Topic& topic, const std::vector<const PartitionGroup*>& groups);
  Request request(std::int64_t sequence) override;
  Result<Counts> check(std::int64_t sequence, BytesView body) override;

 private:
  const Topic& topic_;
  bool is_tailing_;
  std::vector<protocol::FetchRequest> requests_;  // one per group, with the next offsets
  ByteVector encoded_;
  protocol::FetchResponse response_;
};

}  // namespace cordwood::bench
