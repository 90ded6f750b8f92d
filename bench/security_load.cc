// The load for bench/security.py. It speaks the wire protocol directly, so that no client library's work is measured.
//
//   security_load PORT TOPIC produce MEGABYTES [CA]   batches of 16 records of 1 KB, five in flight
//   security_load PORT TOPIC fetch MEGABYTES [CA]     fetches of 1 MiB from offset 0, starting over at the log end
//   security_load PORT TOPIC small REQUESTS [CA]      produces of one record of 100 bytes, five in flight
//
// Each of the topic's four partitions has a connection and a thread. With CA, a PEM file, the connections use TLS.
#include <boost/lexical_cast.hpp>
#include <string>
#include <thread>
#include <vector>

#include "base/log.h"
#include "client/connection.h"
#include "io/file_system.h"
#include "measuring.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"
#include "security/tls/tls_context.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

constexpr int kPartitions = 4;
constexpr int kMaxInFlight = 5;
constexpr std::int16_t kProduceVersion = 11;
constexpr std::int16_t kFetchVersion = 12;
constexpr int kRecordsPerBatch = 16;
constexpr int kLargeRecordBytes = 1000;
constexpr int kSmallRecordBytes = 100;

struct Target {
  std::uint16_t port = 0;
  std::string topic;
  std::shared_ptr<const security::TlsContext> tls;
};

void expect_success(ErrorCode code) {
  if (code != ErrorCode::NONE) must(Result<void>(Error{Errc::io, std::string(protocol::name_of(code))}));
}

client::Connection connect(const Target& target) {
  client::Connection connection = must(client::Connection::open("127.0.0.1", target.port, {60'000}));
  if (target.tls) must(connection.start_tls(*target.tls, "127.0.0.1"));
  return connection;
}

ByteVector make_batch(int records, std::size_t record_bytes) {
  record::BatchBuilder builder({});
  const std::string value(record_bytes, 'v');
  for (int i = 0; i < records; ++i) builder.add(SystemClock().now(), {}, as_bytes(value));
  return builder.build();
}

void produce(const Target& target, int partition, const ByteVector& batch, std::int64_t count) {
  client::Connection connection = connect(target);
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

// All batches of the partition must be like `batch`.
void fetch(const Target& target, int partition, const ByteVector& batch, std::int64_t count) {
  client::Connection connection = connect(target);
  protocol::FetchRequest request;
  request.topics.emplace_back().topic = target.topic;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition = partition;
  wanted.partition_max_bytes = 1 * MiB;
  while (count > 0) {
    const auto response = must(connection.call<protocol::FetchResponse>(request, kFetchVersion));
    const auto& fetched = response->responses.at(0).partitions.at(0);
    expect_success(fetched.error_code);
    const std::int64_t batches = fetched.records ? std::ssize(fetched.records->bytes) / std::ssize(batch) : 0;
    if (batches == 0) must(Result<void>(Error{Errc::io, "the partition is empty"}));
    count -= batches;
    wanted.fetch_offset = (wanted.fetch_offset + batches * kRecordsPerBatch) % fetched.high_watermark;
  }
}

int run(const std::vector<std::string>& arguments) {
  if (arguments.size() < 4 || (arguments[2] != "produce" && arguments[2] != "fetch" && arguments[2] != "small")) {
    fmt::print(stderr, "usage: security_load PORT TOPIC produce|fetch|small AMOUNT [CA]\n");
    return 2;
  }
  io::PosixFileSystem fs;
  const SystemClock clock;
  StderrLogger logger(clock);
  Target target{boost::lexical_cast<std::uint16_t>(arguments[0]), arguments[1], nullptr};
  if (arguments.size() > 4) {
    security::Settings settings;
    settings.set("ssl.truststore.type", "PEM");
    settings.set("ssl.truststore.location", arguments[4]);
    target.tls = must(security::TlsContext::for_client(settings, {fs, clock, logger}));
  }
  const bool is_small = arguments[2] == "small";
  const ByteVector batch =
      is_small ? make_batch(1, kSmallRecordBytes) : make_batch(kRecordsPerBatch, kLargeRecordBytes);
  const auto amount = boost::lexical_cast<std::int64_t>(arguments[3]);
  const std::int64_t count = (is_small ? amount : amount * 1'000'000 / std::ssize(batch)) / kPartitions;
  const auto load = arguments[2] == "fetch" ? fetch : produce;
  std::vector<std::jthread> threads;
  threads.reserve(kPartitions);
  for (int partition = 0; partition < kPartitions; ++partition) {
    threads.emplace_back([&, partition] { load(target, partition, batch, count); });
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
