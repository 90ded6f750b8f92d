#include "broker/replication/leader/forgotten_batches.h"

#include <gtest/gtest.h>

#include <vector>

#include "storage/log_testing.h"

namespace cordwood::broker::forgotten_batches_test {
namespace {

namespace support = storage::testing_support;

support::BatchSpec batch_of_producer(std::int32_t sequence) {
  return {.records = 3, .producer_id = 7, .sequence = sequence};
}

TEST(ForgottenBatches, TheLastFiveBatchesAreFoundAfterARestart) {
  support::World world;
  auto log = support::open_log(world, support::small_segments());
  std::vector<Offset> offsets;
  for (std::int32_t i = 0; i < 7; ++i) {
    offsets.push_back(support::append(*log, batch_of_producer(3 * i)).base_offset);
    support::append(*log, {.records = 3, .producer_id = 8, .sequence = 3 * i});
    for (int other = 0; other < 10; ++other) support::append(*log, {.records = 9});
  }
  log->close_cleanly().value();
  log.reset();
  log = support::open_log(world, support::small_segments());
  ASSERT_EQ(support::append(*log, batch_of_producer(15)).fault, storage::AppendFault::out_of_order_sequence);

  const auto find = [&](const support::BatchSpec& spec) {
    const auto found = find_forgotten_batch(*log, record::read_header(support::make_batch(spec)).value()).value();
    return found ? found->first_offset() : Offset{-1};
  };
  for (std::size_t i = 2; i < 6; ++i) EXPECT_EQ(find(batch_of_producer(3 * static_cast<std::int32_t>(i))), offsets[i]);
  EXPECT_EQ(find(batch_of_producer(3)), Offset{-1}) << "the sixth from the end";
  EXPECT_EQ(find(batch_of_producer(13)), Offset{-1}) << "inside a batch";
  EXPECT_EQ(find(batch_of_producer(30)), Offset{-1}) << "after a gap";
  EXPECT_EQ(find({.records = 2, .producer_id = 7, .sequence = 12}), Offset{-1}) << "another length";
  EXPECT_EQ(find({.records = 3, .producer_id = 7, .producer_epoch = 1, .sequence = 12}), Offset{-1});
}

TEST(ForgottenBatches, AnEarlierBatchThatWasNeverWrittenIsNotFound) {
  support::World world;
  const auto log = support::open_log(world, support::small_segments());
  support::append(*log, {.records = 3});
  ASSERT_EQ(support::append(*log, batch_of_producer(3), storage::AppendOrigin::replication).fault,
            storage::AppendFault::none);
  const ByteVector lost = support::make_batch(batch_of_producer(0));
  EXPECT_EQ(find_forgotten_batch(*log, record::read_header(lost).value()).value(), std::nullopt);
}

}  // namespace
}  // namespace cordwood::broker::forgotten_batches_test
