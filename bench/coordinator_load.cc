// The load for bench/coordinators.py. It speaks the wire protocol directly, so that no client library's work is
// measured.
//
//   coordinator_load PORT transactions SECONDS   64 producers; each transaction writes one record and commits
//   coordinator_load PORT commits SECONDS        64 groups; each request commits one offset
//   coordinator_load PORT latency COUNT          the time from sending EndTxn until a waiting reader has the record
//   coordinator_load PORT populate COUNT         that many consumer groups and transactional ids
//
// The topic "load" must exist with 8 partitions. The result is one line of JSON.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/lexical_cast/try_lexical_convert.hpp>
#include <string>
#include <thread>
#include <vector>

#include "client/connection.h"
#include "measuring.h"
#include "protocol/messages/consumer_group_heartbeat.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

constexpr const char* kTopic = "load";
constexpr int kPartitions = 8;
constexpr int kClients = 64;

MonotonicNs now() {
  return SystemClock().monotonic();
}

// Repeats `attempt` while it returns a retriable error, and ends the program on any other error.
template <class Attempt>
void retry(const char* what, Attempt attempt) {
  const auto deadline = now() + to_ns({60'000});
  for (ErrorCode code = attempt(); code != ErrorCode::NONE; code = attempt()) {
    if (!protocol::is_retriable(code) || now() > deadline) {
      must(Result<void>(Error{Errc::io, fmt::format("{}: {}", what, protocol::name_of(code))}));
    }
    ::usleep(20'000);  // the Java client's backoff for CONCURRENT_TRANSACTIONS
  }
}

class Client {
 public:
  Client(std::uint16_t port, int number)
      : connection_(must(client::Connection::open("127.0.0.1", port, {60'000}))), partition_(number % kPartitions) {}

  // The first request of each key type creates its internal topic.
  void find_coordinators() {
    for (const int key_type : {0, 1}) {
      protocol::FindCoordinatorRequest request;
      request.key_type = static_cast<std::int8_t>(key_type);
      request.coordinator_keys = {"any"};
      retry("FindCoordinator",
            [&] { return call<protocol::FindCoordinatorResponse>(request, 4)->coordinators.at(0).error_code; });
    }
  }

  void init_producer(const std::string& transactional_id) {
    transactional_id_ = transactional_id;
    protocol::InitProducerIdRequest request;
    request.transactional_id = transactional_id;
    request.transaction_timeout_ms = 60'000;
    retry("InitProducerId", [&] { return take_producer(*call<protocol::InitProducerIdResponse>(request, 5)); });
  }

  // Begins a transaction with one record of 100 bytes (KIP-890), and returns the record's offset.
  std::int64_t produce() {
    record::BatchOptions options;
    options.producer_id = producer_id_;
    options.producer_epoch = producer_epoch_;
    options.base_sequence = 0;
    options.transactional = true;
    record::BatchBuilder builder(options);
    builder.add(SystemClock().now(), {}, as_bytes(std::string(100, 'v')));
    const ByteVector batch = builder.build();
    protocol::ProduceRequest request;
    request.transactional_id = transactional_id_;
    request.acks = -1;
    request.timeout_ms = 30'000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = kTopic;
    topic.partition_data.push_back({partition_, protocol::Records{batch, {}}});
    std::int64_t offset = -1;
    retry("Produce", [&] {
      const auto response = call<protocol::ProduceResponse>(request, 12);
      const auto& partition = response->responses.at(0).partition_responses.at(0);
      offset = partition.base_offset;
      return partition.error_code;
    });
    return offset;
  }

  void commit_transaction() {
    send_commit();
    receive_commit();
  }
  void send_commit() { must(connection_.send(commit_request(), 5)); }
  void receive_commit() {
    if (take_producer(*must(connection_.receive<protocol::EndTxnResponse>(5))) == ErrorCode::NONE) return;
    retry("EndTxn", [&] { return take_producer(*call<protocol::EndTxnResponse>(commit_request(), 5)); });
  }

  void send_committed_fetch(std::int64_t offset) {
    protocol::FetchRequest request;
    request.max_wait_ms = 30'000;
    request.min_bytes = 1;
    request.isolation_level = 1;
    auto& topic = request.topics.emplace_back();
    topic.topic = kTopic;
    auto& partition = topic.partitions.emplace_back();
    partition.partition = partition_;
    partition.fetch_offset = offset;
    partition.partition_max_bytes = 1 << 20;
    must(connection_.send(request, 12));
  }
  bool receive_records() {
    const auto response = must(connection_.receive<protocol::FetchResponse>(12));
    const auto& records = response->responses.at(0).partitions.at(0).records;
    return records && records->size() > 0;
  }

  // Joins `group` as its only member (KIP-848), and returns the member epoch.
  std::int32_t join(const std::string& group) {
    protocol::ConsumerGroupHeartbeatRequest request;
    request.group_id = group;
    request.member_id = "member-of-" + group;
    request.rebalance_timeout_ms = 300'000;
    request.subscribed_topic_names = std::vector<std::string>{kTopic};
    request.topic_partitions.emplace();
    std::int32_t epoch = 0;
    retry("ConsumerGroupHeartbeat", [&] {
      const auto response = call<protocol::ConsumerGroupHeartbeatResponse>(request, 1);
      epoch = response->member_epoch;
      return response->error_code;
    });
    return epoch;
  }

  void commit_offset(const std::string& group, std::int32_t epoch, std::int64_t offset) {
    protocol::OffsetCommitRequest request;
    request.group_id = group;
    request.member_id = "member-of-" + group;
    request.generation_id_or_member_epoch = epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = kTopic;
    topic.partitions.emplace_back().committed_offset = offset;
    retry("OffsetCommit",
          [&] { return call<protocol::OffsetCommitResponse>(request, 9)->topics.at(0).partitions.at(0).error_code; });
  }

 private:
  template <class Response, class Request>
  client::Answer<Response> call(const Request& request, std::int16_t version) {
    return must(connection_.call<Response>(request, version));
  }

  template <class Response>
  ErrorCode take_producer(const Response& response) {
    if (response.error_code != ErrorCode::NONE) return response.error_code;
    producer_id_ = response.producer_id;
    producer_epoch_ = response.producer_epoch;
    return ErrorCode::NONE;
  }

  protocol::EndTxnRequest commit_request() const {
    protocol::EndTxnRequest request;
    request.transactional_id = transactional_id_;
    request.producer_id = producer_id_;
    request.producer_epoch = producer_epoch_;
    request.committed = true;
    return request;
  }

  client::Connection connection_;
  std::int32_t partition_;
  std::string transactional_id_;
  std::int64_t producer_id_ = -1;
  std::int16_t producer_epoch_ = -1;
};

// Runs `work(client, number)` on kClients threads, and prints the sum of the operations that they return.
template <class Work>
void run_clients(std::uint16_t port, Work work) {
  std::atomic<std::int64_t> operations = 0;
  std::vector<std::jthread> threads;
  for (int number = 0; number < kClients; ++number) {
    threads.emplace_back([&, number] {
      Client client(port, number);
      operations += work(client, number);
    });
  }
  threads.clear();
  fmt::print("{{\"operations\": {}}}\n", operations.load());
}

void run_transactions(std::uint16_t port, MonotonicNs end) {
  run_clients(port, [&](Client& client, int number) {
    client.init_producer(fmt::format("producer-{}", number));
    std::int64_t count = 0;
    for (; now() < end; ++count) {
      client.produce();
      client.commit_transaction();
    }
    return count;
  });
}

void run_commits(std::uint16_t port, MonotonicNs end) {
  run_clients(port, [&](Client& client, int number) {
    const std::string group = fmt::format("group-{}", number);
    const std::int32_t epoch = client.join(group);
    std::int64_t count = 0;
    for (; now() < end; ++count) client.commit_offset(group, epoch, count);
    return count;
  });
}

void populate(std::uint16_t port, int total) {
  run_clients(port, [&](Client& client, int number) {
    std::int64_t count = 0;
    for (int id = number; id < total; id += kClients, ++count) {
      const std::string name = fmt::format("application-{}", id);
      client.commit_offset(name, client.join(name), 1);
      client.init_producer(name);
      client.produce();
      client.commit_transaction();
    }
    return count;
  });
}

void measure_latency(std::uint16_t port, int count) {
  Client producer(port, 0);
  Client reader(port, 0);
  producer.init_producer("latency");
  std::vector<double> times_us;
  for (int i = 0; i < count; ++i) {
    const std::int64_t offset = producer.produce();
    reader.send_committed_fetch(offset);
    ::usleep(1000);  // so that the fetch is waiting in the broker
    const auto start = now();
    producer.send_commit();
    while (!reader.receive_records()) reader.send_committed_fetch(offset);
    times_us.push_back(static_cast<double>((now() - start).value) / 1e3);
    producer.receive_commit();
    ::usleep(1000);  // so that the transaction is complete before the next
  }
  std::ranges::sort(times_us);
  fmt::print("{{\"p50_us\": {:.1f}, \"p99_us\": {:.1f}}}\n", times_us[times_us.size() / 2],
             times_us[times_us.size() * 99 / 100]);
}

int run(std::uint16_t port, const std::string& load, int amount) {
  Client(port, 0).find_coordinators();
  const auto end = now() + to_ns({amount * std::int64_t{1000}});
  if (load == "transactions") {
    run_transactions(port, end);
  } else if (load == "commits") {
    run_commits(port, end);
  } else if (load == "latency") {
    measure_latency(port, amount);
  } else if (load == "populate") {
    populate(port, amount);
  } else {
    fmt::print(stderr, "no such load: {}\n", load);
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  std::uint16_t port = 0;
  int amount = 0;
  if (argc != 4 || !boost::conversion::try_lexical_convert(argv[1], port) ||
      !boost::conversion::try_lexical_convert(argv[3], amount) || amount <= 0) {
    fmt::print(stderr, "usage: coordinator_load PORT transactions|commits|latency|populate AMOUNT\n");
    return 2;
  }
  return cordwood::bench::run(port, argv[2], amount);
}
