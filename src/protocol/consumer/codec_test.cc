#include "protocol/consumer/codec.h"

#include <gtest/gtest.h>

#include <string_view>

namespace cordwood::protocol::consumer::codec_test {
namespace {

using namespace std::string_view_literals;

ByteVector with_version(ByteVector bytes, std::uint8_t high, std::uint8_t low) {
  bytes.at(0) = std::byte{high};
  bytes.at(1) = std::byte{low};
  return bytes;
}

ConsumerProtocolSubscription full_subscription() {
  ConsumerProtocolSubscription subscription;
  subscription.topics = {"a"};
  set_owned_partitions(subscription, {{"a", PartitionId{7}}});
  subscription.generation_id = 5;
  subscription.rack_id = "r";
  return subscription;
}

TEST(ConsumerProtocolCodec, WritesVersion3) {
  const auto subscription =
      "\0\3"
      "\0\0\0\1\0\1a"
      "\xff\xff\xff\xff"
      "\0\0\0\1\0\1a\0\0\0\1\0\0\0\7"
      "\0\0\0\5"
      "\0\1r"sv;
  EXPECT_EQ(as_text(write_subscription(full_subscription())), subscription);
  const auto assignment =
      "\0\3"
      "\0\0\0\1\0\1t\0\0\0\2\0\0\0\4\0\0\0\2"
      "\xff\xff\xff\xff"sv;
  EXPECT_EQ(as_text(write_assignment({{"t", PartitionId{4}}, {"t", PartitionId{2}}})), assignment);
}

TEST(ConsumerProtocolCodec, ReadsNewerVersionsAndIgnoresTrailingBytes) {
  ByteVector subscription = with_version(write_subscription(full_subscription()), 0, 99);
  subscription.resize(subscription.size() + 3);
  EXPECT_EQ(read_subscription(subscription), full_subscription());
  EXPECT_EQ(read_subscribed_topics(subscription), full_subscription().topics);

  const std::vector<TopicPartition> partitions = {{"a", PartitionId{1}}, {"b", PartitionId{0}}};
  ByteVector assignment = with_version(write_assignment(partitions), 0, 99);
  assignment.resize(assignment.size() + 3);
  EXPECT_EQ(read_assigned_partitions(assignment), partitions);
}

TEST(ConsumerProtocolCodec, AnOlderVersionLeavesLaterFieldsAtTheirDefaults) {
  const auto read = read_subscription(with_version(write_subscription(full_subscription()), 0, 1));
  ASSERT_TRUE(read);
  EXPECT_EQ(owned_partitions(*read), (std::vector<TopicPartition>{{"a", PartitionId{7}}}));
  EXPECT_EQ(read->generation_id, -1);
  EXPECT_EQ(read->rack_id, std::nullopt);
}

TEST(ConsumerProtocolCodec, PartialReadersNeedOnlyTheirOwnField) {
  const BytesView topics_only = as_bytes("\0\1\0\0\0\1\0\1a"sv);
  EXPECT_EQ(read_subscribed_topics(topics_only), std::vector<std::string>{"a"});
  EXPECT_FALSE(read_subscription(topics_only));
  EXPECT_FALSE(read_subscribed_topics(topics_only.first(topics_only.size() - 1)));

  const BytesView partitions_only = as_bytes("\0\0\0\0\0\1\0\1a\0\0\0\1\0\0\0\7"sv);
  EXPECT_EQ(read_assigned_partitions(partitions_only), (std::vector<TopicPartition>{{"a", PartitionId{7}}}));
  EXPECT_FALSE(read_assigned_partitions(partitions_only.first(partitions_only.size() - 1)));
}

TEST(ConsumerProtocolCodec, RejectsNegativeVersions) {
  const ByteVector subscription = with_version(write_subscription(full_subscription()), 0xff, 0xff);
  EXPECT_FALSE(read_subscription(subscription));
  EXPECT_FALSE(read_subscribed_topics(subscription));
  EXPECT_FALSE(read_assigned_partitions(with_version(write_assignment({}), 0xff, 0xff)));
}

}  // namespace
}  // namespace cordwood::protocol::consumer::codec_test
