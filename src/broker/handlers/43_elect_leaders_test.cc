// What Kafka 4.4.0 answers where every partition has its leader.
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "protocol/messages/elect_leaders.h"

namespace cordwood::broker::elect_leaders_test {
namespace {

using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;
using protocol::ErrorCode;

TEST(ElectLeadersTest, IsNotNeeded) {
  TestBroker broker;
  broker.create_topic("t");
  ElectLeadersRequest request;
  request.topic_partitions = {{{"t", {0, 9}}, {"nope", {0}}}};
  for (std::int16_t version = 0; version <= 2; ++version) {
    auto answer = broker.call<ElectLeadersResponse>(request, version);
    EXPECT_EQ(answer->error_code, ErrorCode::NONE);
    EXPECT_EQ(answer->replica_election_results,
              (std::vector<ElectLeadersResponse::ReplicaElectionResult>{
                  {"t",
                   {{0, ErrorCode::ELECTION_NOT_NEEDED, "Leader election not needed for topic partition."},
                    {9, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "No such partition as t-9"}}},
                  {"nope", {{0, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "No such topic as nope"}}}}));
  }
  auto of_all = broker.call<ElectLeadersResponse>(ElectLeadersRequest{}, 2);
  EXPECT_EQ(of_all->replica_election_results, (std::vector<ElectLeadersResponse::ReplicaElectionResult>{{"t", {}}}));

  request.election_type = 5;
  auto unknown = broker.call<ElectLeadersResponse>(request, 2);
  EXPECT_EQ(unknown->error_code, ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(unknown->replica_election_results.at(0).partition_result.at(0).error_message, "Unknown election type 5");
}

}  // namespace
}  // namespace cordwood::broker::elect_leaders_test
