#include "storage/health/replica_health.h"

#include <gtest/gtest.h>

#include "io/memory_file_system.h"

namespace cordwood::storage::replica_health_test {
namespace {

constexpr const char* kFile = "/t-0/replica-health";

class ReplicaHealthFile : public testing::Test {
 protected:
  ReplicaHealthFile() { fs_.create_directories("/t-0").value(); }
  ReplicaHealth read() { return read_replica_health(fs_, "/t-0").value(); }

  io::MemFileSystem fs_;
  const ReplicaHealth full_{.suspect_offsets = {Offset{3}, Offset{9}},
                            .is_stale = true,
                            .is_short = true,
                            .committed_end = {40},
                            .sparse_below = {5},
                            .cause = "two\nlines = \\",
                            .is_unproven = true,
                            .may_diverge = true,
                            .compacted_below = {20},
                            .unordered_below = {7},
                            .flushed_end = {30}};
};

TEST_F(ReplicaHealthFile, KeepsEveryFieldAndIsDeletedWhenNoneIsLeft) {
  write_replica_health(fs_, "/t-0", full_).value();
  EXPECT_EQ(read(), full_);
  write_replica_health(fs_, "/t-0", {}).value();
  EXPECT_FALSE(fs_.exists(kFile).value());
  EXPECT_TRUE(read().is_intact());
}

TEST_F(ReplicaHealthFile, MakesTheReplicaShortIfItIsMalformed) {
  const std::string sound = "version=1\nstale=false\nshort=false\ncommitted.end=0\nsparse.below=3\n";
  io::write_file_atomically(fs_, kFile, as_bytes(sound)).value();
  ASSERT_TRUE(read().is_intact());
  for (const char* line : {"version=2", "short=", "sparse.below=-1", "suspect.offsets=1,x", "given.up=4"}) {
    io::write_file_atomically(fs_, kFile, as_bytes(sound + line)).value();
    EXPECT_TRUE(read().is_short && read().has_evidence()) << line;
  }
}

TEST(ReplicaHealth, EvidenceOfALossOutweighsTheDoubtAfterACrash) {
  const ReplicaHealth doubt{.is_short = true, .cause = "crash", .is_unproven = true};
  const ReplicaHealth loss{.is_short = true, .cause = "torn"};
  EXPECT_FALSE(doubt.has_evidence());
  for (auto [first, second] : {std::pair(doubt, loss), std::pair(loss, doubt)}) {
    first.add(second);
    EXPECT_EQ(first, loss);
  }
}

}  // namespace
}  // namespace cordwood::storage::replica_health_test
