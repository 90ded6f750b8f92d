#include "offline/query/absent_partitions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <utility>

namespace cordwood::offline::absent_partitions_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// The directory of broker 1. Partition 0 of t is on broker 1, partition 1 on broker 2, and partition 2 on 2 and 3.
DataDirectory broker_with(const std::vector<std::int32_t>& partitions) {
  auto topic = std::make_shared<broker::metadata::TopicState>();
  topic->partitions[PartitionId{0}].replicas = {NodeId{1}};
  topic->partitions[PartitionId{1}].replicas = {NodeId{2}};
  topic->partitions[PartitionId{2}].replicas = {NodeId{2}, NodeId{3}};
  auto image = std::make_shared<broker::metadata::Image>();
  image->topics["t"] = std::move(topic);
  DataDirectory data;
  data.image = std::move(image);
  data.has_metadata = true;
  data.log_dirs.push_back({.path = "/data", .meta = storage::MetaProperties{"cluster", NodeId{1}, {}}});
  for (const std::int32_t id : partitions) data.partitions.push_back({.partition = {"t", PartitionId{id}}});
  return data;
}

TEST(AbsentPartitions, NamesThoseThatWereAskedForWithTheirBrokers) {
  for (const std::vector<std::string>& topics : std::vector<std::vector<std::string>>{{}, {"t"}, {"t*"}}) {
    EXPECT_THAT(describe_absent_partitions(broker_with({0}), topics),
                ElementsAre("2 partitions of topic t are not in the directory: t-1 (broker 2), t-2 (brokers 2, 3)"));
  }
  for (const char* partition : {"t:1", "t-1"}) {
    EXPECT_THAT(describe_absent_partitions(broker_with({0}), {partition}),
                ElementsAre("1 partition of topic t is not in the directory: t-1 (broker 2)"));
  }
}

TEST(AbsentPartitions, IsSilentIfNothingThatWasAskedForIsAbsent) {
  EXPECT_THAT(describe_absent_partitions(broker_with({0, 1, 2, 2}), {"t"}), IsEmpty());
  EXPECT_THAT(describe_absent_partitions(broker_with({0}), {"t:0", "other"}), IsEmpty());
}

TEST(AbsentPartitions, PointsOutAPartitionThatTheBrokerShouldHave) {
  EXPECT_THAT(describe_absent_partitions(broker_with({1, 2}), {}),
              ElementsAre(testing::EndsWith("t-0 (broker 1; in another log directory, or lost)")));
}

TEST(AbsentPartitions, InfersGapsWithoutMetadataExceptForAPartitionDirectory) {
  DataDirectory data = broker_with({1, 3});
  data.image = std::make_shared<const broker::metadata::Image>();
  data.has_metadata = false;
  EXPECT_THAT(describe_absent_partitions(data, {}),
              ElementsAre(testing::HasSubstr(": t-0, t-2. There is no metadata")));
  data.log_dirs.front().is_whole = false;
  EXPECT_THAT(describe_absent_partitions(data, {}), IsEmpty());
}

}  // namespace
}  // namespace cordwood::offline::absent_partitions_test
