#include "storage/log/maintenance/cleaner_access.h"

#include "storage/log/log_parts_testing.h"

namespace cordwood::storage::cleaner_access_test {
namespace {

class CleanerAccessTest : public testing_support::LogPartsTest {
 protected:
  CleanerAccessTest() {
    add_segments(3);
    view = log->cleaner.view_for_cleaning();
  }
  // Replaces the first two segments of the view with an empty one.
  Result<void> replace() {
    const auto fresh = Segment::create(disk, kDirectory, Offset{0}, Segment::Settings::from({}, world.random, nullptr),
                                       world.clock.now(), Segment::IndexFiles::with_first_append, kCleanedSuffix);
    return log->cleaner.replace_segments(view, {view.segments->at(0), view.segments->at(1)}, {fresh.value()});
  }

  static constexpr const char* kDirectory = testing_support::kDirectory;
  CleaningView view;
};

TEST_F(CleanerAccessTest, DeletesTheOldSegmentsAndTheSnapshotBetweenThem) {
  replace().value();
  EXPECT_EQ(bases(), (std::vector<std::int64_t>{0, 2, 3}));
  EXPECT_TRUE(exists(path(1, ".snapshot.deleted")));
  EXPECT_TRUE(exists(path(2, ".snapshot")));
}

TEST_F(CleanerAccessTest, ATruncationInvalidatesTheView) {
  log->truncator.truncate_to(Offset{2}).value();
  EXPECT_EQ(replace().error().code, Errc::closed);
  EXPECT_EQ(bases(), (std::vector<std::int64_t>{0, 1, 2}));
  EXPECT_EQ(state(), LogState::open);
}

}  // namespace
}  // namespace cordwood::storage::cleaner_access_test
