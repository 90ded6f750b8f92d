// The records of consumer groups, the state that they build, and the metadata hash.
#include "broker/groups/consumer/group.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "base/random.h"
#include "broker/groups/consumer/metadata_hash.h"
#include "broker/groups/group_table.h"

namespace cordwood::broker::groups::consumer::group_test {
namespace {

constexpr Uuid kTopic{1, 2};

ByteVector from_hex(std::string_view hex) {
  ByteVector bytes;
  for (std::size_t at = 0; at < hex.size(); at += 2) {
    bytes.push_back(static_cast<std::byte>(std::stoi(std::string(hex.substr(at, 2)), nullptr, 16)));
  }
  return bytes;
}

Subscription static_subscription() {
  return {"i", std::nullopt, "c", "/h", {"a", "b"}, "", 300, "range", std::nullopt};
}

Subscription classic_subscription() {
  Subscription subscription = blank_subscription();
  subscription.classic_member_metadata = {9, {{"range", {std::byte{7}}}}};
  return subscription;
}

CurrentAssignment revoking_assignment() {
  return {5, 4, MemberState::unrevoked_partitions, {{kTopic, 0, 2}, {kTopic, 1, 5}}, {{kTopic, 2, 3}}};
}

// The bytes come from Kafka 4.4.0's GroupCoordinatorRecordSerde.
TEST(ConsumerRecordsTest, AreWrittenAndReadAsKafkaDoes) {
  const struct {
    Change change;
    std::string_view key;
    std::string_view value;
  } cases[] = {
      {GroupEpochChange{GroupEpoch{6, -2}}, "0003000167", "000000000006010008fffffffffffffffe"},
      {AssignmentEpochChange{AssignmentEpoch{6, 1000}}, "0006000167", "00000000000601000800000000000003e8"},
      {SubscriptionChange{"m", static_subscription()}, "000500016700016d",
       "00000269000263032f680302610262010000012c0672616e676501000100"},
      {SubscriptionChange{"m", classic_subscription()}, "000500016700016d",
       "0000000001010101ffffffff000100100100000009020672616e676502070000"},
      {TargetChange{"m", Assignment{{kTopic, {0, 1}}}}, "000700016700016d",
       "000002000000000000000100000000000000020300000000000000010000"},
      {CurrentChange{"m", revoking_assignment()}, "000800016700016d",
       "00000000000500000004010200000000000000010000000000000002030000000000000001010009030000000200000005020000000000"
       "00000100000000000000020200000002010005020000000300"},
      {RegexChange{"a.*", RegexResolution{{"a"}, 7, 8}}, "00100001670003612e2a",
       "00000202610000000000000007000000000000000800"},
  };
  for (const auto& [change, key_hex, value_hex] : cases) {
    SCOPED_TRACE(value_hex);
    const ByteVector key = from_hex(key_hex);
    const ByteVector value = from_hex(value_hex);
    EXPECT_EQ(encode_key({"g", change}), key);
    EXPECT_EQ(encode_value({"g", change}), value);
    const Record decoded = *decode_record(key, value);
    EXPECT_EQ(encode_key(decoded), key);
    EXPECT_EQ(encode_value(decoded), value);
    EXPECT_EQ(encode_value(*decode_record(key, std::nullopt)), std::nullopt);
    for (std::size_t size = 0; size < value.size(); ++size) {
      EXPECT_EQ(decode_record(key, BytesView(value).first(size)).error().code, Errc::corrupt) << size;
    }
  }
  EXPECT_EQ(decode_record(from_hex("0003000167"), from_hex("00010000000600")).error().code, Errc::unsupported);
}

TEST(ConsumerRecordsTest, OlderAndNewerAssignmentsAreUsable) {
  // Epoch 5, the unknown state 9, and partition 3 without an assignment epoch.
  const Record record = *decode_record(from_hex("000800016700016d"),
                                       from_hex("0000000000050000000409020000000000000001000000000000000202000000030001"
                                                "00"));
  EXPECT_EQ(std::get<CurrentChange>(record.change).value,
            (CurrentAssignment{5, 4, MemberState::unknown, {{kTopic, 3, 5}}, {}}));
}

Changes changes_of_a_busy_group() {
  Subscription by_regex = blank_subscription();
  by_regex.subscribed_topic_regex = "a.*";
  return {SubscriptionChange{"m", static_subscription()},
          SubscriptionChange{"n", by_regex},
          SubscriptionChange{"o", classic_subscription()},
          GroupEpochChange{GroupEpoch{6, 1}},
          LegacyTopicsChange{true},
          RegexChange{"a.*", RegexResolution{{"a", "ab"}, 7, 8}},
          TargetChange{"m", Assignment{{kTopic, {0, 1}}}},
          TargetChange{"n", Assignment{{kTopic, {2, 3}}}},
          AssignmentEpochChange{AssignmentEpoch{6, 1000}},
          CurrentChange{"m", revoking_assignment()},
          CurrentChange{"n", CurrentAssignment{6, 0, MemberState::unreleased_partitions, {{kTopic, 3, 6}}, {}}}};
}

Group build(const Changes& changes) {
  Group group;
  for (const Change& change : changes) group.apply(change);
  return group;
}

TEST(ConsumerGroupTest, KeepsIndexesOfItsMembers) {
  const Group group = build(changes_of_a_busy_group());
  EXPECT_EQ(group.state(), State::reconciling);
  EXPECT_EQ(*group.static_member_id("i"), "m");
  EXPECT_EQ(group.classic_member_count(), 1u);
  EXPECT_EQ(group.preferred_assignor(), "range");
  EXPECT_EQ(group.subscribed_topics(),
            (Group::ByName<Group::TopicSubscribers>{{"a", {1, 1}}, {"ab", {0, 1}}, {"b", {1, 0}}}));
  EXPECT_TRUE(group.is_held(kTopic, 2)) << "a partition is held until its revocation is confirmed";
  EXPECT_FALSE(group.is_held(kTopic, 4));
}

TEST(ConsumerGroupTest, TheOrderOfKeysDoesNotMatter) {
  Changes changes = changes_of_a_busy_group();
  const Group expected = build(changes);
  SeededRandom random(1);
  for (int round = 0; round < 50; ++round) {
    for (std::size_t i = 1; i < changes.size(); ++i) std::swap(changes[i], changes[random.below(i + 1)]);
    EXPECT_TRUE(build(changes) == expected) << "round " << round;
  }
}

TEST(ConsumerGroupTest, CompactionMayHideThatAPartitionWasReleased) {
  const CurrentAssignment holding{2, 0, MemberState::stable, {{kTopic, 0, 2}}, {}};
  const Group group =
      build({CurrentChange{"old", holding}, CurrentChange{"new", holding}, CurrentChange{"old", std::nullopt}});
  EXPECT_TRUE(group.is_held(kTopic, 0));
}

TEST(ConsumerGroupTest, TombstonesDeleteItAndTheirInversesRestoreIt) {
  GroupTable table;
  for (const Change& change : changes_of_a_busy_group()) table.apply({"g", change});
  const Group original = *table.find("g");
  std::vector<Record> inverses;
  for (const Record& tombstone : tombstones("g", original)) inverses.push_back(table.apply(tombstone));
  EXPECT_TRUE(table.groups().empty());
  table.apply({"g", SubscriptionChange{"m", std::nullopt}});
  EXPECT_TRUE(table.groups().empty()) << "a tombstone creates nothing";
  for (auto inverse = inverses.rbegin(); inverse != inverses.rend(); ++inverse) table.apply(*inverse);
  EXPECT_TRUE(table.find_or_blank("g") == original);
}

// The hashes come from Kafka 4.4.0's ModernGroup.computeMetadataHash().
TEST(MetadataHashTest, EqualsKafkas) {
  const struct {
    std::uint64_t topics;
    std::int32_t partitions;
    bool has_racks;
    std::int64_t hash;
  } cases[] = {
      {0, 0, false, 0},
      {1, 1, false, -1787835327199120336},
      {2, 12, false, 6024165686790858343},
      {5, 40, false, -5045261102114122456},
      {17, 60, false, 3756773205171279745},
      {140, 1, false, 2057595433125868936},
      {1, 3, true, -3921427513347658470},
      {3, 20, true, 9132863429448652202},
  };
  for (const auto& [topics, partitions, has_racks, hash] : cases) {
    metadata::Image image;
    if (has_racks) {
      image.brokers[NodeId{1}].rack = "r\u00e4ck-\U0001F600";
      image.brokers[NodeId{2}].rack = "a";
    }
    Subscription subscription = blank_subscription();
    subscription.subscribed_topic_names = {"missing"};
    for (std::uint64_t t = 0; t < topics; ++t) {
      auto topic = std::make_shared<metadata::TopicState>();
      topic->name = "topic-" + std::to_string(t);
      topic->id = {static_cast<std::uint64_t>(-7), 100 + t};
      for (std::int32_t p = 0; p < partitions; ++p) topic->partitions[PartitionId{p}].replicas = {NodeId{1}, NodeId{2}};
      image.topics[topic->name] = topic;
      subscription.subscribed_topic_names.push_back(topic->name);
    }
    EXPECT_EQ(compute_metadata_hash(build({SubscriptionChange{"m", subscription}}), image), hash)
        << topics << " topics";
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::consumer::group_test
