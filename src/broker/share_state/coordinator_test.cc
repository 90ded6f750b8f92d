#include "broker/share_state/coordinator.h"

#include <gtest/gtest.h>

#include <set>

#include "broker/coordinator/shard_table.h"
#include "broker/share_state/coordinator_testing.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/read_share_group_state.h"
#include "protocol/messages/write_share_group_state.h"

namespace cordwood::broker::share_state::coordinator_test {
namespace {

using namespace protocol;

TEST(ShareCoordinator, ItHasNoTopicOrTimerUntilItIsUsed) {
  Config config = StateBroker::config();
  config.given["share.coordinator.state.topic.num.partitions"] = "3";
  StateBroker broker(config);
  EXPECT_EQ(broker.run({Action::read_summary, broker.key(0), {}}).status.error, ErrorCode::NOT_COORDINATOR);
  EXPECT_EQ((*broker)->image()->topic("__share_group_state"), nullptr);
  EXPECT_EQ(broker.initialize(broker.key(0)), ErrorCode::NONE);
  std::multiset<std::size_t> timers;
  for (const auto& shard : (*broker)->share_coordinator().shards().all_shards()) timers.insert(shard->timer_count());
  EXPECT_EQ(timers, (std::multiset<std::size_t>{0, 0, 2}));
}

TEST(ShareCoordinator, RequestsHaveAResultForEachPartitionAndTheStateSurvivesARestart) {
  StateBroker broker;
  const Key key = broker.key(0);
  broker.initialize(key);
  WriteShareGroupStateRequest write{.group_id = "g", .topics = {{.topic_id = key.topic_id}}};
  write.topics[0].partitions = {{.partition = 1}, {.start_offset = 4, .state_batches = {{2, 9, 2, 1}}}};
  const auto written = broker->call<WriteShareGroupStateResponse>(write, 1)->results.at(0).partitions;
  ASSERT_EQ(written.size(), 2U);
  EXPECT_EQ(written[0].error_code, ErrorCode::NONE);
  EXPECT_EQ(written[1].error_message, "Write operation on uninitialized share partition not allowed.");
  broker->restart();
  const ReadShareGroupStateRequest request{.group_id = "g",
                                           .topics = {{.topic_id = key.topic_id, .partitions = {{.leader_epoch = 1}}}}};
  const auto read = broker->call<ReadShareGroupStateResponse>(request, 0)->results.at(0).partitions.at(0);
  EXPECT_EQ(read.start_offset, 4);
  ASSERT_EQ(read.state_batches.size(), 1U);
  EXPECT_EQ(read.state_batches[0].first_offset, 4);
  broker->restart();
  EXPECT_EQ(broker.move_start(key, 5), ErrorCode::FENCED_LEADER_EPOCH);
}

TEST(ShareCoordinator, AWriteThatTheLogRejectsIsUndone) {
  StateBroker broker;
  broker->create_topic("__share_group_state", 1, {{"max.message.bytes", "200"}});
  broker.initialize(broker.key(0));
  PartitionState large{.leader_epoch = 0, .start_offset = Offset{1}};
  for (std::int64_t i = 2; i < 40; i += 2) large.batches.push_back({Offset{i}, Offset{i}});
  EXPECT_EQ(broker.run({Action::write, broker.key(0), large}).status.error, ErrorCode::UNKNOWN_SERVER_ERROR);
  EXPECT_EQ(broker.run({Action::read, broker.key(0), large}).state, (PartitionState{.start_offset = Offset{0}}));
}

TEST(ShareCoordinator, PruningStopsAtTheOldestSnapshotThatIsNeeded) {
  StateBroker broker;
  const Key busy = broker.key(0);
  const Key idle = broker.key(1);
  broker.initialize(busy);
  broker.initialize(idle);
  for (int start = 1; start <= 4; ++start) broker.move_start(busy, start);  // a snapshot is at offset 4
  broker->restart();
  broker.upkeep();
  EXPECT_EQ(broker.log()->log_start_offset(), Offset{1});
  EXPECT_EQ(broker.log()->log_end_offset(), Offset{8});  // both have got a cold snapshot
  broker.upkeep();
  broker.upkeep();
  EXPECT_EQ(broker.log()->log_start_offset(), Offset{6});
  EXPECT_EQ(broker.log()->log_end_offset(), Offset{8});
  broker->restart();
  EXPECT_EQ(broker.start_of(busy), Offset{4});
  EXPECT_EQ(broker.start_of(idle), Offset{0});
  for (const Key& key : {busy, idle}) broker.run({Action::remove, key, {}});
  broker.upkeep();
  EXPECT_EQ(broker.log()->log_start_offset(), Offset{9});
}

TEST(ShareCoordinator, DeletingATopicDeletesItsState) {
  StateBroker broker;
  broker->create_topic("other");
  const Key kept{"g", broker->topic_id("other"), PartitionId{0}};
  for (const Key& key : {broker.key(0), broker.key(1), kept}) broker.initialize(key);
  broker->call<DeleteTopicsResponse>(DeleteTopicsRequest{.topic_names = {"queue"}, .timeout_ms = 60'000}, 5);
  // A partition that still had its state would get UNKNOWN_TOPIC_OR_PARTITION.
  EXPECT_EQ(broker.move_start(broker.key(1), 1), ErrorCode::INVALID_REQUEST);
  EXPECT_EQ(broker.log()->log_end_offset(), Offset{5});
  EXPECT_EQ(broker.initialize(broker.key(0)), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  EXPECT_EQ(broker.start_of(kept), Offset{0});
}

}  // namespace
}  // namespace cordwood::broker::share_state::coordinator_test
