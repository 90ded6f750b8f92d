// Replication on real threads, sockets and files while leaders change. It is meant for the sanitizers: the simulation
// checks many more histories, but on one thread.
#include "node/cluster/local_cluster.h"

#include <gtest/gtest.h>
#include <poll.h>
#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <future>
#include <map>
#include <set>
#include <thread>

#include "broker/simulation/requests.h"
#include "io/temporary_directory_testing.h"
#include "net/client/socket_network.h"

namespace cordwood::node::local_cluster_test {
namespace {

namespace requests = broker::simulation;
using protocol::ErrorCode;
using Values = std::set<std::pair<Offset, std::string>>;

constexpr std::int32_t kBrokers = 3;
// A stopped broker keeps its port, so a request to it ends only with this timeout.
constexpr DurationMs kRequestTimeout{1'000};

void pause_briefly() {
  ::poll(nullptr, 0, 2);
}

[[nodiscard]] bool holds_soon(const std::function<bool()>& condition) {
  const SystemClock clock;
  const MonotonicNs deadline = clock.monotonic() + to_ns(DurationMs{120'000});
  while (!condition()) {
    if (clock.monotonic() > deadline) return false;
    pause_briefly();
  }
  return true;
}

// One thread may use it at a time.
class BlockingClient {
 public:
  BlockingClient(protocol::Network& network, const LocalCluster& cluster)
      : loop_(network.start_loop("client").value()), cluster_(cluster) {}
  ~BlockingClient() { loop_->stop(); }
  BlockingClient(const BlockingClient&) = delete;
  BlockingClient& operator=(const BlockingClient&) = delete;

  template <class Response, class Request>
  Result<protocol::Reply<Response>> call(NodeId node, const Request& request, std::int16_t version,
                                         DurationMs timeout = kRequestTimeout) {
    const LocalBroker target = cluster_.brokers().at(static_cast<std::size_t>(node.value - 1));
    if (target.state == LocalBroker::State::stopped) return Error{Errc::closed, "the broker is stopped"};
    const auto port = static_cast<std::uint16_t>(std::stoi(target.address.substr(target.address.rfind(':') + 1)));
    const auto reply = std::make_shared<std::promise<Result<protocol::Reply<Response>>>>();
    auto future = reply->get_future();
    loop_->post([this, node, port, version, timeout, reply, &request] {
      auto& connection = connections_[node];
      if (!connection) connection = loop_->connect({"127.0.0.1", port}, "test");
      protocol::call<Response>(*connection, request, version, timeout,
                               [reply](auto outcome) { reply->set_value(std::move(outcome)); });
    });
    return future.get();
  }

 private:
  const std::unique_ptr<protocol::ClientLoop> loop_;
  const LocalCluster& cluster_;
  std::map<NodeId, std::unique_ptr<protocol::ClientConnection>> connections_;
};

class ThreadedReplicationTest : public testing::Test {
 protected:
  // The threads that start in between inherit the mask. sendfile() raises SIGPIPE when its peer was killed.
  void SetUp() override {
    sigset_t blocked{};
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &blocked, &old_mask_);
    const auto config = broker::Config::from_properties(
        {{"log.dirs", root_ / "data"}, {"listeners", "PLAINTEXT://127.0.0.1:0"}, {"num.network.threads", "2"}},
        logger_);
    cluster_ =
        LocalCluster::bind({&files_, &clock_, &random_, &logger_}, config.value(), {.brokers = kBrokers}).value();
    cluster_->start().value();
  }
  void TearDown() override {
    pthread_sigmask(SIG_SETMASK, &old_mask_, nullptr);
    if (HasFailure()) ADD_FAILURE() << testing::PrintToString(logger_.lines());
  }

  broker::metadata::PartitionState state() const { return *cluster_->image()->partition(orders_); }

  // Returns the writes that were acknowledged.
  Values write_until(const std::stop_token& stop, const std::string& name, requests::Acks acks) {
    BlockingClient client(network_, *cluster_);
    Values written;
    for (int i = 0; !stop.stop_requested(); ++i, pause_briefly()) {
      const std::optional<NodeId> leader = state().leader;
      if (!leader) continue;
      const std::string value = name + std::to_string(i);
      const ByteVector batch = requests::make_batch({value}, clock_.now());
      const auto reply = client.call<protocol::ProduceResponse>(
          *leader, requests::produce_request(orders_, batch, acks), requests::kProduceVersion);
      if (!reply) continue;
      const auto& response = reply->message.responses.at(0).partition_responses.at(0);
      if (response.error_code != ErrorCode::NONE) continue;
      written.emplace(Offset{response.base_offset}, value);
      if (acks == requests::Acks::all) ++acknowledged_;
    }
    return written;
  }

  // One consumer fetch from any replica. It moves `position` past the records that it adds to `values`.
  void read(BlockingClient& client, NodeId node, Offset& position, Values& values) const {
    const auto reply =
        client.call<protocol::FetchResponse>(node, requests::fetch_request(orders_, position), requests::kFetchVersion);
    if (!reply) return;
    const auto& response = reply->message.responses.at(0).partitions.at(0);
    if (response.error_code != ErrorCode::NONE) return;
    const Result<requests::FetchedRecords> fetched = requests::read_fetched_records(response, position);
    ASSERT_TRUE(fetched.has_value()) << fetched.error().message();
    for (const requests::FetchedRecord& record : fetched->records) values.emplace(record.offset, record.value);
    position = fetched->next_offset;
  }

  Values read_until(const std::stop_token& stop) {
    BlockingClient client(network_, *cluster_);
    Values seen;
    std::map<NodeId, Offset> positions;
    for (std::int32_t i = 0; !stop.stop_requested(); ++i, pause_briefly()) {
      const NodeId node{i % kBrokers + 1};
      read(client, node, positions[node], seen);
    }
    return seen;
  }

  bool makes_progress() const {
    const int goal = acknowledged_ + 20;
    return holds_soon([&] { return acknowledged_ >= goal; });
  }

  const TopicPartition orders_{"orders", PartitionId{0}};
  sigset_t old_mask_{};
  io::TemporaryDirectory root_;
  io::PosixFileSystem files_;
  SystemClock clock_;
  SystemRandom random_;
  MemoryLogger logger_;
  net::SocketNetwork network_{clock_, logger_};
  std::unique_ptr<LocalCluster> cluster_;
  std::atomic<int> acknowledged_ = 0;
};

TEST_F(ThreadedReplicationTest, EveryReplicaKeepsWhatWasAcknowledgedOrReadWhileLeadersChange) {
  BlockingClient client(network_, *cluster_);
  const auto created = client.call<protocol::CreateTopicsResponse>(
      NodeId{1}, requests::create_topic_request(orders_.topic, {{1, 2, 3}}, {{"min.insync.replicas", "2"}}),
      protocol::CreateTopicsRequest::kMaxVersion, DurationMs{120'000});
  ASSERT_EQ(created.value().message.topics.at(0).error_code, ErrorCode::NONE);
  ASSERT_TRUE(holds_soon([&] { return cluster_->image()->partition(orders_) != nullptr; }));

  Values first_writes;
  Values second_writes;
  Values committed;
  {
    const std::jthread first(
        [&](const std::stop_token& stop) { first_writes = write_until(stop, "a", requests::Acks::all); });
    const std::jthread second(
        [&](const std::stop_token& stop) { second_writes = write_until(stop, "b", requests::Acks::all); });
    // These writes may be lost. They give an old leader something to truncate.
    const std::jthread third([&](const std::stop_token& stop) { write_until(stop, "c", requests::Acks::leader); });
    const std::jthread reader([&](const std::stop_token& stop) { committed = read_until(stop); });
    for (const BrokerAction fault : {BrokerAction::kill, BrokerAction::stop, BrokerAction::kill}) {
      ASSERT_TRUE(makes_progress());
      broker::metadata::PartitionState before;
      ASSERT_TRUE(holds_soon([&] {
        before = state();
        return before.leader && std::ssize(before.isr) == kBrokers;
      }));
      const NodeId leader = before.leader.value_or(NodeId{-1});
      ASSERT_TRUE(cluster_->run(leader, fault).has_value());
      ASSERT_TRUE(makes_progress());
      ASSERT_TRUE(cluster_->run(leader, BrokerAction::start).has_value());
    }
  }
  committed.merge(first_writes);
  committed.merge(second_writes);

  const Offset end = next(committed.rbegin()->first);
  std::map<std::int32_t, Values> replicas;
  for (std::int32_t id = 1; id <= kBrokers; ++id) {
    Values& values = replicas[id];
    Offset position{0};
    ASSERT_TRUE(holds_soon([&] {
      read(client, NodeId{id}, position, values);
      return position >= end;
    }));
    std::erase_if(values, [end](const auto& value) { return value.first >= end; });
    EXPECT_TRUE(std::ranges::includes(values, committed)) << "broker " << id;
    EXPECT_TRUE(values == replicas.at(1)) << "broker " << id;
  }
}

}  // namespace
}  // namespace cordwood::node::local_cluster_test
