// The load for bench/security.py. It speaks the wire protocol directly, so that no client library's work is measured.
//
//   security_load PORT TOPIC REQUESTS   produces of one record of 100 bytes, five in flight
//
// Each of the topic's four partitions has a connection and a thread.
#include <boost/lexical_cast.hpp>
#include <string>
#include <thread>
#include <vector>

#include "client/connection.h"
#include "measuring.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

constexpr int kPartitions = 4;
constexpr int kMaxInFlight = 5;
constexpr std::int16_t kProduceVersion = 11;
constexpr int kRecordBytes = 100;

struct Target {
  std::uint16_t port = 0;
  std::string topic;
};

void expect_success(ErrorCode code) {
  if (code != ErrorCode::NONE) must(Result<void>(Error{Errc::io, std::string(protocol::name_of(code))}));
}

ByteVector make_batch() {
  record::BatchBuilder builder({});
  const std::string value(kRecordBytes, 'v');
  builder.add(SystemClock().now(), {}, as_bytes(value));
  return builder.build();
}

void produce(const Target& target, int partition, const ByteVector& batch, std::int64_t count) {
  client::Connection connection = must(client::Connection::open("127.0.0.1", target.port, {60'000}));
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 30'000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = target.topic;
  topic.partition_data.push_back({partition, protocol::Records{batch, {}}});
  for (std::int64_t step = 0; step < count + kMaxInFlight; ++step) {
    if (step >= kMaxInFlight) {
      const auto response = must(connection.receive<protocol::ProduceResponse>(kProduceVersion));
      expect_success(response->responses.at(0).partition_responses.at(0).error_code);
    }
    if (step < count) must(connection.send(request, kProduceVersion));
  }
}

int run(const std::vector<std::string>& arguments) {
  if (arguments.size() != 3) {
    fmt::print(stderr, "usage: security_load PORT TOPIC REQUESTS\n");
    return 2;
  }
  const Target target{boost::lexical_cast<std::uint16_t>(arguments[0]), arguments[1]};
  const ByteVector batch = make_batch();
  const std::int64_t count = boost::lexical_cast<std::int64_t>(arguments[2]) / kPartitions;
  std::vector<std::jthread> threads;
  threads.reserve(kPartitions);
  for (int partition = 0; partition < kPartitions; ++partition) {
    threads.emplace_back([&, partition] { produce(target, partition, batch, count); });
  }
  return 0;
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  try {
    return cordwood::bench::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "security_load: %s\n", error.what());
    return 2;
  }
}
