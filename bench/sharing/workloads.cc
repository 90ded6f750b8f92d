#include "bench/sharing/workloads.h"

#include <vector>

#include "base/check.h"
#include "bench/measuring.h"
#include "client/connection.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"
#include "security/tls/tls_context.h"

namespace cordwood::bench::sharing {
namespace {

using protocol::ErrorCode;

constexpr const char* kTopic = "sharing";
constexpr std::int32_t kTimeoutMs = 120'000;
constexpr std::int16_t kProduceVersion = 12;
constexpr std::int16_t kFetchVersion = 17;

void expect_success(ErrorCode code, std::string_view request) {
  if (code == ErrorCode::NONE) return;
  must(Result<void>(Error{Errc::io, fmt::format("{} failed with {}", request, protocol::name_of(code))}));
}

// Repeats `attempt` until it returns NONE, for requests that fail while a topic or coordinator is being set up.
template <class Attempt>
void retry(client::Connection& connection, std::string_view request, Attempt attempt) {
  const SystemClock clock;
  const MonotonicNs deadline = clock.monotonic() + to_ns(DurationMs{kTimeoutMs});
  for (ErrorCode code = attempt(); code != ErrorCode::NONE; code = attempt()) {
    if (clock.monotonic() > deadline) expect_success(code, request);
    must(connection.wait_readable(DurationMs{10}));  // a pause, because no response is due
  }
}

// The broker assigns connections to its loops in turn, so connections i and i + loops are on the same loop.
class Connector {
 public:
  explicit Connector(const WorkloadOptions& options) : port_(options.port) {
    if (options.ca_file.empty()) return;
    security::Settings settings;
    settings.set("ssl.truststore.type", "PEM");
    settings.set("ssl.truststore.location", options.ca_file);
    tls_ = must(security::TlsContext::for_client(settings, {around_.fs, around_.clock, around_.logger}));
  }

  // Returns when the broker has accepted the connection, so that the order of the connections is certain.
  client::Connection connect(std::string client_id) const {
    client::Connection connection =
        must(client::Connection::open("127.0.0.1", port_, {kTimeoutMs}, std::move(client_id)));
    if (tls_) must(connection.start_tls({tls_, "127.0.0.1"}));
    const auto response = must(connection.call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, 0));
    expect_success(response->error_code, "ApiVersions");
    return connection;
  }

 private:
  std::uint16_t port_;
  Surroundings around_;
  std::shared_ptr<const security::TlsContext> tls_;
};

// Broker 1 leads every partition.
Uuid create_topic(client::Connection& admin, const WorkloadOptions& options) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic = {.name = kTopic, .num_partitions = -1, .replication_factor = -1};
  for (int partition = 0; partition < options.partitions; ++partition) {
    auto& assignment = topic.assignments.emplace_back();
    assignment.partition_index = partition;
    for (int broker = 1; broker <= options.replicas; ++broker) assignment.broker_ids.push_back(broker);
  }
  for (const auto& [name, value] : options.topic_settings) topic.configs.push_back({name, value});
  const auto response = must(admin.call<protocol::CreateTopicsResponse>(request, 7));
  expect_success(response->topics.at(0).error_code, "CreateTopics");
  return response->topics.at(0).topic_id;
}

void set_default_quotas(client::Connection& admin) {
  constexpr double kUnreachable = 1e12;
  protocol::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({"client-id", std::nullopt});
  for (const char* key : {"producer_byte_rate", "consumer_byte_rate", "request_percentage"}) {
    entry.ops.push_back({key, kUnreachable});
  }
  const auto response = must(admin.call<protocol::AlterClientQuotasResponse>(request, 1));
  expect_success(response->entries.at(0).error_code, "AlterClientQuotas");
}

class Producer {
 public:
  Producer(client::Connection connection, std::int64_t producer_id, int partition)
      : connection_(std::move(connection)), producer_id_(producer_id), partition_(partition) {}

  void send(const std::string& value) {
    record::BatchBuilder builder({.producer_id = producer_id_, .producer_epoch = 0, .base_sequence = sequence_++});
    builder.add(SystemClock().now(), {}, as_bytes(value));
    const ByteVector batch = builder.build();
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = kTimeoutMs;
    auto& topic = request.topic_data.emplace_back();
    topic.name = kTopic;
    topic.partition_data.push_back({partition_, protocol::Records{batch, {}}});
    must(connection_.send(request, kProduceVersion));
  }

  void receive() {
    const auto response = must(connection_.receive<protocol::ProduceResponse>(kProduceVersion));
    expect_success(response->responses.at(0).partition_responses.at(0).error_code, "Produce");
  }

 private:
  client::Connection connection_;
  std::int64_t producer_id_;
  int partition_;
  std::int32_t sequence_ = 0;
};

class Consumer {
 public:
  Consumer(client::Connection connection, Uuid topic_id, int partition) : connection_(std::move(connection)) {
    request_.session_epoch = 0;
    auto& topic = request_.topics.emplace_back();
    topic.topic_id = topic_id;
    topic.partitions.push_back({.partition = partition, .partition_max_bytes = 1 * MiB});
    // This opens the session, as soon as the broker leads the partition.
    retry(connection_, "Fetch", [&] {
      const auto response = must(connection_.call<protocol::FetchResponse>(request_, kFetchVersion));
      request_.session_id = response->session_id;
      return response->responses.at(0).partitions.at(0).error_code;
    });
    CHECK(request_.session_id != 0, "the broker opened no fetch session");
    request_.min_bytes = 1;
    request_.max_wait_ms = kTimeoutMs;
  }

  void send(std::int64_t offset) {
    ++request_.session_epoch;
    request_.topics.at(0).partitions.at(0).fetch_offset = offset;
    must(connection_.send(request_, kFetchVersion));
  }

  void receive() {
    const auto response = must(connection_.receive<protocol::FetchResponse>(kFetchVersion));
    expect_success(response->error_code, "Fetch");
    const auto& fetched = response->responses.at(0).partitions.at(0);
    expect_success(fetched.error_code, "Fetch");
    CHECK(fetched.records && !fetched.records->bytes.empty(), "a fetch returned no records");
  }

 private:
  client::Connection connection_;
  protocol::FetchRequest request_;
};

class RecordWorkload final : public Workload {
 public:
  explicit RecordWorkload(const WorkloadOptions& options)
      : connector_(options),
        value_(static_cast<std::size_t>(options.record_bytes), 'v'),
        records_per_round_(options.loops / options.partitions) {
    client::Connection admin = connector_.connect("admin");
    const Uuid topic_id = create_topic(admin, options);
    if (options.has_quotas) set_default_quotas(admin);
    // A cluster's followers connect too, which can change the loop of a client but not the kinds of sharing.
    for (int i = 0; i < options.loops; ++i) {
      producers_.emplace_back(connector_.connect(fmt::format("client-{}", i)), i, i % options.partitions);
    }
    for (int i = 0; i < options.loops; ++i) {
      consumers_.emplace_back(connector_.connect(fmt::format("client-{}", i)), topic_id,
                              (i + options.consumer_shift) % options.partitions);
    }
    if (options.consumer_shift == 0 || records_per_round_ != 1) return;
    // These consumers would move to their producers' loops. A connection stays while it has a request in progress.
    for (Consumer& consumer : consumers_) consumer.send(next_fetch_offset_);
    ++next_fetch_offset_;
  }

  int run_round() override {
    for (Consumer& consumer : consumers_) consumer.send(next_fetch_offset_);
    for (Producer& producer : producers_) producer.send(value_);
    for (Producer& producer : producers_) producer.receive();
    for (Consumer& consumer : consumers_) consumer.receive();
    next_fetch_offset_ += records_per_round_;
    return static_cast<int>(producers_.size() + consumers_.size());
  }

 private:
  Connector connector_;
  std::string value_;
  std::int64_t records_per_round_;  // in each partition
  std::int64_t next_fetch_offset_ = 0;
  std::vector<Producer> producers_;
  std::vector<Consumer> consumers_;
};

class CommitWorkload final : public Workload {
 public:
  explicit CommitWorkload(const WorkloadOptions& options) : connector_(options) {
    client::Connection admin = connector_.connect("admin");
    create_topic(admin, options);
    request_.group_id = "group";
    request_.topics.push_back({.name = kTopic, .partitions = {{}}});
    retry(admin, "FindCoordinator", [&] {
      const protocol::FindCoordinatorRequest request{.key = request_.group_id};
      return must(admin.call<protocol::FindCoordinatorResponse>(request, 3))->error_code;
    });
    retry(admin, "OffsetCommit", [&] {
      must(admin.send(request_, kCommitVersion));
      return receive(admin);
    });
    for (int i = 0; i < options.loops; ++i) connections_.push_back(connector_.connect(fmt::format("client-{}", i)));
  }

  int run_round() override {
    for (client::Connection& connection : connections_) {
      ++request_.topics.at(0).partitions.at(0).committed_offset;
      must(connection.send(request_, kCommitVersion));
    }
    for (client::Connection& connection : connections_) expect_success(receive(connection), "OffsetCommit");
    return static_cast<int>(connections_.size());
  }

 private:
  static constexpr std::int16_t kCommitVersion = 9;

  static ErrorCode receive(client::Connection& connection) {
    return must(connection.receive<protocol::OffsetCommitResponse>(kCommitVersion))
        ->topics.at(0)
        .partitions.at(0)
        .error_code;
  }

  Connector connector_;
  protocol::OffsetCommitRequest request_;
  std::vector<client::Connection> connections_;
};

class ConnectionWorkload final : public Workload {
 public:
  explicit ConnectionWorkload(const WorkloadOptions& options) : connector_(options), loops_(options.loops) {}

  int run_round() override {
    for (int i = 0; i < loops_; ++i) connector_.connect("client");
    return loops_;
  }

 private:
  Connector connector_;
  int loops_;
};

}  // namespace

std::unique_ptr<Workload> make_record_workload(const WorkloadOptions& options) {
  return std::make_unique<RecordWorkload>(options);
}

std::unique_ptr<Workload> make_commit_workload(const WorkloadOptions& options) {
  return std::make_unique<CommitWorkload>(options);
}

std::unique_ptr<Workload> make_connection_workload(const WorkloadOptions& options) {
  return std::make_unique<ConnectionWorkload>(options);
}

}  // namespace cordwood::bench::sharing
