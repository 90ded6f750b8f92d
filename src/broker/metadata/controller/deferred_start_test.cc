#include "broker/metadata/controller/deferred_start.h"

#include <gtest/gtest.h>

#include <cerrno>

#include "broker/metadata/controller/controller_testing.h"
#include "broker/metadata/log/metadata_log.h"
#include "io/faulty_file_system.h"

namespace cordwood::broker::metadata::deferred_start_test {
namespace {

constexpr io::FileCall kNeedsSpace = io::FileCall::write | io::FileCall::reserve;

enum class End { stop, kill };

class DeferredStart : public ::testing::TestWithParam<End> {
 protected:
  void fill_disk(io::FileCall failing = kNeedsSpace, std::int64_t from_call = 1) {
    fs_.arm({.counted = failing, .fail_at = from_call, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  }
  static void end(TestController& node) {
    if (GetParam() == End::kill) return node.kill();
    const Result<void> stopped = node.stop();
    EXPECT_TRUE(stopped) << stopped.error().message();
  }
  void SetUp() override {
    TestController node(fs_);
    ASSERT_TRUE(node.start());
    ASSERT_EQ(node.create_topic("orders", 3), "");
    end(node);
  }
  Image stored() {
    MemoryLogger logger;
    return load_metadata(disk_, "/data", logger).value().image;
  }
  std::int32_t stored_leader_epoch() { return stored().partition({"orders", PartitionId{0}})->leader_epoch; }

  io::MemFileSystem disk_;
  io::FaultyFileSystem fs_{disk_};
};

TEST_P(DeferredStart, LeadsEveryTimeWithoutWritingARecord) {
  const Image before = stored();
  fill_disk();
  for (int start = 0; start < 4; ++start) {
    TestController node(fs_);
    const Result<void> started = node.start();
    ASSERT_TRUE(started) << started.error().message();
    EXPECT_TRUE(node.logger.contains("too full to record this start"));
    EXPECT_FALSE(node.image()->brokers.at(NodeId{1}).fenced);
    EXPECT_EQ(node.partition("orders").leader, NodeId{1});
    EXPECT_EQ(node.partition("orders").isr, std::vector{NodeId{1}});
    EXPECT_EQ(node.partition("orders").leader_epoch, stored_leader_epoch());
    end(node);
  }
  EXPECT_EQ(stored().next_offset, before.next_offset);
}

TEST_P(DeferredStart, IsCompletedInOneStepWhenThereIsSpace) {
  const std::int32_t epoch_before = stored_leader_epoch();
  fill_disk();
  TestController node(fs_);
  ASSERT_TRUE(node.start());
  int images = 0;
  node.controller().add_listener([&](const Image&, const std::shared_ptr<const Image>&) { ++images; });
  node.controller().keep_house();
  EXPECT_EQ(images, 0);

  fs_.disarm();
  node.controller().keep_house();
  EXPECT_EQ(images, 1);
  EXPECT_EQ(node.partition("orders").leader, NodeId{1});
  EXPECT_GT(node.partition("orders").leader_epoch, epoch_before);
  EXPECT_TRUE(same_content(*node.image(), stored()));
  EXPECT_EQ(node.controller().epoch(), stored().epoch);
}

TEST_P(DeferredStart, KeepsADeletionOverAPowerCut) {
  fill_disk();
  TestController node(fs_);
  ASSERT_TRUE(node.start());
  fs_.disarm();
  ASSERT_EQ(node.delete_topic("orders"), "");
  EXPECT_TRUE(node.image()->topics.empty());
  EXPECT_FALSE(node.image()->brokers.at(NodeId{1}).fenced);

  const auto after = disk_.crash_clone(1);
  TestController again(*after);
  ASSERT_TRUE(again.start());
  EXPECT_TRUE(again.image()->topics.empty());
}

// Allocating ahead succeeds here, as on a file system that does not support it, so the appends themselves fail.
TEST_P(DeferredStart, MayBeginAtAnyWrite) {
  for (std::int64_t write = 1;; ++write) {
    SCOPED_TRACE(write);
    fill_disk(io::FileCall::write, write);
    TestController node(fs_);
    const Result<void> started = node.start();
    ASSERT_TRUE(started) << started.error().message();
    EXPECT_EQ(node.partition("orders").leader, NodeId{1});
    EXPECT_EQ(node.partition("orders").leader_epoch, stored_leader_epoch());
    end(node);
    if (!fs_.has_failed()) break;
  }
}

TEST_P(DeferredStart, AChangeThatDoesNotFitIsRejectedAndTheControllerGoesOn) {
  TestController node(fs_, {"/data"}, 8);  // another seed, for another topic id
  ASSERT_TRUE(node.start());
  for (const io::FileCall failing : {kNeedsSpace, io::FileCall::write}) {
    fill_disk(failing);
    EXPECT_NE(node.create_topic("more"), "");
    EXPECT_EQ(node.image()->topic("more"), nullptr);
  }
  fs_.disarm();
  EXPECT_EQ(node.create_topic("more"), "");
  EXPECT_TRUE(same_content(*node.image(), stored()));
}

TEST(FirstStart, OnAFullDiskSaysWhatToDo) {
  io::MemFileSystem disk;
  io::FaultyFileSystem fs(disk);
  fs.arm({.counted = kNeedsSpace, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = ENOSPC});
  const Result<void> started = TestController(fs).start();
  ASSERT_FALSE(started);
  EXPECT_NE(started.error().what.find("free a few megabytes"), std::string::npos) << started.error().what;
}

INSTANTIATE_TEST_SUITE_P(After, DeferredStart, ::testing::Values(End::stop, End::kill),
                         [](const auto& instance) { return instance.param == End::stop ? "AStop" : "AKill"; });

}  // namespace
}  // namespace cordwood::broker::metadata::deferred_start_test
