// The requests that a connection sends, and the checks of their responses.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "batches.h"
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
};

// Divides the topic into groups, and returns those of one connection. With more connections than groups, neighbouring
// connections share a group, so that several of the broker's threads write to it.
std::vector<PartitionGroup> groups_of(std::int64_t connection, const Options& options, const Topic& topic);

// A client cycles through its groups. Thread safety: one thread.
class Client {
 public:
  virtual ~Client() = default;
  virtual Api api() const = 0;
  // Appends the body of a request, and returns the size of the batches in it. `sequence` counts the requests from 0.
  virtual std::int64_t write_request(std::int64_t sequence, ByteWriter& out) = 0;
  // Fails unless `body` is a complete and successful response to that request.
  virtual Result<Counts> check(std::int64_t sequence, BytesView body) = 0;
};

// An idempotent producer. Checks that every partition is acknowledged, at an offset beyond this producer's previous
// batch. A broker that took a batch for a retry would return an earlier offset.
class Producer final : public Client {
 public:
  // `batches` must outlive the producer.
  Producer(ProducerIdentity identity, std::span<const PreparedBatch> batches, const Topic& topic,
           std::span<const PartitionGroup> groups);
  Api api() const override;
  std::int64_t write_request(std::int64_t sequence, ByteWriter& out) override;
  Result<Counts> check(std::int64_t sequence, BytesView body) override;

 private:
  struct Target {
    PartitionGroup group;
    std::vector<std::int64_t> min_offsets;
    std::int64_t records_sent = 0;  // to each partition
  };
  const PreparedBatch& batch_for(std::int64_t sequence, std::int32_t partition) const;

  ProducerIdentity identity_;
  std::span<const PreparedBatch> batches_;
  Uuid topic_id_;
  std::vector<Target> targets_;
};

// Fetches without a session, as librdkafka does. Checks that the batches have consecutive offsets, and verifies the
// checksum of each partition's last batch in every response.
class Consumer final : public Client {
 public:
  // In Mode::latency it waits at the log end. Otherwise it reads from the log start, over and over.
  Consumer(const Options& options, const Topic& topic, std::span<const PartitionGroup> groups);
  Api api() const override;
  std::int64_t write_request(std::int64_t sequence, ByteWriter& out) override;
  Result<Counts> check(std::int64_t sequence, BytesView body) override;

 private:
  const Topic& topic_;
  bool is_tailing_;
  std::vector<protocol::FetchRequest> requests_;  // one per group, with the next offsets
  protocol::FetchResponse response_;
};

}  // namespace cordwood::bench
