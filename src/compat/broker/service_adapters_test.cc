// The released constructors and functions that take a Broker. tests/simulation/adapters_test.cc has more.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "broker/broker_testing.h"
#include "broker/coordinator/local_shard_log.h"
#include "broker/coordinator/shard_table.h"
#include "broker/groups/feature_activation.h"
#include "broker/groups/offsets/transactional_commit.h"
#include "broker/groups/share/end_offsets.h"
#include "broker/groups/share/group_deletion.h"
#include "broker/groups/share/offset_changes.h"
#include "broker/groups/share/offset_reader.h"
#include "broker/replication/local_marker_channel.h"
#include "broker/security/tls_alteration.h"
#include "broker/share_fetch/dead_letters/producer.h"
#include "broker/share_fetch/dead_letters/topic.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/share_state/state_shard.h"
#include "broker/telemetry/client_metrics.h"
#include "broker/topic_creation.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/producer_ids_in_use.h"
#include "broker/transactions/timely_producer_id.h"
#include "broker/transactions/transaction_shard.h"

namespace cordwood::broker::service_adapters_test {
namespace {

using protocol::ErrorCode;
using testing::ElementsAre;
using testing::Key;

class ServiceAdapters : public testing::Test {
 protected:
  ServiceAdapters() { broker_.create_topic("t"); }

  void settle() {
    broker_->controller().wait_until_idle();
    broker_.step();
  }

  TestBroker broker_;
  const TopicPartition t_{"t", PartitionId{0}};
};

TEST_F(ServiceAdapters, CreateTopics) {
  std::optional<ErrorCode> internal;
  create_internal_topic(*broker_, "__consumer_offsets", [&](ErrorCode error) { internal = error; });
  create_missing_topics(*broker_, {"a", "beyond-the-limit"}, 1);
  create_missing_topics(*broker_, {"throttled"}, 1, nullptr, [](std::int64_t) { return false; });
  TopicCreationErrors errors;
  create_topics(*broker_, {automatic_topic(broker_->config(), "b"), automatic_topic(broker_->config(), "t")},
                *broker_.connection()->peer, "test", nullptr,
                [&](const TopicCreationErrors& found) { errors = found; });
  share_fetch::create_dead_letter_topic(*broker_, "dlq", [](const share_fetch::Status&) {});
  settle();
  EXPECT_EQ(internal, ErrorCode::NONE);
  EXPECT_THAT(errors, ElementsAre(Key("t")));
  EXPECT_THAT(broker_->image()->topics,
              ElementsAre(Key("__consumer_offsets"), Key("a"), Key("b"), Key("dlq"), Key("t")));
  EXPECT_EQ(topic_rules(*broker_).directories, broker_->controller().online_directories());
}

TEST_F(ServiceAdapters, EnableAFeatureAtItsFirstUse) {
  using groups::GroupFeature;
  groups::RaisableFeatures raisable;
  raisable.reload(*broker_);
  EXPECT_TRUE(raisable.contains(GroupFeature::share));
  EXPECT_TRUE(groups::is_available(*broker_, GroupFeature::share));
  EXPECT_FALSE(groups::is_enabled(*broker_, GroupFeature::share));
  EXPECT_EQ(groups::first_use_error(*broker_, GroupFeature::share), ErrorCode::COORDINATOR_NOT_AVAILABLE);
  groups::enable_on_first_use(*broker_, GroupFeature::share, [](bool is_enabled) { EXPECT_TRUE(is_enabled); });
  settle();
  EXPECT_TRUE(groups::is_enabled(*broker_, GroupFeature::share));
}

TEST_F(ServiceAdapters, ReachTheGroupCoordinator) {
  namespace share = groups::share;
  std::vector<ErrorCode> errors;
  const auto note = [&](const auto& response) { errors.push_back(response.error_code); };
  share::alter_offsets(*broker_, {.group_id = "g"}, note);
  share::delete_offsets(*broker_, {.group_id = "g"}, note);
  share::check_offset_deletion(*broker_, {.group_id = "g"}, note);
  share::describe_offsets(*broker_, {.group_id = "g", .topics = std::nullopt}, note);
  share::delete_group_state(*broker_, "g", [&](ErrorCode error) { errors.push_back(error); });
  // __consumer_offsets does not exist.
  EXPECT_EQ(errors, std::vector(5, ErrorCode::NOT_COORDINATOR));

  protocol::TxnOffsetCommitRequest commit{.transactional_id = "x", .group_id = "g"};
  commit.topics.emplace_back().name = "t";
  commit.topics.back().partitions.emplace_back();
  std::optional<ErrorCode> committed;
  groups::commit_in_transaction(*broker_, commit, {4, "test", "127.0.0.1"}, [&](const auto& response) {
    committed = response.topics.at(0).partitions.at(0).error_code;
  });
  EXPECT_EQ(committed, ErrorCode::COORDINATOR_NOT_AVAILABLE);

  broker_.produce("t", 0, {"a", "b"});
  share::EndOffsets ends;
  share::find_end_offsets(*broker_, {t_}, [&](const share::EndOffsets& found) { ends = found; });
  EXPECT_EQ(ends.at(t_).offset, Offset{2});
}

TEST_F(ServiceAdapters, WriteToPartitions) {
  const coordinator::LocalShardLog log(*broker_, broker_->partitions().find(t_), LeaderEpoch{0}, "tests");
  EXPECT_TRUE(log.is_empty());
  LocalMarkerChannel markers(*broker_, nullptr);
  std::vector<ErrorCode> errors;
  markers.write({.producer_id = ProducerId{7}, .producer_epoch = ProducerEpoch{0}, .coordinator_epoch = 0}, {&t_, 1},
                [&](auto results) { errors.assign(results.begin(), results.end()); });
  broker_.step();
  EXPECT_THAT(errors, ElementsAre(ErrorCode::NONE));
  EXPECT_FALSE(log.is_empty());

  share_fetch::DeadLetterProducer letters(*broker_);
  std::optional<ErrorCode> produced;
  letters.produce({.name = t_, .topic_id = Uuid{}, .leader = broker_->config().node_id}, {},
                  [&](const share_fetch::Status& status) { produced = status.error; });
  EXPECT_EQ(produced, ErrorCode::NOT_LEADER_OR_FOLLOWER);  // The topic has another id.
}

TEST_F(ServiceAdapters, SkipAndAllocateProducerIds) {
  skip_producer_ids_below(*broker_, 5'000);
  skip_producer_ids_of(*broker_, t_);
  skip_producer_ids_in_use(*broker_);
  EXPECT_GE(broker_->image()->next_producer_id, 5'000);
  std::optional<ProducerId> id;
  transactions::allocate_timely_producer_id(*broker_, [&](std::optional<ProducerId> allocated) { id = allocated; });
  settle();
  EXPECT_GE(id, ProducerId{5'000});
}

TEST_F(ServiceAdapters, ATransactionShardFollowsItsContext) {
  transactions::CoordinatorContext context(*broker_);
  const transactions::TransactionShard shard(context, LeaderEpoch{0});
  const transactions::TransactionRecord record{"id", transactions::Transaction()};
  const auto old_format = shard.encode(record).value;
  context.feature_level = transactions::TransactionVersion::v2;
  EXPECT_NE(shard.encode(record).value, old_format);
  EXPECT_EQ(transactions::Coordinator(*broker_).view("id").error(), ErrorCode::NOT_COORDINATOR);
}

TEST_F(ServiceAdapters, AShardTableLoadsStateShards) {
  metrics::Counter& writes = broker_->metrics_registry().add_counter({"test_writes_total", "Writes.", {}});
  const share_state::ShardContext context{*broker_, writes, 10, {1'000}, {1'000}};
  coordinator::ShardTable shards(*broker_, {.topic = "t"}, [&](PartitionId partition, LeaderEpoch epoch) {
    return std::make_unique<share_state::StateShard>(context, partition, epoch);
  });
  shards.start(*broker_->image());
  EXPECT_EQ(shards.active_shards().size(), 1U);
}

TEST_F(ServiceAdapters, OpenShareSessions) {
  share_fetch::Manager manager(*broker_);
  share_fetch::SharePartitionFactory factory(*broker_);
  const auto sessions = std::make_shared<share_fetch::SessionCache>(
      share_fetch::GroupPartitions::Environment{*broker_, factory, manager.metrics()}, 1);
  std::vector<share_fetch::SessionPartition> partitions;
  EXPECT_EQ(sessions->admit({.group_id = "g", .member_id = "m"}, &partitions).error, ErrorCode::NONE);
  EXPECT_NE(sessions->find_group("g"), nullptr);
  sessions->stop();
  manager.stop();
}

TEST_F(ServiceAdapters, ReadTheSettings) {
  EXPECT_FALSE(telemetry::ClientMetrics(*broker_).is_advertised());
  EXPECT_FALSE(concerns_tls(*broker_, {std::to_underlying(metadata::ResourceType::broker), "1", {}}));
  EXPECT_EQ(check_tls_alteration(*broker_, *broker_->image(), {}).code, ErrorCode::NONE);
}

}  // namespace
}  // namespace cordwood::broker::service_adapters_test
