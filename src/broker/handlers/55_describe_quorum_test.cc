#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "protocol/messages/describe_quorum.h"

namespace cordwood::broker::describe_quorum_test {
namespace {

using protocol::DescribeQuorumRequest;
using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

TEST(DescribeQuorumTest, WeAreItsOnlyVoter) {
  TestBroker broker;
  DescribeQuorumRequest request;
  request.topics = {{"__cluster_metadata", {{0}, {1}}}, {"t", {{0}}}};
  for (std::int16_t version = 0; version <= 2; ++version) {
    auto answer = broker.call<DescribeQuorumResponse>(request, version);
    ASSERT_EQ(answer->topics.size(), 2u);
    const auto& quorum = answer->topics[0].partitions.at(0);
    EXPECT_EQ(quorum.error_code, ErrorCode::NONE);
    EXPECT_EQ(quorum.leader_id, 1);
    EXPECT_EQ(quorum.leader_epoch, broker->controller().epoch());
    EXPECT_GT(quorum.high_watermark, 0);
    ASSERT_EQ(quorum.current_voters.size(), 1u);
    EXPECT_EQ(quorum.current_voters[0].log_end_offset, quorum.high_watermark);
    EXPECT_EQ(quorum.current_voters[0].last_fetch_timestamp, version >= 1 ? broker->clock().now().value : -1);
    EXPECT_EQ(quorum.current_voters[0].replica_directory_id, version >= 2 ? broker->logs().directories().at(0).id : Uuid());
    EXPECT_EQ(answer->nodes.size(), version >= 2 ? 1u : 0u);
    EXPECT_EQ(answer->topics[0].partitions.at(1).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    EXPECT_EQ(answer->topics[1].partitions.at(0).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  }
}

}  // namespace
}  // namespace cordwood::broker::describe_quorum_test
