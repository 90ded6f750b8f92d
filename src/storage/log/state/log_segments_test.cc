#include "storage/log/state/log_segments.h"

#include "storage/log_testing.h"

namespace cordwood::storage::log_segments_test {
namespace {

class LogSegmentsTest : public testing::Test {
 protected:
  std::shared_ptr<Segment> create(std::int64_t base) {
    const Segment::Settings settings = Segment::Settings::from({}, world.random, nullptr);
    return Segment::create(*world.fs, "/", Offset{base}, settings, world.clock.now(),
                           Segment::IndexFiles::with_first_append)
        .value();
  }

  testing_support::World world;
  LogSegments segments{{create(10)}, {Offset{20}, Offset{10}, FilePosition{0}}, Offset{12}, Offset{99}};
};

TEST_F(LogSegmentsTest, ReadersKeepTheListThatTheyLoaded) {
  const auto before = segments.published();
  AppendLock lock(segments.locks());
  segments.publish({before->front(), create(20)});
  EXPECT_EQ(before->size(), 1u);
  EXPECT_EQ(segments.published()->size(), 2u);
  segments.withdraw();
  EXPECT_TRUE(segments.published()->empty());
  EXPECT_EQ(segments.active().base_offset(), Offset{20});
}

TEST_F(LogSegmentsTest, TheLastStableOffsetLiesBetweenTheStartAndTheHighWatermark) {
  EXPECT_EQ(segments.high_watermark(), Offset{20});
  AppendLock lock(segments.locks());
  segments.set_first_unstable(Offset{11});
  EXPECT_EQ(segments.last_stable(Offset{20}), Offset{12});
  segments.set_first_unstable(Offset{18});
  EXPECT_EQ(segments.last_stable(Offset{15}), Offset{15});
  segments.set_first_unstable(std::nullopt);
  EXPECT_EQ(segments.last_stable(Offset{20}), Offset{20});
}

TEST_F(LogSegmentsTest, AReaderSeesNothingOfASegmentAfterItsEnd) {
  const LogEnd end{Offset{20}, Offset{10}, FilePosition{77}};
  EXPECT_EQ(end.position_in(*segments.published()->front()), FilePosition{77});
  EXPECT_EQ(end.position_in(*create(20)), FilePosition{0});
}

TEST_F(LogSegmentsTest, TheMarkForDiskIoEndsWithTheLock) {
  {
    AppendLock lock(segments.locks(), LockHold::across_io);
    EXPECT_TRUE(segments.locks().is_append_lock_held_across_io());
  }
  EXPECT_FALSE(segments.locks().is_append_lock_held_across_io());
}

}  // namespace
}  // namespace cordwood::storage::log_segments_test
