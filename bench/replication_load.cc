// The load for bench/replication.py: idempotent produces with acks=all. It speaks the wire protocol directly, so that
// no client library's work is measured.
//
//   replication_load TOPIC throughput MEGABYTES PORT...   batches of 64 KB, five in flight for each partition
//   replication_load TOPIC latency COUNT PORT...          one record of 1 KB at a time for each partition, 1 ms apart
//
// The Nth port is that of the leader of partition N. The result is one line of JSON.
#include <unistd.h>

#include <algorithm>
#include <boost/lexical_cast.hpp>
#include <string>
#include <thread>
#include <vector>

#include "client/connection.h"
#include "measuring.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kProduceVersion = 11;
constexpr int kMaxInFlight = 5;
constexpr int kRecordBytes = 1000;
constexpr int kRecordsPerLargeBatch = 64;
constexpr int kMaxAttempts = 600;

void fail(const char* what, ErrorCode code) {
  must(Result<void>(Error{Errc::io, fmt::format("{}: {}", what, protocol::name_of(code))}));
}

// Writes to one partition over a connection of its own.
class PartitionWriter {
 public:
  PartitionWriter(std::string topic, int partition, std::uint16_t port)
      : connection_(must(client::Connection::open("127.0.0.1", port, {60'000}))),
        topic_(std::move(topic)),
        partition_(partition) {
    until_accepted("InitProducerId", [&] {
      const auto response =
          must(connection_.call<protocol::InitProducerIdResponse>(protocol::InitProducerIdRequest(), 4));
      producer_id_ = ProducerId{response->producer_id};
      return response->error_code;
    });
    // The leader may not have the topic yet.
    until_accepted("Produce", [&] {
      next_sequence_ = 0;
      send(1);
      return receive();
    });
  }

  void write_pipelined(std::int64_t batches) {
    for (std::int64_t step = 0; step < batches + kMaxInFlight; ++step) {
      if (step >= kMaxInFlight) expect_acknowledgement();
      if (step < batches) send(kRecordsPerLargeBatch);
    }
  }

  std::vector<std::int64_t> measure_latencies_ns(std::int64_t count) {
    const SystemClock clock;
    std::vector<std::int64_t> latencies;
    for (std::int64_t i = 0; i < count; ++i) {
      const MonotonicNs began = clock.monotonic();
      send(1);
      expect_acknowledgement();
      latencies.push_back((clock.monotonic() - began).value);
      ::usleep(1000);
    }
    return latencies;
  }

 private:
  template <class Attempt>
  static void until_accepted(const char* what, Attempt attempt) {
    for (int attempts = 1;; ++attempts) {
      const ErrorCode code = attempt();
      if (code == ErrorCode::NONE) return;
      if (!protocol::is_retriable(code) || attempts == kMaxAttempts) fail(what, code);
      ::usleep(100'000);
    }
  }

  void send(int records) {
    record::BatchOptions options;
    options.producer_id = producer_id_.value;
    options.producer_epoch = 0;
    options.base_sequence = next_sequence_;
    record::BatchBuilder builder(options);
    const TimestampMs now = SystemClock().now();
    for (int i = 0; i < records; ++i) builder.add(now, {}, as_bytes(value_));
    next_sequence_ += records;
    const ByteVector batch = builder.build();
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 30'000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = topic_;
    topic.partition_data.push_back({partition_, protocol::Records{batch, {}}});
    must(connection_.send(request, kProduceVersion));
  }

  ErrorCode receive() {
    const auto response = must(connection_.receive<protocol::ProduceResponse>(kProduceVersion));
    return response->responses.at(0).partition_responses.at(0).error_code;
  }

  void expect_acknowledgement() {
    if (const ErrorCode code = receive(); code != ErrorCode::NONE) fail("Produce", code);
  }

  client::Connection connection_;
  std::string topic_;
  int partition_;
  std::string value_ = std::string(kRecordBytes, 'v');
  ProducerId producer_id_{-1};
  std::int32_t next_sequence_ = 0;
};

template <class Work>
void in_parallel(std::vector<PartitionWriter>& writers, Work work) {
  std::vector<std::jthread> threads;
  threads.reserve(writers.size());
  for (PartitionWriter& writer : writers) threads.emplace_back([&writer, &work] { work(writer); });
}

void measure_throughput(std::vector<PartitionWriter>& writers, std::int64_t megabytes) {
  constexpr std::int64_t kBatchBytes = std::int64_t{kRecordBytes} * kRecordsPerLargeBatch;
  const std::int64_t batches = megabytes * 1'000'000 / kBatchBytes / std::ssize(writers);
  const Measured took = measure(
      SystemClock(), [&] { in_parallel(writers, [&](PartitionWriter& writer) { writer.write_pipelined(batches); }); });
  fmt::print("{{\"bytes\": {}, \"wall_s\": {:.4f}}}\n", batches * kBatchBytes * std::ssize(writers), took.wall_s);
}

void measure_latency(std::vector<PartitionWriter>& writers, std::int64_t count) {
  Mutex mu;
  std::vector<std::int64_t> all;
  in_parallel(writers, [&](PartitionWriter& writer) {
    const std::vector<std::int64_t> own = writer.measure_latencies_ns(count);
    const MutexLock lock(mu);
    all.insert(all.end(), own.begin(), own.end());
  });
  report_latencies("acks_all", std::move(all));
}

int run(const std::vector<std::string>& arguments) {
  if (arguments.size() < 4 || (arguments[1] != "throughput" && arguments[1] != "latency")) {
    fmt::print(stderr, "usage: replication_load TOPIC throughput|latency AMOUNT PORT...\n");
    return 2;
  }
  std::vector<PartitionWriter> writers;
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    writers.emplace_back(arguments[0], static_cast<int>(i - 3), boost::lexical_cast<std::uint16_t>(arguments[i]));
  }
  const auto amount = boost::lexical_cast<std::int64_t>(arguments[2]);
  (arguments[1] == "throughput" ? measure_throughput : measure_latency)(writers, amount);
  return 0;
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  try {
    return cordwood::bench::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "replication_load: %s\n", error.what());
    return 2;
  }
}
