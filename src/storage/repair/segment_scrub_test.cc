#include "storage/repair/segment_scrub.h"

#include <gtest/gtest.h>

#include "storage/directory_files.h"
#include "storage/log_testing.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::segment_scrub_test {
namespace {

using testing_support::append;
using testing_support::append_marker;
using testing_support::content_of;

// The closed segment has two aborted transactions and a plain record.
class SegmentScrubTest : public testing::Test {
 protected:
  SegmentScrubTest() {
    OpenOptions options = testing_support::small_segments();
    options.config.segment_bytes = {MiB};
    log_ = testing_support::open_log(world_, options);
    for (const std::int64_t producer : {7, 8}) {
      append(*log_, {.producer_id = producer, .transactional = true});
      append_marker(*log_, producer, true);
    }
    append(*log_, {});
    log_->roll().value();
  }

  static io::Path path(std::string_view suffix) {
    return io::join(testing_support::kDirectory, segment_file_name(Offset{0}, suffix));
  }
  std::shared_ptr<io::File> open(std::string_view suffix) {
    return world_.fs->open(path(suffix), io::OpenMode::read_write).value();
  }
  void overwrite(std::string_view suffix, std::int64_t position) {
    open(suffix)->write_at({position}, ByteVector{std::byte{0x55}}).value();
  }
  std::optional<BatchFault> scrub() {
    return SegmentScrub::begin(*world_.fs, *log_, Offset{0})->check(*log_, {MiB}).fault;
  }
  std::vector<AbortedTransaction> aborted() {
    return log_->read({Offset{0}, ByteCount{MiB}, true, ReadLimit::last_stable}).value().aborted;
  }

  const std::vector<AbortedTransaction> both_ = {{7, {0}}, {8, {2}}};
  testing_support::World world_;
  std::shared_ptr<PartitionLog> log_;
};

TEST_F(SegmentScrubTest, ChangesNothingInASoundSegment) {
  const auto before = testing_support::files_in(*world_.fs);
  EXPECT_FALSE(scrub());
  EXPECT_EQ(testing_support::files_in(*world_.fs), before);
}

TEST_F(SegmentScrubTest, ReportsACorruptBatchAndLeavesIt) {
  overwrite(kLogSuffix, open(kLogSuffix)->size()->value - 2);
  const std::string before = content_of(*world_.fs, path(kLogSuffix));
  EXPECT_TRUE(scrub().value().cause.contains("the batch at offset 4"));
  EXPECT_EQ(content_of(*world_.fs, path(kLogSuffix)), before);
}

TEST_F(SegmentScrubTest, RebuildsATransactionIndexWhateverByteHasChanged) {
  for (std::int64_t position = 0; position < 2 * TxnIndex::kEntrySize; ++position) {
    overwrite(kTxnIndexSuffix, position);
    EXPECT_FALSE(scrub());
    EXPECT_EQ(aborted(), both_) << "byte " << position;
  }
}

TEST_F(SegmentScrubTest, AReadDoesNotWaitForItIfTheTransactionIndexIsShortOrMalformed) {
  ASSERT_EQ(aborted(), both_);
  open(kTxnIndexSuffix)->truncate({TxnIndex::kEntrySize}).value();
  EXPECT_EQ(aborted(), both_);
  overwrite(kTxnIndexSuffix, 0);
  EXPECT_EQ(aborted(), both_);
}

}  // namespace
}  // namespace cordwood::storage::segment_scrub_test
