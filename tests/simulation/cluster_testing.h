// A simulated cluster for tests: a controller and three brokers, on one thread and in virtual time.
//
//   TestCluster cluster;
//   const TopicPartition orders = cluster.create_topic("orders", {{1, 2, 3}}, {{"min.insync.replicas", "2"}});
//   cluster.produce(orders, {"a", "b"});
//   cluster.machine(1).crash();
//   cluster.wait_until([&] { return cluster.leader(orders) == 2; });
//   EXPECT_THAT(cluster.consume(orders), ElementsAre("a", "b"));
//
// Nodes are plain ints here: brokers 1 to N, and kControllerId. A method that cannot do its job throws, which fails the
// test. A failed test prints the logs of all nodes. With CORDWOOD_SIMULATION_LOG=1 they are printed as they are
// written, which also works when a CHECK ends the process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <source_location>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "broker/simulation/client.h"
#include "broker/simulation/cluster.h"
#include "broker/simulation/requests.h"
#include "inspection_testing.h"
#include "protocol/error_code.h"

namespace cordwood::protocol {
void PrintTo(ErrorCode code, std::ostream* out);
}

namespace cordwood::broker::simulation {

inline constexpr int kControllerId = kController.value;
inline constexpr int kClientsId = kClients.value;
inline constexpr int kNoLeader = -1;

template <class T>
T value_or_throw(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message());
  return std::move(result).value();
}

// A response, with the bytes that its records point into.
template <class Response>
struct Received : protocol::Reply<Response> {
  const Response* operator->() const { return &this->message; }
};

// A request that has been sent. Copies share it.
template <class Response>
class Pending {
 public:
  // Whether the response has come or the connection has failed. It does not step the scheduler.
  bool is_done() const { return state_->outcome.has_value(); }
  // Waits for that. Errors: io if the connection failed.
  const Result<protocol::Reply<Response>>& outcome() const {
    if (!state_->scheduler->run_until([this] { return is_done(); }, {600'000})) {
      throw std::runtime_error("the request's client has disconnected");
    }
    return *state_->outcome;
  }
  // Waits for the response, and throws if the connection failed.
  Received<Response> get() const { return {value_or_throw(outcome())}; }

 private:
  friend class TestCluster;
  struct State {
    Scheduler* scheduler = nullptr;
    std::optional<Result<protocol::Reply<Response>>> outcome;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

class TestCluster {
 public:
  enum class Start : std::uint8_t { all, none };

  explicit TestCluster(const ClusterOptions& options = {}, Start start = Start::all);
  ~TestCluster();

  SimulatedCluster& simulation() { return *cluster_; }
  Scheduler& scheduler() { return cluster_->scheduler(); }
  // count("text") searches the logs of all nodes, and count("broker2 WARN") those of one.
  Journal& journal() { return cluster_->journal(); }

  // --- time ---
  void run_for(DurationMs duration) { scheduler().run_for(duration); }
  // Returns whether the condition came to hold.
  [[nodiscard]] bool run_until(const std::function<bool()>& condition, DurationMs timeout = kDefaultTimeout) {
    return scheduler().run_until(condition, timeout);
  }
  // Throws if it does not.
  void wait_until(const std::function<bool()>& condition, DurationMs timeout = kDefaultTimeout,
                  std::source_location caller = std::source_location::current());

  // --- nodes ---
  // crash(), freeze(), thaw(), wipe(), stall(), disk(), disk_faults(), config(), failure(), and a start() and stop()
  // that do not wait.
  Machine& machine(int node) { return cluster_->machine(NodeId{node}); }
  Broker& broker(int node);
  ControllerNode& controller();
  // Waits until the node runs, which for a broker means that it is unfenced.
  void start(int node);
  // A controlled shutdown. Waits until the process has ended.
  void stop(int node);

  // --- network ---
  // Delays, one-way partitions, and intercept() to hold, lose or rewrite messages.
  Links& links() { return cluster_->links(); }
  void partition(int a, int b) { links().partition(NodeId{a}, NodeId{b}); }
  // Cuts a node off from the other nodes, but not from the clients.
  void isolate(int node) { cluster_->isolate(NodeId{node}); }
  void heal() { links().heal(); }

  // --- state, as the controller has it ---
  std::shared_ptr<const metadata::Image> image() { return cluster_->image(); }
  metadata::PartitionState state(const TopicPartition& partition);
  int leader(const TopicPartition& partition);            // or kNoLeader
  std::vector<int> isr(const TopicPartition& partition);  // sorted
  // Waits until every running broker that is not frozen has the controller's image.
  void wait_for_metadata();

  // --- state on one broker ---
  // Null if the broker is stopped or has no such replica. Do not keep it beyond the broker's process.
  std::shared_ptr<Partition> replica(int node, const TopicPartition& partition);
  storage::PartitionLog& log(int node, const TopicPartition& partition);
  // All batches of a replica, from its local start to its log end.
  ByteVector log_bytes(int node, const TopicPartition& partition);
  // Waits until all replicas are in the ISR and have the leader's log end as their log end and high watermark.
  void wait_until_in_sync(const TopicPartition& partition);

  // --- requests, to a broker or to the controller ---
  // Each request has a connection of its own, unless a client from connect() is given. Requests on one client are
  // pipelined.
  SimulatedClient& connect(const std::string& client_id = "test");
  template <class Response, class Request>
  Pending<Response> send(int node, const Request& request, std::int16_t version = Request::kMaxVersion,
                         SimulatedClient* client = nullptr) {
    Pending<Response> pending;
    pending.state_->scheduler = &scheduler();
    (client != nullptr ? *client : connect())
        .template send<Response>(NodeId{node}, request, version,
                                 [state = pending.state_](auto outcome) { state->outcome = std::move(outcome); });
    return pending;
  }
  template <class Response, class Request>
  Received<Response> call(int node, const Request& request, std::int16_t version = Request::kMaxVersion) {
    return send<Response>(node, request, version).get();
  }

  // Waits until the running brokers have applied the topic. Returns its partition 0.
  TopicPartition create_topic(const std::string& topic, const Assignment& assignment, const TopicConfigs& configs = {});
  // Sends one batch to the leader, once that broker knows that it leads. Returns the base offset, or throws.
  Offset produce(const TopicPartition& partition, const std::vector<std::string>& values, Acks acks = Acks::all);
  // Sends one batch to any broker without waiting. See error_of().
  Pending<protocol::ProduceResponse> send_produce(int node, const TopicPartition& partition,
                                                  const std::vector<std::string>& values, Acks acks = Acks::all,
                                                  DurationMs timeout = {30'000}, SimulatedClient* client = nullptr);
  // One consumer fetch from any broker.
  SimulatedClient::Fetched fetch(int node, const TopicPartition& partition, Offset offset = {0},
                                 Isolation isolation = Isolation::read_uncommitted);
  // All values that a consumer can read from the leader, from the log start on.
  std::vector<std::string> consume(const TopicPartition& partition, Isolation isolation = Isolation::read_uncommitted);

 private:
  static constexpr DurationMs kDefaultTimeout{120'000};

  int wait_for_leader(const TopicPartition& partition);

  std::unique_ptr<SimulatedCluster> cluster_;
  std::vector<std::unique_ptr<SimulatedClient>> clients_;
};

// Waits for the response, and returns the error code of its first partition.
protocol::ErrorCode error_of(const Pending<protocol::ProduceResponse>& produce);

}  // namespace cordwood::broker::simulation
