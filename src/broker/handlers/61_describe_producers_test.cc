#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "protocol/messages/describe_producers.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::broker::describe_producers_test {
namespace {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;
using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

TEST(DescribeProducersTest, TellsWhatTheLogKnows) {
  TestBroker broker;
  broker.create_topic("t");
  record::BatchBuilder builder({.producer_id = 24, .producer_epoch = 3, .base_sequence = 0});
  builder.add(broker.clock().now(), std::nullopt, as_bytes("a"));
  builder.add(broker.clock().now(), std::nullopt, as_bytes("b"));
  ByteVector batch = builder.build();
  ProduceRequest produce;
  produce.acks = -1;
  produce.topic_data = {{.name = "t", .partition_data = {{0, protocol::Records{batch, {}}}}}};
  ASSERT_EQ(broker.call<ProduceResponse>(produce, 9)->responses.at(0).partition_responses.at(0).error_code, ErrorCode::NONE);

  DescribeProducersRequest request;
  request.topics = {{"t", {0, 9}}, {"nope", {0}}};
  auto answer = broker.call<DescribeProducersResponse>(request, 0);
  ASSERT_EQ(answer->topics.size(), 2u);
  const auto& known = answer->topics[0].partitions.at(0);
  EXPECT_EQ(known.error_code, ErrorCode::NONE);
  ASSERT_EQ(known.active_producers.size(), 1u);
  EXPECT_EQ(known.active_producers[0].producer_id, 24);
  EXPECT_EQ(known.active_producers[0].producer_epoch, 3);
  EXPECT_EQ(known.active_producers[0].last_sequence, 1);
  EXPECT_EQ(known.active_producers[0].last_timestamp, broker.clock().now().value);
  EXPECT_EQ(known.active_producers[0].coordinator_epoch, -1);
  EXPECT_EQ(known.active_producers[0].current_txn_start_offset, -1);
  // As Kafka 4.4.0, which has no message for a partition of a topic that exists.
  EXPECT_EQ(answer->topics[0].partitions.at(1).error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(answer->topics[0].partitions.at(1).error_message, std::nullopt);
  EXPECT_EQ(answer->topics[1].partitions.at(0).error_message, "This server does not host this topic-partition.");
}

}  // namespace
}  // namespace cordwood::broker::describe_producers_test
