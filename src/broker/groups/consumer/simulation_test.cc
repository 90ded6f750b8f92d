// Random clients of both protocols join, leave, vanish and lose responses, while topics change and the broker restarts.
//
// No partition may ever have two owners, a restart must rebuild the same state, and the group must converge in the end.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/groups/consumer/consumer_group_testing.h"

namespace cordwood::broker::groups::consumer::simulation_test {
namespace {

using protocol::ErrorCode;
using Owned = std::set<std::pair<Uuid, std::int32_t>>;

struct Client {
  std::string id;
  std::optional<std::string> instance_id;
  bool is_classic = false;
  std::vector<std::string> topics;
  std::string regex;
  std::optional<std::string> assignor;
  std::int32_t epoch = kJoinEpoch;
  Owned owned;
  std::optional<Owned> pending;  // an assignment that it has received but not yet acted on
};

class Simulation {
 public:
  explicit Simulation(std::uint64_t seed) : random_(seed), broker_(config()) {
    broker_.create_topic("u", 3);
    add_client(/*is_classic=*/false);
    poll(clients_.front());
  }

  void step() {
    // The first client stays, so that the group remains a consumer group.
    const std::size_t index = random_.below(clients_.size());
    const std::uint64_t event = random_.below(100);
    if (event < 8 && clients_.size() < 7) {
      add_client(random_.below(4) == 0);
    } else if (event < 12 && index != 0) {
      remove_client(index);
    } else if (event < 17 && !clients_[index].is_classic) {
      choose_subscription(clients_[index]);
    } else if (event == 17) {
      broker_.grow_topic("t", ++partitions_of_t_);
    } else if (event == 18) {
      broker_.delete_topic("u");
      broker_.create_topic("u", 3);
    } else if (event == 19) {
      const Group before = broker_.group();
      broker_.restart();
      EXPECT_TRUE(broker_.group() == before) << "the replay differs from the live state";
    } else if (event < 24) {
      run_round();
    } else {
      poll(clients_[index], /*may_lose_response=*/true);
    }
  }

  void expect_convergence() {
    // A group that is split one to one between two assignors keeps rebalancing, as it does in Kafka.
    for (Client& client : clients_) client.assignor = clients_.front().assignor.value_or("uniform");
    // Vanished members take a session timeout to go, and expressions a refresh interval to follow the topics.
    for (int round = 0; round < 18; ++round) run_round();
    const Group group = broker_.group();
    EXPECT_EQ(group.state(), State::stable);
    EXPECT_EQ(group.members().size(), clients_.size());
    Owned expected;
    Owned owned;
    for (const Client& client : clients_) {
      owned.insert(client.owned.begin(), client.owned.end());
      for (const std::string& name : client.regex.empty() ? client.topics : std::vector<std::string>{"t", "u"}) {
        const auto topic = broker_->image()->topic(name);
        for (const auto& [index, partition] : topic->partitions) expected.emplace(topic->id, index.value);
      }
    }
    EXPECT_TRUE(owned == expected) << owned.size() << " of " << expected.size() << " partitions are owned";
  }

 private:
  static constexpr std::int32_t kLongTimeoutMs = 1'000'000;

  static Config config() {
    Config config = GroupTestBroker::config();
    config.group_consumer_assignment_interval_ms = {1'000};
    return config;
  }

  void choose_subscription(Client& client) {
    const std::vector<std::string> choices[] = {{"t"}, {"u"}, {"t", "u"}, {}};
    client.topics = choices[random_.below(client.is_classic ? 3 : 4)];
    client.regex = client.topics.empty() ? "[tu]" : "";
    if (random_.below(3) == 0) client.assignor = random_.below(2) == 0 ? "range" : "uniform";
  }

  void add_client(bool is_classic) {
    Client& client = clients_.emplace_back();
    client.id = "m" + std::to_string(++last_id_);
    client.is_classic = is_classic;
    if (!is_classic && random_.below(3) == 0) client.instance_id = "instance-" + client.id;
    choose_subscription(client);
  }

  void remove_client(std::size_t index) {
    Client client = std::move(clients_[index]);
    clients_.erase(clients_.begin() + static_cast<std::ptrdiff_t>(index));
    if (client.is_classic || client.epoch == kJoinEpoch || random_.below(3) == 0) return;
    const std::int32_t epoch = client.instance_id ? kStaticLeaveEpoch : kLeaveEpoch;
    const HeartbeatRequest leave{"g", client.id, epoch, client.instance_id};
    EXPECT_EQ(broker_.heartbeat(leave).error_code, ErrorCode::NONE);
    if (!client.instance_id) return;
    Client successor{
        .id = client.id + "+", .instance_id = client.instance_id, .topics = client.topics, .regex = client.regex};
    poll(clients_.emplace_back(std::move(successor)));
  }

  void run_round() {
    broker_.elapse({5'000});
    for (Client& client : clients_) poll(client);
  }

  void poll(Client& client, bool may_lose_response = false) {
    if (client.pending && (!may_lose_response || random_.below(2) == 0))
      take(client, *std::exchange(client.pending, {}));
    if (client.is_classic) return poll_classic(client);
    HeartbeatRequest request = GroupTestBroker::join_request(client.id, client.topics);
    request.member_epoch = client.epoch;
    request.instance_id = client.instance_id;
    request.rebalance_timeout_ms = kLongTimeoutMs;
    request.subscribed_topic_regex = client.regex;
    request.server_assignor = client.assignor;
    // Like real clients, it reports nothing new while it is still acting on an assignment.
    if (client.pending) request.topic_partitions.reset();
    for (const auto& [topic_id, partition] : client.pending ? Owned() : client.owned) {
      request.topic_partitions->push_back({topic_id, {partition}});
    }
    const HeartbeatResponse response = broker_.heartbeat(request);
    if (response.error_code == ErrorCode::FENCED_MEMBER_EPOCH) return start_over(client);
    ASSERT_EQ(response.error_code, ErrorCode::NONE) << response.error_message.value_or("");
    if (may_lose_response && client.epoch != kJoinEpoch && !client.pending && random_.below(8) == 0) return;
    client.epoch = response.member_epoch;
    if (!response.assignment) return;
    client.pending = Owned();
    for (const auto& [topic_id, partitions] : response.assignment->topic_partitions) {
      for (const std::int32_t partition : partitions) client.pending->emplace(topic_id, partition);
    }
  }

  // A fenced client has lost its partitions. It comes back as a new dynamic member.
  void start_over(Client& client) {
    client = {.id = client.id + "'", .topics = client.topics, .regex = client.regex};
    poll(client);
  }

  void poll_classic(Client& client) {
    if (broker_.classic_heartbeat({.generation_id = client.epoch, .member_id = client.id}) == ErrorCode::NONE) return;
    const auto image = broker_->image();
    std::vector<TopicPartition> owned;
    for (const auto& [topic_id, partition] : client.owned) {
      if (const auto topic = image->topic(topic_id)) owned.push_back({topic->name, {partition}});
    }
    protocol::JoinGroupRequest request = GroupTestBroker::classic_join_request(client.id, owned, client.topics);
    request.rebalance_timeout_ms = kLongTimeoutMs;
    const auto joined = broker_.call<protocol::JoinGroupResponse>(request, 5).message;
    ASSERT_EQ(joined.error_code, ErrorCode::NONE);
    client.epoch = joined.generation_id;
    const protocol::SyncGroupResponse synced = broker_.classic_sync(joined);
    ASSERT_EQ(synced.error_code, ErrorCode::NONE);
    const std::vector<TopicPartition> partitions =
        protocol::consumer::read_assigned_partitions(synced.assignment).value();
    Owned assigned;
    for (const auto& [name, partition] : partitions) assigned.emplace(image->topic(name)->id, partition.value);
    take(client, std::move(assigned));
  }

  void take(Client& client, Owned partitions) {
    client.owned = std::move(partitions);
    for (const Client& other : clients_) {
      for (const auto& partition : client.owned) {
        EXPECT_TRUE(&other == &client || !other.owned.contains(partition))
            << client.id << " and " << other.id << " both own partition " << partition.second;
      }
    }
  }

  SeededRandom random_;
  GroupTestBroker broker_;
  std::vector<Client> clients_;
  std::int32_t partitions_of_t_ = 4;
  int last_id_ = 0;
};

TEST(ConsumerSimulationTest, PartitionsHaveOneOwnerAndTheGroupConverges) {
  for (std::uint64_t seed = 1; seed <= 4 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Simulation simulation(seed);
    for (int step = 0; step < 400 && !HasFailure(); ++step) simulation.step();
    simulation.expect_convergence();
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::consumer::simulation_test
