// `cordwood repair --accept-loss` on replicas: it gives up only the records that none of them has.
#include "disk_fault_testing.h"
#include "offline/offline_testing.h"

namespace cordwood::offline {
extern const cli::Command repair_command;
}  // namespace cordwood::offline

namespace cordwood::broker::simulation::accepted_loss_test {
namespace {

class AcceptedLossTest : public DiskFaultTest {
 protected:
  void run_tool(int node, int expected_code = 1) {
    const offline::CommandRun run =
        offline::run_command(offline::repair_command, {"--accept-loss", "/data"}, disk(node), &cluster_.scheduler());
    EXPECT_EQ(run.code, expected_code) << run.out << run.err;
  }
};

TEST_F(AcceptedLossTest, OnEveryReplicaCostsNoRecordThatOneOfThemHas) {
  stop_all();
  for (const int node : {1, 2, 3}) {
    // The first batch of a segment, the last one, and one in between.
    for (const int offset : {node * 5 - 5, node * 5 - 1, 13 + node}) flip(node, offset == 14 ? 17 : offset);
    run_tool(node);
  }
  start_all();
  expect_healed();
}

TEST_F(AcceptedLossTest, OfWholeSegmentsCostsNoRecordEither) {
  stop_all();
  for (const int node : {1, 2, 3}) {
    remove_segment(node, node * 5 - 5);
    run_tool(node);
  }
  start_all();
  expect_healed();
}

TEST_F(AcceptedLossTest, DoesNotMakeACorruptLeaderEpochLookRight) {
  stop_all();
  flip(2, 3);
  flip(2, 16, 13);
  run_tool(2, 0);
  start_all();
  expect_healed();
}

TEST_F(AcceptedLossTest, DoesNotMakeACorruptLeaderEpochLookRightThatFollowsAnotherCorruption) {
  stop_all();
  flip(2, 15);
  flip(2, 17, 13);
  run_tool(2, 0);
  start_all();
  expect_healed();
}

TEST_F(AcceptedLossTest, DoesNotMakeAZeroedOffsetLookRight) {
  stop_all();
  // The first batch, and the offset of the second.
  open(2, file(0))->write_at({0}, ByteVector(kBatchBytes + 8)).value();
  run_tool(2);
  start_all();
  expect_healed();
}

TEST_F(AcceptedLossTest, LeavesTheSameGapOnEveryReplica) {
  stop_all();
  for (const int node : {1, 2, 3}) {
    flip(node, 9);
    flip(node, 5 + node);
  }
  for (const int node : {1, 2}) run_tool(node);
  start_all();
  wait_until_healed();
  written_.erase(written_.begin() + 9);
  EXPECT_EQ(read_all(), written_);
}

}  // namespace
}  // namespace cordwood::broker::simulation::accepted_loss_test
