// A follower with real logs in memory, and leaders whose responses the test writes.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/replication/follower/fetcher_context.h"
#include "broker/replication/follower/replica_fetchers.h"
#include "io/faulty_file_system.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "storage/log_testing.h"

namespace cordwood::broker::follower_testing {

inline ByteVector flatten(const protocol::Payload& payload) {
  ByteVector bytes;
  for (const protocol::Payload::Piece& piece : payload.pieces) {
    bytes.insert(bytes.end(), std::get<ByteVector>(piece).begin(), std::get<ByteVector>(piece).end());
  }
  return bytes;
}

// Keeps the outstanding requests by the port that they were sent to. All loops run on `executor`.
class ScriptedNetwork final : public protocol::Network {
 public:
  struct Request {
    const void* connection = nullptr;
    std::string client_id;
    std::int16_t api_key = 0;
    std::int16_t version = 0;
    ByteVector body;
    protocol::ClientConnection::Done done;
  };

  explicit ScriptedNetwork(const Clock& clock) : executor(clock) {}
  Result<std::unique_ptr<protocol::ClientLoop>> start_loop(std::string_view /*name*/) override {
    if (rejects_loops) return Error{Errc::io, "too many open files"};
    return std::unique_ptr<protocol::ClientLoop>(std::make_unique<Loop>(*this));
  }

  ManualExecutor executor;
  bool rejects_loops = false;
  std::map<std::uint16_t, std::deque<Request>> outstanding;

 private:
  class Connection final : public protocol::ClientConnection {
   public:
    Connection(std::deque<Request>& queue, std::string client_id) : queue_(queue), client_id_(std::move(client_id)) {}
    ~Connection() override {
      std::erase_if(queue_, [this](const Request& request) { return request.connection == this; });
    }
    void send(std::int16_t api_key, std::int16_t version, protocol::Payload body, DurationMs /*timeout*/,
              Done done) override {
      queue_.push_back({this, client_id_, api_key, version, flatten(body), std::move(done)});
    }

   private:
    std::deque<Request>& queue_;
    const std::string client_id_;
  };

  class Loop final : public protocol::ClientLoop {
   public:
    explicit Loop(ScriptedNetwork& network) : network_(network) {}
    void post(std::function<void()> function) override { network_.executor.post(guard(std::move(function))); }
    TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
      return network_.executor.schedule(deadline, guard(std::move(function)));
    }
    void cancel(TimerId id) override { network_.executor.cancel(id); }
    std::unique_ptr<protocol::ClientConnection> connect(protocol::NodeAddress address, std::string client_id) override {
      return std::make_unique<Connection>(network_.outstanding[address.port], std::move(client_id));
    }
    void stop() override { *is_stopped_ = true; }

   private:
    std::function<void()> guard(std::function<void()> function) const {
      return [is_stopped = is_stopped_, function = std::move(function)] {
        if (!*is_stopped) function();
      };
    }
    ScriptedNetwork& network_;
    const std::shared_ptr<bool> is_stopped_ = std::make_shared<bool>(false);
  };
};

// This broker is node 1. Brokers 2 and 3 listen on the ports 2 and 3.
class FollowerTest : public testing::Test {
 protected:
  static constexpr NodeId kUs{1};
  static constexpr Uuid kTopicId{7, 7};
  static constexpr std::int32_t kSessionId = 42;

  FollowerTest() {
    world.fs = &disk;
    config.node_id = kUs;
    image.features["metadata.version"] = 33;
    for (const std::uint16_t id : std::initializer_list<std::uint16_t>{1, 2, 3}) {
      image.brokers[NodeId{id}] = {.id = NodeId{id}, .epoch = 100 + id, .endpoints = {{"PLAINTEXT", "localhost", id}}};
    }
  }

  // Starts the broker's parts on the current disk, with the current image.
  void start() {
    fetchers.reset();
    table.reset();
    logs.reset();
    logs = storage::LogManager::open(world.environment(), {.log_dirs = {"/d"}}).value();
    logs->format("cluster", kUs).value();
    logs->load({.config_of = [](const std::string&) { return storage::LogConfig(); }}).value();
    table = std::make_unique<PartitionTable>(
        kUs, *logs, [](const metadata::Image&, const std::string&) { return storage::LogConfig(); }, world.logger,
        PartitionTable::Deployment::cluster_member);
    quota = std::make_unique<ReplicationQuota>("follower", config, world.clock);
    fetchers = std::make_unique<ReplicaFetchers>(
        FetcherContext{config, world.clock, world.logger, network, *logs, *table, *quota, [] { return 101; },
                       [](const storage::PartitionLog&, const Error&) {}, network.executor, &disk});
    published = nullptr;
    publish();
  }

  void publish() {
    const auto before = std::exchange(published, std::make_shared<const metadata::Image>(image));
    if (before) {
      const metadata::ImageDelta delta = metadata::compare_images(*before, *published);
      quota->apply({*before, published, delta});
      table->apply({*before, published, delta});
      fetchers->apply({*before, published, delta});
    } else {
      quota->on_image(image);
      table->begin_with(published);
      fetchers->on_image(published);
    }
    network.executor.run_ready();
  }

  static metadata::PartitionState led_by(std::optional<int> leader, std::int32_t epoch) {
    metadata::PartitionState state{.replicas = {{1}, {2}, {3}}, .isr = {{1}, {2}, {3}}, .leader_epoch = epoch};
    if (leader) state.leader = NodeId{*leader};
    state.partition_epoch = epoch;
    return state;
  }
  // Changes a partition of the topic "t" in `image`. Another id replaces the topic.
  void set_partition(int partition, const metadata::PartitionState& state, Uuid id = kTopicId) {
    const auto old = image.topic(id);
    auto topic = std::make_shared<metadata::TopicState>(old ? *old : metadata::TopicState{"t", id, {}});
    topic->partitions[PartitionId{partition}] = state;
    image.topics = {{"t", topic}};
    image.topics_by_id = {{id, topic}};
  }
  storage::PartitionLog& log(int partition = 0) { return *table->find("t", PartitionId{partition})->log(); }
  void pass(DurationMs time) {
    world.clock.advance(time);
    network.executor.run_ready();
  }

  bool has_request(std::uint16_t leader = 2) { return !network.outstanding[leader].empty(); }
  // The oldest outstanding request to that leader.
  template <class Request = protocol::FetchRequest>
  Request request(std::uint16_t leader = 2) {
    const ScriptedNetwork::Request& sent = network.outstanding[leader].at(0);
    EXPECT_EQ(sent.api_key, Request::kApiKey);
    protocol::Decoder decoder(sent.body, Request::form(sent.version));
    Request decoded;
    decode(decoded, decoder, sent.version);
    EXPECT_TRUE(decoder.ok());
    return decoded;
  }
  template <class Response>
  void send_response(const Response& response, std::uint16_t leader = 2) {
    const ScriptedNetwork::Request sent = take_request(leader);
    const ByteVector bytes = flatten(protocol::encode_body(response, sent.version));
    sent.done(protocol::ResponseBody{nullptr, bytes});
  }
  void respond(std::vector<protocol::FetchResponse::Partition> partitions, std::uint16_t leader = 2) {
    send_response(protocol::FetchResponse{.session_id = kSessionId,
                                          .responses = {{.topic_id = kTopicId, .partitions = std::move(partitions)}}},
                  leader);
  }
  void fail_request(std::uint16_t leader = 2) { take_request(leader).done(Error{Errc::io, "connection refused"}); }

  storage::testing_support::World world;
  io::FaultyFileSystem disk{*world.memory};
  Config config;
  ScriptedNetwork network{world.clock};
  metadata::Image image;
  std::shared_ptr<const metadata::Image> published;
  std::unique_ptr<storage::LogManager> logs;
  std::unique_ptr<PartitionTable> table;
  std::unique_ptr<ReplicationQuota> quota;
  std::unique_ptr<ReplicaFetchers> fetchers;

 private:
  ScriptedNetwork::Request take_request(std::uint16_t leader) {
    ScriptedNetwork::Request sent = std::move(network.outstanding[leader].at(0));
    network.outstanding[leader].pop_front();
    return sent;
  }
};

}  // namespace cordwood::broker::follower_testing
