#include "broker/groups/share/records.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "base/random.h"
#include "broker/groups/group_table.h"

namespace cordwood::broker::groups::share::records_test {
namespace {

const Uuid kTopic{1, 2};
const std::string kTopicHex = "00000000000000010000000000000002";

std::string hex_of(const ByteVector& bytes) {
  std::string text;
  for (const std::byte byte : bytes) text += fmt::format("{:02x}", static_cast<int>(byte));
  return text;
}

struct Golden {
  Change change;
  std::string key;
  std::string value;
};

// The bytes follow Kafka 4.4.0's definitions of these records.
std::vector<Golden> golden_records() {
  return {
      {SubscriptionChange{"m", Subscription{"r", "c", "/h", {"t"}}}, "000a00016700016d", "000002720263032f6802027400"},
      {GroupEpochChange{GroupEpoch{3, 5}}, "000b000167", "000000000003000000000000000500"},
      {AssignmentEpochChange{AssignmentEpoch{3, 7}}, "000c000167", "0000000000030100080000000000000007"},
      {TargetChange{"m", Assignment{{kTopic, {4}}}}, "000d00016700016d", "000002" + kTopicHex + "02000000040000"},
      {TargetChange{"n", Assignment{{kTopic, {}}}}, "000d00016700016e", "000002" + kTopicHex + "010000"},
      {CurrentChange{"m", CurrentAssignment{3, 2, {{kTopic, {4}}}}}, "000e00016700016d",
       "000000000003000000020002" + kTopicHex + "02000000040000"},
      {StatePartitionsChange{StatePartitions{{{kTopic, {"t", {1}}}}, {}, {{kTopic, "d"}}}}, "000f000167",
       "000002" + kTopicHex + "02740200000001000102" + kTopicHex + "02640000"},
  };
}

TEST(ShareRecordsTest, HaveKafkasBytes) {
  for (const auto& [change, key, value] : golden_records()) {
    const Record record{"g", change};
    EXPECT_EQ(hex_of(encode_key(record)), key);
    EXPECT_EQ(hex_of(encode_value(record).value()), value);
    const auto decoded = decode_record(encode_key(record), *encode_value(record));
    ASSERT_TRUE(decoded.has_value()) << key;
    EXPECT_EQ(hex_of(encode_key(*decoded)), key);
    EXPECT_EQ(hex_of(encode_value(*decoded).value()), value);
    EXPECT_TRUE(decode_record(encode_key(record), std::nullopt)->is_tombstone());
  }
}

TEST(ShareRecordsTest, RejectTruncatedValuesAndUnknownVersions) {
  for (const Golden& golden : golden_records()) {
    const Record record{"g", golden.change};
    ByteVector value = *encode_value(record);
    for (std::size_t size = 0; size < value.size(); ++size) {
      const auto decoded = decode_record(encode_key(record), BytesView(value).first(size));
      ASSERT_FALSE(decoded.has_value()) << golden.key << " cut to " << size;
      EXPECT_EQ(decoded.error().code, Errc::corrupt);
    }
    value[1] = std::byte{1};
    EXPECT_EQ(decode_record(encode_key(record), value).error().code, Errc::unsupported);
  }
}

TEST(ShareGroupTest, DoesNotDependOnTheOrderOfKeysAndUndoesEachChange) {
  std::vector<Golden> records = golden_records();
  Group expected;
  for (const Golden& golden : records) expected.apply(golden.change);
  EXPECT_TRUE(expected.is_subscribed_to("t"));
  SeededRandom random(1);
  for (int round = 0; round < 20; ++round) {
    for (std::size_t i = 1; i < records.size(); ++i) std::swap(records[i], records[random.below(i + 1)]);
    Group group;
    for (const Golden& golden : records) {
      const Group before = group;
      group.apply(group.apply(golden.change));
      EXPECT_TRUE(group == before);
      group.apply(golden.change);
    }
    EXPECT_TRUE(group == expected);
  }
}

TEST(ShareGroupTest, TombstonesComeInAnOrderThatKafkaAccepts) {
  GroupTable table;
  for (const Golden& golden : golden_records()) table.apply({"g", golden.change});
  std::vector<int> key_types;
  for (const Record& record : tombstones("g", *table.find("g"))) {
    key_types.push_back(static_cast<int>(encode_key(record)[1]));
    table.apply(record);
  }
  EXPECT_EQ(key_types, (std::vector{14, 14, 13, 13, 12, 10, 10, 15, 11}));
  EXPECT_TRUE(table.groups().empty());
}

}  // namespace
}  // namespace cordwood::broker::groups::share::records_test
