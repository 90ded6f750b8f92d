#include "broker/replication/leader/replica_selector.h"

#include <gtest/gtest.h>

#include <functional>
#include <vector>

namespace cordwood::broker::replica_selector_test {
namespace {

// Broker 1 leads in rack a. Brokers 2 and 3 are in rack b, and 2 is further ahead.
struct Situation {
  Situation() {
    for (const int id : {1, 2, 3}) {
      image.brokers[{id}] = {.id = {id}, .endpoints = {{.name = "IN"}}, .rack = id == 1 ? "a" : "b", .fenced = false};
      replicas.push_back({{id}, id == 1, true, Offset{2}, Offset{11 - id}});
    }
  }
  metadata::Image image;
  std::vector<ReplicaStatus> replicas;
  RackConsumer consumer{"b", "IN", Offset{5}};
};

TEST(ReplicaSelector, ChoosesTheMostCaughtUpFollowerOfTheRack) {
  struct Row {
    const char* name;
    std::function<void(Situation&)> change;
    int chosen;
  };
  const std::vector<Row> rows = {
      {"as it is", [](Situation&) {}, 2},
      {"no rack", [](Situation& s) { s.consumer.rack = ""; }, -1},
      {"an unknown rack", [](Situation& s) { s.consumer.rack = "c"; }, -1},
      {"the leader is in the rack", [](Situation& s) { s.image.brokers[{1}].rack = "b"; }, -1},
      {"out of sync", [](Situation& s) { s.replicas[1].is_in_sync = false; }, 3},
      {"fenced", [](Situation& s) { s.image.brokers[{2}].fenced = true; }, 3},
      {"without the listener", [](Situation& s) { s.image.brokers[{2}].endpoints.clear(); }, 3},
      {"position unknown", [](Situation& s) { s.replicas[1].log_end_offset.reset(); }, 3},
      {"at the follower's end", [](Situation& s) { s.consumer.fetch_offset = {9}; }, 2},
      {"beyond the followers", [](Situation& s) { s.consumer.fetch_offset = {10}; }, -1},
      {"before their start", [](Situation& s) { s.consumer.fetch_offset = {1}; }, -1},
  };
  for (const Row& row : rows) {
    Situation situation;
    row.change(situation);
    const auto chosen = select_read_replica(situation.replicas, situation.image, situation.consumer);
    EXPECT_EQ(chosen.value_or(NodeId{-1}).value, row.chosen) << row.name;
  }
}

}  // namespace
}  // namespace cordwood::broker::replica_selector_test
