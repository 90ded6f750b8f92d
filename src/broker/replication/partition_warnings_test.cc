#include "broker/replication/partition_warnings.h"

#include "storage/log_testing.h"

namespace cordwood::broker::partition_warnings_test {
namespace {

using namespace storage::testing_support;

TEST(PartitionWarnings, NamesTheEarliestOpenTransactionAndNoEndedOne) {
  World world;
  const auto log = open_log(world, small_segments());
  PartitionWarnings warnings(world.logger);
  append(*log, {.producer_id = 3, .transactional = true});
  append_marker(*log, 3, false);
  warnings.check_open_transactions(*log);
  EXPECT_TRUE(world.logger.lines().empty());

  append(*log, {.producer_id = 9, .transactional = true});
  append(*log, {.producer_id = 4, .transactional = true});
  warnings.check_open_transactions(*log);
  EXPECT_TRUE(world.logger.contains("t-0 has an open transaction of producer 9 from offset 2 (and 1 later ones)."));
}

TEST(PartitionWarnings, CountsThePartitionsBeyondTheLimit) {
  World world;
  const auto log = open_log(world, small_segments());
  append(*log, {.producer_id = 3, .transactional = true});
  PartitionWarnings warnings(world.logger);
  for (std::size_t i = 0; i < PartitionWarnings::kMaxNamed + 7; ++i) {
    warnings.check_open_transactions(*log);
    warnings.report_lost_log({"lost", {0}}, {"/data", {5}});
  }
  warnings.summarize();
  warnings.summarize();
  EXPECT_EQ(world.logger.lines().size(), 2 * (PartitionWarnings::kMaxNamed + 1));
  EXPECT_TRUE(world.logger.contains("7 more partitions have an open transaction"));
  EXPECT_TRUE(world.logger.contains("7 more partitions had records"));
}

}  // namespace
}  // namespace cordwood::broker::partition_warnings_test
