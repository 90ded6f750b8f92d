// Backward reading on a simulated log, whose gaps are too large for a real one in a test.
#include "inspector/reading/backward_walk.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

namespace cordwood::inspector::backward_walk_test {
namespace {

// Each batch has one offset.
class SparseReader final : public PartitionReader {
 public:
  SparseReader(std::vector<std::int64_t> offsets, std::size_t batch_bytes)
      : PartitionReader({}, {}), offsets_(std::move(offsets)), bytes_(batch_bytes) {}

  std::optional<NodeId> serving_broker() const override { return std::nullopt; }
  Result<Offset> first_offset_since(TimestampMs /*time*/) override { return Offset{0}; }
  Result<BatchWalk> read(Offset from, Offset end, const BatchVisitor& visit) override {
    ++reads;
    for (auto at = std::ranges::lower_bound(offsets_, from.value); at != offsets_.end() && *at < end.value; ++at) {
      const ReadBatch batch{.bytes = bytes_, .last_offset = Offset{*at}};
      if (visit(batch) == record::Walk::stop) return BatchWalk{.next = Offset{*at}};
      bytes_read += std::ssize(bytes_);
    }
    return BatchWalk{.next = end};
  }

  // Returns the last `count` offsets below `end`, the highest first.
  std::vector<std::int64_t> last(std::size_t count, Offset end) {
    std::vector<std::int64_t> found;
    const BatchVisitor visit = [&](const ReadBatch& batch) {
      if (found.size() == count) return record::Walk::stop;
      found.push_back(batch.last_offset.value);
      return record::Walk::go_on;
    };
    BackwardWalk walk;
    while (end > Offset{0} && found.size() < count) end = walk.read(*this, Offset{0}, end, visit).value().next;
    return found;
  }

  int reads = 0;
  std::int64_t bytes_read = 0;

 private:
  Result<TransactionOutcome> find_outcome(const record::BatchHeader& /*header*/) override {
    return TransactionOutcome::committed;
  }

  std::vector<std::int64_t> offsets_;
  ByteVector bytes_;
};

TEST(BackwardWalk, CrossesAHugeGapWithoutReadingTheDenseLogBeforeIt) {
  constexpr std::int64_t kFar = 1'000'000'000'000;
  std::vector<std::int64_t> offsets;
  for (std::int64_t offset = 0; offset < 100'000; ++offset) offsets.push_back(offset);
  offsets.push_back(kFar);
  SparseReader reader(offsets, 10 * KiB);
  EXPECT_EQ(reader.last(3, Offset{kFar + 1}), (std::vector<std::int64_t>{kFar, 99'999, 99'998}));
  EXPECT_LT(reader.reads, 100);
  EXPECT_LT(reader.bytes_read, 8 * MiB);
}

TEST(BackwardWalk, VisitsEachBatchOnceWhateverItsSize) {
  std::vector<std::int64_t> offsets;
  for (std::int64_t i = 0; i < 12; ++i) offsets.push_back(i < 6 ? i : i * i * i * i);
  for (const std::int64_t size : {std::int64_t{100}, 3 * MiB}) {
    SparseReader reader(offsets, static_cast<std::size_t>(size));
    EXPECT_EQ(reader.last(100, Offset{INT64_MAX}), std::vector<std::int64_t>(offsets.rbegin(), offsets.rend()));
  }
}

}  // namespace
}  // namespace cordwood::inspector::backward_walk_test
