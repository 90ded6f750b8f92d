// The manifest guards the log start of each replica.
#include "disk_fault_testing.h"
#include "protocol/messages/delete_records.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::broker::simulation {
namespace {

class ManifestTest : public DiskFaultTest {
 protected:
  static constexpr const char* kStarts = "/data/log-start-offset-checkpoint";

  void delete_below(std::int64_t offset) {
    const protocol::DeleteRecordsRequest request{.topics = {{orders_.topic, {{0, offset}}}}, .timeout_ms = 10'000};
    const auto response = cluster_.call<protocol::DeleteRecordsResponse>(1, request);
    ASSERT_EQ(response->topics.at(0).partitions.at(0).error_code, protocol::ErrorCode::NONE);
  }
  void expect_start_after_restart(Offset start) {
    start_all();
    wait_until_healed();
    elect_preferred();
    cluster_.run_for({6'000});
    for (const int node : {1, 2, 3}) {
      EXPECT_EQ(cluster_.log(node, orders_).log_start_offset(), start) << node;
      EXPECT_EQ(storage::read_offset_checkpoint(disk(node), kStarts).value().at(orders_), start) << node;
    }
    EXPECT_EQ(read_all(start), Values(written_.begin() + start.value, written_.end()));
  }
};

TEST_F(ManifestTest, AHigherCheckpointAfterAKillDeletesNothing) {
  delete_below(2);
  kill_all();
  storage::write_offset_checkpoint(disk(1), kStarts, {{orders_, Offset{12}}}).value();
  expect_start_after_restart(Offset{2});
}

TEST_F(ManifestTest, AHigherCheckpointDeletesNothingFromALogThatNeedsRepair) {
  delete_below(2);
  kill_all();
  remove_segment(1, 5);
  storage::write_offset_checkpoint(disk(1), kStarts, {{orders_, Offset{12}}}).value();
  expect_start_after_restart(Offset{2});
}

TEST_F(ManifestTest, LostCheckpointsBringNoDeletedRecordsBack) {
  delete_below(7);
  kill_all();
  for (const int node : {1, 2, 3}) disk(node).remove_file(kStarts).value();
  expect_start_after_restart(Offset{7});
}

TEST_F(ManifestTest, ADeletionIsDurableAtOnceAndReachesKafkasCheckpointWithinFiveSeconds) {
  int checkpointed = 0;
  for (const std::int64_t offset : {1, 2, 3, 4}) {
    delete_below(offset);
    for (const int node : {1, 2, 3}) {
      const auto after_power_cut = disk(node).crash_clone(static_cast<std::uint64_t>(offset));
      EXPECT_EQ(storage::read_log_manifest(*after_power_cut, "/data/orders-0").value().log_start, Offset{offset});
      checkpointed += storage::read_offset_checkpoint(disk(node), kStarts).value()[orders_] == Offset{offset} ? 1 : 0;
    }
  }
  EXPECT_LE(checkpointed, 3) << "only the periodic task of each broker may write the checkpoint";
  cluster_.run_for({5'100});
  for (const int node : {1, 2, 3}) {
    EXPECT_EQ(storage::read_offset_checkpoint(disk(node), kStarts).value().at(orders_), Offset{4});
  }
}

}  // namespace
}  // namespace cordwood::broker::simulation
