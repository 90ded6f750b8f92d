#include "storage/log/write/append_batches.h"

#include "storage/log_testing.h"

namespace cordwood::storage::append_batches_test {
namespace {

using testing_support::make_batch;

ByteVector joined(ByteVector first, const ByteVector& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

TEST(AppendBatches, AnIncompleteLastBatchIsLeftOutAndADescendingOneIsInvalid) {
  const ByteVector first = make_batch({.base_offset = Offset{5}});
  const ByteVector ascending = joined(first, make_batch({.base_offset = Offset{6}}));
  EXPECT_EQ(split_replicated_batches(ascending).batches.size(), 2u);
  const ReplicatedBatches cut = split_replicated_batches(BytesView(ascending).first(ascending.size() - 1));
  EXPECT_TRUE(cut.is_valid);
  EXPECT_EQ(cut.bytes.size(), first.size());
  EXPECT_FALSE(split_replicated_batches(joined(first, first)).is_valid);
}

TEST(AppendBatches, OnlyTheAbortOfAnOpenTransactionNeedsAnIndexEntry) {
  ByteVector data = make_batch({.producer_id = 7, .transactional = true});
  ByteVector marker = testing_support::make_marker(7, 0, true);
  const std::vector<BatchToAppend> batches{stamp_batch(data, Offset{0}, LeaderEpoch{0}),
                                           stamp_batch(marker, Offset{1}, LeaderEpoch{0})};
  const ProducerState producers(DurationMs{1000});
  EXPECT_EQ(count_aborts(producers, batches), 1);
  EXPECT_EQ(count_aborts(producers, std::span(batches).subspan(1)), 0);
}

TEST(AppendBatches, AProducersFurtherBatchJoinsARunOnlyIfItContinuesThePreviousOne) {
  const auto joins = [](const testing_support::BatchSpec& next) {
    const LogConfig config;
    const ProducerState producers(DurationMs{1000});
    GatheredRun run({.offset_index_max_entries = 100, .time_index_max_entries = 100}, Offset{0}, config, producers, {});
    std::vector batches{make_batch({.records = 2, .producer_id = 7, .producer_epoch = 1, .transactional = true}),
                        make_batch({.producer_id = 8, .sequence = 5}), make_batch(next)};
    EXPECT_TRUE(run.add(batches[0], LeaderEpoch{0}, AppendOrigin::client));
    EXPECT_TRUE(run.add(batches[1], LeaderEpoch{0}, AppendOrigin::client));
    return run.add(batches[2], LeaderEpoch{0}, AppendOrigin::client);
  };
  EXPECT_TRUE(joins({.producer_id = 7, .producer_epoch = 1, .sequence = 2, .transactional = true}));
  EXPECT_FALSE(joins({.producer_id = 7, .producer_epoch = 1, .sequence = 1, .transactional = true}));
  EXPECT_FALSE(joins({.producer_id = 7, .producer_epoch = 1, .sequence = 3, .transactional = true}));
  EXPECT_FALSE(joins({.producer_id = 7, .producer_epoch = 0, .sequence = 2, .transactional = true}));
  EXPECT_FALSE(joins({.producer_id = 7, .producer_epoch = 1, .sequence = 2, .transactional = false}));
}

TEST(AppendBatches, ADuplicateWithinARunEndsIt) {
  const LogConfig config;
  const ProducerState producers(DurationMs{1000});
  GatheredRun run({.offset_index_max_entries = 100, .time_index_max_entries = 100}, Offset{0}, config, producers, {});
  ByteVector batch = make_batch({.producer_id = 7});
  ByteVector retry = batch;
  EXPECT_TRUE(run.add(batch, LeaderEpoch{0}, AppendOrigin::client));
  EXPECT_FALSE(run.add(retry, LeaderEpoch{0}, AppendOrigin::client));
}

}  // namespace
}  // namespace cordwood::storage::append_batches_test
