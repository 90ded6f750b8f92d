#include "broker/configs/cluster_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs::cluster_settings_test {
namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;
using testing::ElementsAre;
using testing::HasSubstr;

Result<Config> member_with(const Pairs& more, Logger& logger) {
  Pairs pairs{{"process.roles", "broker"}, {"controller.quorum.bootstrap.servers", "localhost:9093"}};
  pairs.insert(pairs.end(), more.begin(), more.end());
  return Config::from_properties(pairs, logger);
}

TEST(ClusterSettings, ReadsVotersAndBootstrapServers) {
  MemoryLogger logger;
  const auto config = member_with({{"controller.quorum.voters", "100@[::1]:9093, 101@localhost:9093"}}, logger);
  ASSERT_TRUE(config);
  EXPECT_TRUE(config->is_cluster_member);
  EXPECT_THAT(config->controllers, ElementsAre(ControllerAddress{NodeId{100}, "::1", 9093},
                                               ControllerAddress{NodeId{101}, "localhost", 9093}));
  EXPECT_THAT(logger.lines(), testing::IsEmpty());
}

TEST(ClusterSettings, AMemberReplicatesInternalTopicsAsKafkaDoes) {
  MemoryLogger logger;
  const auto config = member_with({{"transaction.state.log.replication.factor", "2"}}, logger);
  ASSERT_TRUE(config);
  EXPECT_EQ(config->offsets_topic_replication_factor, 3);
  EXPECT_EQ(config->transaction_state_log_replication_factor, 2);
  EXPECT_EQ(config->transaction_state_log_min_isr, 2);
  EXPECT_EQ(effective_broker_value(*config, {}, "offsets.topic.replication.factor")->integer, 3);
  EXPECT_EQ(effective_broker_value(Config{}, {}, "offsets.topic.replication.factor")->integer, 1);
}

TEST(ClusterSettings, ChoosesListenerAndSelector) {
  MemoryLogger logger;
  const auto config =
      member_with({{"listeners", "OUT://localhost:1,IN://localhost:2"},
                   {"listener.security.protocol.map", "OUT:PLAINTEXT,IN:PLAINTEXT"},
                   {"inter.broker.listener.name", "in"},
                   {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}},
                  logger);
  ASSERT_TRUE(config);
  EXPECT_EQ(config->inter_broker_listener_name, "IN");
  EXPECT_EQ(config->replica_selector, ReplicaSelector::rack_aware);
}

TEST(ClusterSettings, WarnsAboutALoopbackAddressAndAnUnknownSelector) {
  MemoryLogger logger;
  ASSERT_TRUE(member_with(
      {{"controller.quorum.bootstrap.servers", "kafka.example:9093"}, {"replica.selector.class", "Mine"}}, logger));
  EXPECT_THAT(logger.lines(), ElementsAre(HasSubstr("=Mine has no effect"), HasSubstr("advertises 127.0.0.1:9092")));
}

TEST(ClusterSettings, RejectsWhatCannotJoin) {
  const std::vector<std::pair<Pairs, std::string>> cases = {
      {{{"controller.quorum.bootstrap.servers", ""}}, "needs the addresses of the controllers"},
      {{{"controller.quorum.voters", "1@localhost:9094"}}, "node.id=1 is the id of a controller"},
      {{{"listeners", "PLAINTEXT://0.0.0.0:9092"}}, "nonroutable meta-address 0.0.0.0"},
      {{{"inter.broker.listener.name", "IN"}}, "currently configured listeners are PLAINTEXT"},
      {{{"security.inter.broker.protocol", "SSL"}}, "currently configured listeners are PLAINTEXT"},
      {{{"security.inter.broker.protocol", "PLAINTEXT"}, {"inter.broker.listener.name", "PLAINTEXT"}}, "Only one of"},
      {{{"controller.listener.names", "C"}, {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT"}},
       "No security protocol defined for listener C"},
      {{{"controller.listener.names", "C"}, {"listeners", "PLAINTEXT://a:1,C://a:2"}}, "has no controller listener"},
      {{{"broker.heartbeat.interval.ms", "0"}}, "broker.heartbeat.interval.ms: Value must be at least 1"},
      {{{"replica.lag.time.max.ms", "100"}}, "less than or equal to replica.lag.time.max.ms"},
  };
  for (const auto& [settings, message] : cases) {
    MemoryLogger logger;
    const auto config = member_with(settings, logger);
    ASSERT_FALSE(config) << message;
    EXPECT_THAT(config.error().what, HasSubstr(message));
  }
}

}  // namespace
}  // namespace cordwood::broker::configs::cluster_settings_test
