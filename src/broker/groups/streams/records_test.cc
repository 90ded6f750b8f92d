#include "broker/groups/streams/records.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "broker/groups/group_table.h"
#include "broker/groups/streams/tasks_testing.h"

namespace cordwood::broker::groups::streams::records_test {
namespace {

struct GoldenRecord {
  Change change;
  std::string key;
  std::string value;
};

// The bytes are those that Kafka 4.4.0 serializes for the same state.
std::vector<GoldenRecord> golden_records() {
  CurrentAssignment current{5, 4, MemberState::unrevoked_tasks, parse_tasks("a0_1 s0_2"), parse_tasks("a1_0 w1_1"), {}};
  current.assignment_epochs.add({"0", 1}) = 3;
  current.assignment_epochs.add({"1", 0}) = 2;
  const MemberMetadata metadata{.process_id = "p", .user_endpoint = MemberMetadata::Endpoint{"h", 80}};
  GroupEpoch epoch{.epoch = 2, .metadata_hash = 7, .validated_topology_epoch = 0};
  epoch.last_assignment_configs = std::vector<GroupEpoch::LastAssignmentConfig>{{"num.standby.replicas", "1"}};
  const StoredTopology topology{1, {{.subtopology_id = "0", .source_topics = {"t"}}}};
  return {
      {CurrentChange{"m", current}, "001600016700016d",
       "000000000005000000040202023002000000010100050200000003020230020000000200010202310200000000010005020000000201020"
       "231"
       "02000000010000"},
      {MetadataChange{"m", metadata}, "001300016700016d", "000000000101ffffffff0000000002700102680050000100"},
      {GroupEpochChange{epoch}, "0011000167",
       "000000000002000000000000000702000400000000011902156e756d2e7374616e6462792e7265706c69636173023100"},
      {TargetChange{"m", parse_tasks("a0_0 a0_1 s1_2")}, "001500016700016d",
       "0000020230030000000000000001000202310200000002000100"},
      {AssignmentEpochChange{AssignmentEpoch{2, 9}}, "0014000167", "0000000000020100080000000000000009"},
      {TopologyChange{Topology(topology)}, "0017000167", "00000000000102023002027401010101010000"},
  };
}

std::string hex_of(BytesView bytes) {
  std::string hex;
  for (const std::byte byte : bytes) hex += fmt::format("{:02x}", static_cast<int>(byte));
  return hex;
}

TEST(StreamsRecordsTest, EqualKafkasBytes) {
  for (const GoldenRecord& golden : golden_records()) {
    const Record record{"g", golden.change};
    const ByteVector key = encode_key(record);
    const ByteVector value = encode_value(record).value();
    EXPECT_EQ(hex_of(key), golden.key);
    EXPECT_EQ(hex_of(value), golden.value);
    EXPECT_EQ(encode_value(decode_record(key, value).value()), value);
    EXPECT_TRUE(decode_record(key, std::nullopt).value().is_tombstone());
    EXPECT_EQ(decode_record(key, BytesView(value).first(value.size() - 1)).error().code, Errc::corrupt);
  }
}

TEST(StreamsRecordsTest, ReplayInAnyOrderAndUndo) {
  std::vector<GoldenRecord> records = golden_records();
  Group expected;
  for (const GoldenRecord& record : records) expected.apply(record.change);
  EXPECT_TRUE(expected.is_running({"1", 0})) << "it is still being revoked";
  EXPECT_FALSE(expected.is_running({"0", 2})) << "it is only a standby";

  for (unsigned seed = 0; seed < 20; ++seed) {
    SeededRandom random(seed);
    for (std::size_t i = 1; i < records.size(); ++i) std::swap(records[i], records[random.below(i + 1)]);
    GroupTable table;
    for (const GoldenRecord& record : records) table.apply({"g", record.change});
    ASSERT_TRUE(*table.find("g") == expected) << "seed " << seed;

    std::vector<Record> inverses;
    for (const Record& tombstone : tombstones("g", expected)) inverses.push_back(table.apply(tombstone));
    EXPECT_EQ(table.find("g"), nullptr);
    for (; !inverses.empty(); inverses.pop_back()) table.apply(inverses.back());
    ASSERT_TRUE(*table.find("g") == expected) << "seed " << seed;
  }
}

}  // namespace
}  // namespace cordwood::broker::groups::streams::records_test
