#include "storage/health/kept_records.h"

#include <gtest/gtest.h>

#include "io/faulty_file_system.h"
#include "storage/log_testing.h"

namespace cordwood::storage::kept_records_test {
namespace {

using testing_support::content_of;
using testing_support::files_in;
using testing_support::put;

class KeptRecords : public testing::Test {
 protected:
  KeptRecords() {
    put(disk_, "/data/t-0/00000000000000000000.log", "first");
    put(disk_, "/data/t-0/00000000000000000005.log", "second");
  }
  Result<std::string> keep() { return keep_removed_records(fs_, "/data/t-0", {Offset{0}, FilePosition{2}}, "Why."); }
  std::string kept(const std::string& name) { return content_of(disk_, "/data/t-0/damaged/" + name); }

  io::MemFileSystem disk_;
  io::FaultyFileSystem fs_{disk_};
};

TEST_F(KeptRecords, AreSavedCompletelyOrNotAtAll) {
  const auto before = files_in(disk_);
  std::int64_t call = 1;
  for (fs_.arm({.fail_at = call}); !keep(); fs_.arm({.fail_at = ++call})) {
    ASSERT_TRUE(fs_.has_failed());
    ASSERT_EQ(files_in(disk_), before) << call;
  }
  EXPECT_FALSE(fs_.has_failed());
  EXPECT_EQ(kept("cut-000001/00000000000000000000.log.from-0000000002"), "rst");
  EXPECT_EQ(kept("cut-000001/00000000000000000005.log.from-0000000000"), "second");
}

TEST_F(KeptRecords, AreNotWrittenIfTheyCannotFit) {
  disk_.set_space({.total = {GiB}, .available = {5}});
  EXPECT_EQ(keep().error().code, Errc::no_space);
  EXPECT_TRUE(fs_.trace().empty());
}

TEST_F(KeptRecords, OfAnInterruptedCutSurviveAFailure) {
  put(disk_, "/data/t-0/damaged/cut-000001/00000000000000000009.log", "only copy");
  fs_.arm({.counted = io::FileCall::rename, .fail_at = 2});
  EXPECT_FALSE(keep());
  EXPECT_EQ(kept("cut-000001/00000000000000000009.log"), "only copy");
}

TEST_F(KeptRecords, AreNeitherSavedTwiceNorOverwritten) {
  keep().value();
  const auto saved = files_in(disk_);
  keep().value();
  EXPECT_EQ(files_in(disk_), saved);
  put(disk_, "/data/t-0/00000000000000000005.log", "other");
  keep().value();
  EXPECT_EQ(kept("cut-000001/00000000000000000005.log.from-0000000000"), "second");
  EXPECT_EQ(kept("cut-000002/00000000000000000005.log.from-0000000000"), "other");
}

}  // namespace
}  // namespace cordwood::storage::kept_records_test
