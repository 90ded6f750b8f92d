#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/replication/partition.h"
#include "record/builder.h"

namespace cordwood::broker::produce_adapters_test {
namespace {

TEST(ProduceAdapters, AppendAllFollowsTheQueuedAppendsAndWakesWaiters) {
  TestBroker broker;
  broker.create_topic("t");
  const std::shared_ptr<Partition> partition = broker->partitions().find("t", PartitionId{0});
  record::BatchBuilder builder(record::BatchOptions{});
  builder.add(TimestampMs{1'700'000'000'000}, {}, as_bytes("value"));
  std::vector<ByteVector> batches(3, builder.build());
  partition->queue_appends({MutableBytesView(batches[0])}, storage::AppendOrigin::client, [](const auto&) {});
  bool is_woken = false;
  partition->add_replication_waiter(Offset{3}, [&is_woken] { is_woken = true; });

  const std::vector<MutableBytesView> later{batches[1], batches[2]};
  const std::vector<Partition::Appended> results = partition->append_all(later, storage::AppendOrigin::client);
  ASSERT_EQ(results.size(), 2U);
  EXPECT_EQ(results[0].base_offset, Offset{1});
  EXPECT_EQ(results[1].base_offset, Offset{2});
  EXPECT_TRUE(is_woken);
}

}  // namespace
}  // namespace cordwood::broker::produce_adapters_test
