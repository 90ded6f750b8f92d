// What kafka-replica-verification holds to be alike: batches by last offset and checksum, below every replica's high watermark.
#include "cli/cluster/replica_comparison.h"

#include <gtest/gtest.h>

#include "record/builder.h"

namespace cordwood::cli::replica_comparison_test {
namespace {

TEST(BatchMarks, AreThoseOfWholeBatches) {
  ByteVector bytes;
  for (std::int64_t base : {0, 2, 4}) {
    record::BatchBuilder builder({.base_offset = Offset{base}});
    builder.add(TimestampMs{1}, {}, as_bytes("a"));
    builder.add(TimestampMs{2}, {}, as_bytes("b"));
    ByteVector batch = builder.build();
    bytes.insert(bytes.end(), batch.begin(), batch.end());
  }
  bytes.pop_back();
  std::vector<BatchMark> marks = batch_marks(bytes);
  ASSERT_EQ(marks.size(), 2U);
  EXPECT_EQ(marks[0].last_offset, 1);
  EXPECT_EQ(marks[1].last_offset, 3);
  EXPECT_EQ(marks[0].checksum, marks[1].checksum) << "offsets lie outside of it";
  EXPECT_TRUE(batch_marks({}).empty());
}

TEST(ReplicaComparison, GoesAsFarAsAllReplicasDo) {
  std::vector<BatchMark> batches = {{4, 11}, {9, 12}, {12, 13}};
  struct Row {
    std::vector<ReplicaAnswer> answers;
    std::optional<std::int64_t> next;
    std::int64_t high_watermark;
  };
  const Row kRows[] = {
      {{{1, 13, batches}, {2, 13, batches}}, 13, 13},
      {{{1, 13, batches}, {2, 10, batches}}, 10, 13},                              // the second one's high watermark
      {{{1, 13, batches}, {2, 13, {batches[0]}}}, 5, 13},                          // it has no more yet
      {{{1, 13, batches}, {2, -1, {}}}, {}, 13},                                   // it did not answer
      {{{1, 13, batches}}, 13, 13},
      {{{1, 7, {}}, {2, 7, {}}}, {}, 7},
  };
  for (const Row& row : kRows) {
    ReplicaVerdict verdict = compare_replicas(row.answers);
    EXPECT_EQ(verdict.next_offset, row.next);
    EXPECT_EQ(verdict.high_watermark, row.high_watermark);
    EXPECT_TRUE(verdict.mismatches.empty());
  }
}

TEST(ReplicaComparison, NamesWhatDiffers) {
  ReplicaVerdict by_checksum = compare_replicas({{1, 10, {{4, 11}, {9, 12}}}, {2, 10, {{4, 99}, {9, 12}}}});
  ASSERT_EQ(by_checksum.mismatches.size(), 1U);
  EXPECT_FALSE(by_checksum.mismatches[0].by_offset());
  EXPECT_EQ(by_checksum.mismatches[0].second_batch.checksum, 99U);
  EXPECT_EQ(by_checksum.next_offset, 10) << "what follows is compared too";

  ReplicaVerdict by_offset = compare_replicas({{1, 10, {{4, 11}, {9, 12}}}, {3, 10, {{4, 11}, {8, 12}}}});
  ASSERT_EQ(by_offset.mismatches.size(), 1U);
  EXPECT_TRUE(by_offset.mismatches[0].by_offset());
  EXPECT_EQ(by_offset.mismatches[0].first, 1);
  EXPECT_EQ(by_offset.mismatches[0].second, 3);
  EXPECT_EQ(by_offset.next_offset, 5);
}

}  // namespace
}  // namespace cordwood::cli::replica_comparison_test
