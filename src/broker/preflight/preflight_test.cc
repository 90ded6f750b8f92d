// The finer rules of the preflight check. tests/scenarios/test_preflight.py covers the broker and the tools.
#include "broker/preflight/preflight.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/source_path_testing.h"
#include "broker/metadata/controller/controller_testing.h"
#include "io/memory_file_system.h"
#include "storage/checkpoint_file.h"
#include "storage/directory_files.h"

namespace cordwood::broker::preflight::preflight_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Preflight : public testing::Test {
 protected:
  Preflight() {
    config_.log_dirs = {"/data"};
    EXPECT_TRUE(node_.start());
    EXPECT_EQ(node_.create_topic("orders"), "");
  }

  void commit(metadata::RecordBody body) {
    const auto record = metadata::record_for(node_.image()->metadata_version(), std::move(body));
    ASSERT_TRUE(node_.submit({record}).get());
  }

  void set(metadata::ResourceType type, const std::string& name, const std::string& key, const std::string& value) {
    commit(metadata::ConfigRecord{static_cast<std::int8_t>(type), name, key, value});
  }

  void replicate_orders(std::vector<std::int32_t> isr, std::int32_t leader) {
    metadata::PartitionChangeRecord change;
    change.topic_id = node_.image()->topic("orders")->id;
    change.partition_id = 0;
    change.replicas = std::vector{1, 2};
    change.isr = std::move(isr);
    change.leader = leader;
    commit(std::move(change));
  }

  // Gives orders-0 a first segment at offset 90 and a checkpointed log start.
  void start_orders_at(std::int64_t log_start) {
    fs_.remove_directory_tree("/data/orders-0").value();
    fs_.create_directories("/data/orders-0").value();
    fs_.open("/data/orders-0/00000000000000000090.log", io::OpenMode::create).value();
    storage::write_offset_checkpoint(fs_, "/data/log-start-offset-checkpoint",
                                     {{{"orders", PartitionId{0}}, Offset{log_start}}})
        .value();
  }

  std::vector<std::string> kinds(Impact impact) {
    std::vector<std::string> found;
    for (const Finding& finding : examine(fs_, config_).findings) {
      if (finding.impact == impact) found.push_back(finding.kind);
    }
    return found;
  }

  io::MemFileSystem fs_;
  metadata::TestController node_{fs_};
  Config config_;
};

TEST_F(Preflight, FindsNothingInItsOwnOrAnAbsentDirectory) {
  ASSERT_TRUE(node_.stop());
  EXPECT_TRUE(examine(fs_, config_).findings.empty());
  config_.log_dirs = {"/new"};
  config_.metadata_log_dir = "/new-metadata";
  EXPECT_TRUE(examine(fs_, config_).findings.empty());
  EXPECT_FALSE(fs_.exists("/new").value());
}

TEST_F(Preflight, ReportsALockedDirectoryFirst) {
  config_.given["authorizer.class.name"] = "Authorizer";
  EXPECT_EQ(require_safe_start({&fs_, &node_.clock, &node_.random, &node_.logger}, config_).error().code, Errc::locked);
}

TEST_F(Preflight, RejectsATakeoverFromAnotherLeaderOnly) {
  replicate_orders({1, 2}, 2);
  EXPECT_THAT(kinds(Impact::stops_broker), ElementsAre("other_leaders"));
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  // This node is not elected while it is out of sync, and a leader has every acknowledged record.
  for (const std::int32_t leader : {2, 1}) {
    replicate_orders({leader}, leader);
    EXPECT_THAT(kinds(Impact::stops_broker), IsEmpty());
    EXPECT_THAT(kinds(Impact::warning), ElementsAre("other_replicas"));
  }
}

TEST_F(Preflight, RejectsUnusableValuesOnlyIfTheyDecideDeletion) {
  set(metadata::ResourceType::topic, "orders", "segment.bytes", "100");
  set(metadata::ResourceType::broker, "2", "log.retention.ms", "${env:KEEP}");
  EXPECT_THAT(kinds(Impact::warning), ElementsAre("invalid_setting"));
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  set(metadata::ResourceType::broker, "", "log.retention.ms", "${env:KEEP}");
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("unusable_setting"));
}

TEST_F(Preflight, RejectsDisabledTieringWhileTheLogStartsRemotely) {
  set(metadata::ResourceType::topic, "orders", "remote.storage.enable", "false");
  ASSERT_TRUE(node_.stop());
  start_orders_at(95);
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  start_orders_at(30);
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("remote_data"));
  // After a crash, retention may have deleted segments since the checkpoint. That never explains an entry of 0.
  storage::remove_clean_shutdown(fs_, "/data").value();
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  start_orders_at(0);
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("remote_data"));
}

TEST_F(Preflight, ServesATieredTopicOnlyWithAStore) {
  set(metadata::ResourceType::topic, "orders", "remote.storage.enable", "true");
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("tiered_topics"));
  config_.remote_log.is_enabled = true;
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  set(metadata::ResourceType::topic, "orders", "remote.storage.enable", "yes");
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("unusable_setting"));
}

TEST_F(Preflight, WithAStoreRemoteDataMustBeMarkedOrGivenUp) {
  config_.remote_log.is_enabled = true;
  set(metadata::ResourceType::topic, "orders", "remote.storage.enable", "false");
  start_orders_at(0);
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("remote_data"));
  fs_.open("/data/orders-0/remote-epoch-checkpoint", io::OpenMode::create).value();
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  start_orders_at(0);
  set(metadata::ResourceType::topic, "orders", "remote.log.delete.on.disable", "true");
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
}

TEST_F(Preflight, AcceptsDeletedSegmentsOfATopicThatWasNeverTiered) {
  ASSERT_TRUE(node_.stop());
  start_orders_at(30);
  EXPECT_TRUE(examine(fs_, config_).findings.empty());
}

TEST_F(Preflight, RecognizesTieringByLeaderEpochsWithoutTheMetadata) {
  ASSERT_TRUE(node_.stop());
  start_orders_at(0);
  fs_.remove_file("/data/log-start-offset-checkpoint").value();
  fs_.remove_directory_tree("/data/__cluster_metadata-0").value();
  storage::write_epoch_checkpoint(fs_, "/data/orders-0/leader-epoch-checkpoint", {{LeaderEpoch{0}, Offset{0}}}).value();
  EXPECT_THAT(kinds(Impact::stops_all), IsEmpty());
  fs_.create_directories("/data/remote-log-index-cache").value();
  EXPECT_THAT(kinds(Impact::stops_all), ElementsAre("remote_data"));
}

TEST(PreflightOnKafka, DoesNotWarnAboutStateThatIsServed) {
  io::PosixFileSystem disk;
  ManualClock clock;
  SeededRandom random(1);
  MemoryLogger logger;
  Config config;
  config.log_dirs = {source_path("tests/golden/metadata/static-mv33-clean-and-killed")};
  const Result<void> safe = require_safe_start({&disk, &clock, &random, &logger}, config);
  ASSERT_TRUE(safe) << safe.error().message();
  for (const char* served : {" client quota", " SCRAM user", " group configuration", "__share_group_state"}) {
    EXPECT_THAT(logger.lines(), testing::Not(testing::Contains(HasSubstr(served))));
  }
  EXPECT_THAT(logger.lines(), testing::Not(testing::Contains(HasSubstr("__transaction_state"))));
}

TEST(Placeholders, AreRejectedOnlyForNamedProvidersInKeysWithAnEffect) {
  const auto outcome = [](const std::string& key, const std::string& value) {
    MemoryLogger logger;
    const auto config = Config::from_properties({{"config.providers", "env, file"}, {key, value}}, logger);
    return config ? "accepted" : config.error().what;
  };
  EXPECT_THAT(outcome("log.dirs", "/a,${env:DATA}/b"), HasSubstr("does not resolve placeholders"));
  EXPECT_THAT(outcome("num.partitions", "${file:/etc/kafka:n}"), HasSubstr("does not resolve placeholders"));
  EXPECT_THAT(outcome("process.roles", "${env:ROLES}"), HasSubstr("does not resolve placeholders"));
  EXPECT_EQ(outcome("log.dirs", "${vault:DATA}"), "accepted");
  EXPECT_EQ(outcome("log.dirs", "${env}"), "accepted");
  EXPECT_EQ(outcome("num.io.threads", "${env:THREADS}"), "accepted");
}

}  // namespace
}  // namespace cordwood::broker::preflight::preflight_test
