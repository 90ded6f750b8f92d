#include "broker/tiering/remote_log_manager.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "base/threads/stoppable_wait.h"
#include "broker/broker_testing.h"
#include "broker/replication/remote_tier.h"
#include "broker/tiering/tasks/periodic_task.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "remote_log/remote_log_testing.h"
#include "remote_log/shared_store_mark.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::broker::tiering::remote_log_manager_test {
namespace {

using remote_log::CatalogTotals;
using remote_log::SegmentState;
using remote_log::StoreCall;
using Settings = std::map<std::string, std::string>;

// A broker with the tiered topic "events", whose store is on a file system of its own and survives crashes.
class RemoteLogManagerTest : public testing::Test {
 protected:
  void start(const Settings& topic_settings = {}, std::vector<std::pair<std::string, std::string>> settings = {}) {
    settings.emplace_back("log.initial.task.delay.ms", "1000000000");  // The tests apply local retention themselves.
    broker = std::make_unique<TestBroker>(TestBroker::tiered_config_with(std::move(settings)));
    broker->start_options.object_store = store.faults;
    broker->restart();
    Settings all = topic_settings;
    all.insert({{"remote.storage.enable", "true"}, {"local.retention.bytes", "0"}, {"retention.ms", "-1"}});
    broker->create_topic("events", 1, all);
    partition = {broker->topic_id("events"), {"events", {0}}};
    broker->run_remote_tasks();
  }

  storage::PartitionLog& log() { return *(*broker)->logs().find(partition.name); }
  RemoteLogManager& manager() { return *(*broker)->remote_logs(); }

  // Each has two records.
  void close_segments(int count) {
    for (int i = 0; i < count; ++i) {
      broker->produce("events", 0, {"first", "second"});
      ASSERT_TRUE(log().roll());
    }
  }

  void alter(const Settings& settings, const std::string& name = "events", std::int8_t type = 2) {
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = type, .resource_name = name});
    for (const auto& [key, value] : settings) request.resources.back().configs.push_back({.name = key, .value = value});
    ASSERT_EQ(broker->call<protocol::IncrementalAlterConfigsResponse>(request, 1)->responses.at(0).error_code,
              protocol::ErrorCode::NONE);
  }

  void delete_topic(const std::string& name) {
    const protocol::DeleteTopicsRequest request{.topic_names = {name}, .timeout_ms = 1000};
    ASSERT_EQ(broker->call<protocol::DeleteTopicsResponse>(request, 5)->responses.at(0).error_code,
              protocol::ErrorCode::NONE);
  }

  void write_metadata(BytesView value) { broker->produce(kRemoteLogMetadataTopic, 0, {std::string(as_text(value))}); }

  CatalogTotals totals() {
    CatalogTotals result;
    broker->step_until([&] {
      return manager().catalogs().query(partition, [&](const auto& segments) { result = segments.totals(); }) ==
             CatalogState::ready;
    });
    return result;
  }

  std::size_t stored_segments() const { return store.segments->list(std::nullopt, {})->size(); }

  std::int64_t lines_with(std::string_view part) {
    return std::ranges::count_if(broker->logger().lines(),
                                 [&](const std::string& line) { return line.contains(part); });
  }

  remote_log::TestStore store;
  std::unique_ptr<TestBroker> broker;
  remote_log::TopicIdPartition partition;
};

TEST(RemoteLogManager, DoesNotExistWithoutRemoteStorage) {
  TestBroker broker;
  broker.step();
  EXPECT_EQ(broker->remote_logs(), nullptr);
  EXPECT_EQ(broker->image()->topic(kRemoteLogMetadataTopic), nullptr);
}

TEST(RemoteLogManager, BacksOffExponentiallyUpToTheLimit) {
  RemoteLogConfig settings;
  EXPECT_EQ(retry_pause(settings, 1, 0.5).value, 500);
  EXPECT_EQ(retry_pause(settings, 3, 0.5).value, 2'000);
  EXPECT_EQ(retry_pause(settings, 3, 0).value, 1'600);
  EXPECT_EQ(retry_pause(settings, 1'000'000, 0.5).value, 30'000);
  settings.manager_task_interval_ms = {100};
  EXPECT_EQ(retry_pause(settings, 9, 0.5).value, 1'000);
}

TEST_F(RemoteLogManagerTest, CopiesClosedSegmentsWhenTheIntervalIsOver) {
  start();
  close_segments(3);
  broker->advance({29'999});
  EXPECT_EQ(totals(), CatalogTotals{});
  EXPECT_EQ(manager().status(partition)->lag.segments, 3);
  broker->advance({1});
  broker->step_until([&] { return log().tiering().highest_remote_offset() == Offset{5}; });
  EXPECT_EQ(totals().size, log().size());
  EXPECT_EQ(stored_segments(), 3U);
  EXPECT_EQ(manager().status(partition)->lag.segments, 0);
}

TEST_F(RemoteLogManagerTest, ACopyThatLocalRetentionCountsOnSurvivesAPowerCut) {
  start();
  close_segments(3);
  broker->tier("events");
  ASSERT_EQ(log().tiering().local_start_offset(), Offset{6});
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    broker->crash(seed);
    broker->run_remote_tasks();
    EXPECT_EQ(totals().segments, 3);
    EXPECT_EQ(log().log_start_offset(), Offset{0});
    EXPECT_EQ(log().tiering().highest_remote_offset(), Offset{5});
  }
}

TEST_F(RemoteLogManagerTest, AFailingStoreKeepsTheLocalSegmentsAndLogsOneLine) {
  start();
  close_segments(2);
  store.faults->set_unreachable(true);
  for (int round = 0; round < 3; ++round) {
    broker->tier("events");
    broker->clock().advance({1'000});
  }
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{0});
  EXPECT_EQ(lines_with("and will retry"), 1);
  EXPECT_TRUE(manager().status(partition)->last_error);
  EXPECT_EQ(manager().status(partition)->lag.age, DurationMs{3'000});

  store.faults->heal();
  broker->tier("events");
  EXPECT_EQ(totals(), (CatalogTotals{2, totals().size}));
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{4});
  EXPECT_FALSE(manager().status(partition)->last_error);
}

TEST_F(RemoteLogManagerTest, DeletesTheObjectsOfAFailedUpload) {
  start();
  close_segments(1);
  store.faults->add_rule({.call = StoreCall::write, .fault = remote_log::StoreFault::error_after, .skip = 2});
  broker->run_remote_tasks();
  EXPECT_EQ(store.faults->injected_faults(), 1);
  EXPECT_EQ(totals(), (CatalogTotals{1, totals().size}));
  EXPECT_EQ(stored_segments(), 1U);
}

TEST_F(RemoteLogManagerTest, AStopInterruptsAHungUploadAndTheNextStartCleansUp) {
  start();
  broker->start_options.remote_executor = nullptr;
  broker->restart();
  std::atomic<bool> is_hung = false;
  store.faults->set_hook([&](StoreCall, const std::string& key, const std::stop_token& stop) {
    if (!key.ends_with(".snapshot")) return;
    is_hung = true;
    wait_unless_stopped(DurationMs{3'600'000}, stop);
  });
  close_segments(1);
  manager().run_now();
  broker->step_until([&] { return is_hung.load(); });
  ASSERT_TRUE((*broker)->shut_down());

  store.faults->set_hook(nullptr);
  broker->restart();
  broker->run_remote_tasks();
  EXPECT_EQ(totals(), (CatalogTotals{1, totals().size}));
  EXPECT_EQ(stored_segments(), 1U);
  EXPECT_EQ(lines_with("its upload never finished"), 1);
}

TEST_F(RemoteLogManagerTest, ARestoredBrokerKeepsTheUploadThatReplacesAnInheritedCopy) {
  start();
  close_segments(1);
  broker->tier("events");
  close_segments(1);
  broker->run_remote_tasks();
  ASSERT_TRUE(remote_log::SharedStoreMark::write(broker->files(), "/data", broker->clock().now()));
  std::atomic<bool> is_hung = false;
  std::stop_source release;
  store.faults->set_hook([&](StoreCall, const std::string& key, const std::stop_token&) {
    if (!key.ends_with(".snapshot") || is_hung.exchange(true)) return;
    wait_unless_stopped(DurationMs{3'600'000}, release.get_token());
  });
  broker->start_options.remote_executor = nullptr;
  broker->restart();
  manager().run_now();
  broker->step_until([&] { return is_hung.load(); });

  // The deletion of the first segment shows that retention has run during the upload.
  EXPECT_TRUE(log().advance_log_start({2}));
  manager().run_now();
  broker->step_until([&] { return totals().segments == 1 && totals().deleting_segments == 0; });
  EXPECT_EQ(totals().copying_segments, 1);
  release.request_stop();
  broker->run_remote_tasks();
  EXPECT_EQ(totals(), (CatalogTotals{1, totals().size}));
  EXPECT_EQ(log().tiering().highest_remote_offset(), Offset{3});
  EXPECT_EQ(stored_segments(), 3U);
  store.faults->set_hook(nullptr);
}

TEST_F(RemoteLogManagerTest, TheQuotaDelaysTheSecondSegment) {
  start({}, {{"remote.log.manager.copy.max.bytes.per.second", "1"}});
  close_segments(2);
  broker->run_remote_tasks();
  EXPECT_EQ(totals().segments, 1);
  broker->advance({12'000});
  broker->step_until([&] { return totals().segments == 2; });
}

TEST_F(RemoteLogManagerTest, RemoteRetentionDoesNotDependOnTheLocalCheckInterval) {
  start({{"retention.ms", "5000"}}, {{"log.retention.check.interval.ms", std::to_string(INT64_MAX)}});
  close_segments(2);
  broker->tier("events");
  broker->advance({30'000});
  broker->step_until([&] { return stored_segments() == 0; });
  EXPECT_EQ(log().log_start_offset(), Offset{4});
}

TEST_F(RemoteLogManagerTest, RetentionMakesTheLogStartDurableBeforeItDeletes) {
  start({{"retention.ms", "5000"}});
  close_segments(2);
  broker->clock().advance({3'000});
  close_segments(1);
  broker->tier("events");
  store.faults->set_hook([&](StoreCall call, const std::string&, const std::stop_token&) {
    if (call != StoreCall::remove) return;
    const auto disk = broker->files().crash_clone(1);
    EXPECT_EQ(storage::read_offset_checkpoint(*disk, "/data/log-start-offset-checkpoint")->at(partition.name),
              Offset{4});
  });
  broker->clock().advance({3'000});
  broker->run_remote_tasks();
  store.faults->set_hook(nullptr);
  EXPECT_EQ(log().log_start_offset(), Offset{4});
  EXPECT_EQ(stored_segments(), 1U);
}

TEST_F(RemoteLogManagerTest, ANewLeaderDoesNotCountCopiedSegmentsTwice) {
  start({{"local.retention.bytes", "-2"}});
  close_segments(4);
  broker->run_remote_tasks();
  alter({{"retention.bytes", std::to_string(log().size().value)}});
  broker->restart();
  broker->run_remote_tasks();
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  EXPECT_EQ(stored_segments(), 4U);
}

TEST_F(RemoteLogManagerTest, ARestoredBrokerDoesNotCountInheritedCopiesTwice) {
  start({{"local.retention.bytes", "-2"}});
  close_segments(4);
  broker->run_remote_tasks();
  alter({{"retention.bytes", std::to_string(log().size().value)}});
  ASSERT_TRUE(remote_log::SharedStoreMark::write(broker->files(), "/data", broker->clock().now()));
  store.faults->set_unreachable(true);
  broker->restart();
  broker->run_remote_tasks();
  ASSERT_EQ(log().tiering().highest_remote_offset(), std::nullopt);
  EXPECT_EQ(log().log_start_offset(), Offset{0});
}

TEST_F(RemoteLogManagerTest, AnEmptiedPartitionDirectoryKeepsItsRemoteSegments) {
  start({{"retention.ms", "5000"}});
  close_segments(1);
  broker->clock().advance({3'000});
  close_segments(2);
  broker->tier("events");
  broker->clock().advance({3'000});
  broker->run_remote_tasks();
  ASSERT_EQ(log().log_start_offset(), Offset{2});
  const io::Path directory = log().directory();
  const std::vector<io::DirectoryEntry> files = broker->files().list(directory).value();
  for (const io::DirectoryEntry& file : files) {
    if (file.name != "partition.metadata") broker->files().remove_file(io::join(directory, file.name)).value();
  }
  broker->files().sync_directory(directory).value();
  broker->crash();
  broker->run_remote_tasks();
  EXPECT_EQ(stored_segments(), 2U);
  EXPECT_EQ(log().log_start_offset(), Offset{2});
  EXPECT_EQ(log().log_end_offset(), Offset{6});
  EXPECT_FALSE(log().tiering().lacks_remote_epochs());
}

TEST_F(RemoteLogManagerTest, ALostPartitionDirectoryDoesNotTakeOldCopiesForItsNewRecords) {
  start();
  close_segments(2);
  broker->tier("events");
  broker->files().remove_directory_tree(log().directory()).value();
  broker->files().sync_directory("/data").value();
  broker->crash();
  store.faults->set_unreachable(true);
  close_segments(2);
  broker->tier("events");
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{0});
  store.faults->heal();
  broker->run_remote_tasks();
  EXPECT_EQ(stored_segments(), 4U);
}

TEST_F(RemoteLogManagerTest, TheCopiesOfLostRecordsAreReportedAndOutlastTheLogStart) {
  start({{"retention.bytes", "100000"}});
  close_segments(2);
  broker->tier("events");
  const io::Path directory = log().directory();
  ASSERT_TRUE((*broker)->shut_down());
  broker->files().remove_directory_tree(directory).value();
  broker->restart();
  close_segments(3);
  broker->tier("events");
  EXPECT_EQ(lines_with("events-0 has lost offsets 0 to 3"), 1);
  alter({{"retention.bytes", "0"}});
  broker->run_remote_tasks();
  EXPECT_EQ(log().log_start_offset(), Offset{6});
  EXPECT_EQ(stored_segments(), 2U);
}

TEST_F(RemoteLogManagerTest, UploadsWaitUntilALostSnapshotIsRestoredFromTheStore) {
  start();
  close_segments(1);
  broker->tier("events");
  const io::Path directory = log().directory();
  ASSERT_TRUE((*broker)->shut_down());
  broker->files().remove_file(io::join(directory, "00000000000000000002.snapshot")).value();
  broker->restart();
  close_segments(1);
  broker->run_remote_tasks();
  EXPECT_EQ(stored_segments(), 1U);
  broker->advance({30'000});
  (*broker)->background().post([] {});  // Its thread does not notice that the clock has moved.
  broker->step_until([&] { return lines_with("was restored from remote storage") == 1; });
  broker->run_remote_tasks();
  EXPECT_EQ(stored_segments(), 2U);
}

TEST_F(RemoteLogManagerTest, CopiesWhoseDeletionMayHaveBegunDoNotCountAfterSwitchingOn) {
  start();
  close_segments(2);
  broker->run_remote_tasks();
  const auto metadata = (*broker)->logs().find({kRemoteLogMetadataTopic, {0}});
  storage::LogConfig config = metadata->config();
  const ByteCount segment_bytes = std::exchange(config.segment_bytes, ByteCount{14});  // Every write fails.
  metadata->update_config(config);
  alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}});
  broker->run_remote_tasks();
  alter({{"remote.storage.enable", "true"}});
  broker->tier("events");
  ASSERT_EQ(log().tiering().local_start_offset(), Offset{0});

  config.segment_bytes = segment_bytes;
  metadata->update_config(config);
  broker->advance({500});
  broker->step_until([&] { return totals().segments == 0; });
  // The catalog shows the deletion before its write returns, and the tasks do nothing until then.
  broker->step_until([&] {
    broker->tier("events");
    return log().tiering().local_start_offset() != Offset{0};
  });
  broker->run_remote_tasks();
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{4});
  EXPECT_EQ(stored_segments(), 2U);
}

TEST_F(RemoteLogManagerTest, TheFollowersPoolTakesADynamicSize) {
  start();
  broker->start_options.remote_executor = nullptr;
  broker->restart();
  alter({{"remote.log.manager.follower.thread.pool.size", "3"}}, "", 4);
  const auto running = std::make_shared<std::atomic<int>>(0);
  std::stop_source release;
  for (int i = 0; i < 3; ++i) {
    manager().remote_tier().post(partition, [running, stop = release.get_token()](RemotePartition&) {
      ++*running;
      wait_unless_stopped(DurationMs{3'600'000}, stop);
    });
  }
  broker->step_until([&] { return *running == 3; });
  release.request_stop();
}

TEST_F(RemoteLogManagerTest, SwitchingOffAndOnCopiesTheLocalSegmentsAgain) {
  start();
  close_segments(1);
  broker->tier("events");
  close_segments(2);
  broker->run_remote_tasks();
  alter({{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}});
  broker->run_remote_tasks();
  EXPECT_EQ(log().log_start_offset(), Offset{2});
  EXPECT_EQ(stored_segments(), 0U);
  EXPECT_FALSE(manager().status(partition));

  store.faults->set_unreachable(true);
  alter({{"remote.storage.enable", "true"}});
  broker->tier("events");
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{2});
  store.faults->heal();
  broker->tier("events");
  EXPECT_EQ(log().tiering().local_start_offset(), Offset{6});
  EXPECT_EQ(stored_segments(), 2U);
}

TEST_F(RemoteLogManagerTest, RetriesTheDeletionOfATopic) {
  start();
  close_segments(2);
  broker->run_remote_tasks();
  store.faults->set_unreachable(true);
  delete_topic("events");
  broker->run_remote_tasks();
  EXPECT_EQ(totals().deleting_segments, 2);
  store.faults->heal();
  broker->advance({30'000});
  broker->step_until([&] { return totals() == CatalogTotals{}; });
  EXPECT_EQ(stored_segments(), 0U);
}

TEST_F(RemoteLogManagerTest, FinishesTheDeletionOfATopicAfterACrash) {
  start();
  close_segments(2);
  broker->run_remote_tasks();
  manager().stop();
  delete_topic("events");
  broker->crash();
  ASSERT_EQ(stored_segments(), 2U);
  broker->step_until([&] { return totals() == CatalogTotals{}; });
  EXPECT_EQ(stored_segments(), 0U);
}

TEST_F(RemoteLogManagerTest, KeepsTheSegmentsOfATopicThatTheMetadataMerelyLacks) {
  start();
  remote_log::RemoteSegment foreign = store.upload(remote_log::SegmentMaker().records(3).close());
  foreign.state = SegmentState::copy_started;
  write_metadata(encode_record(foreign));
  write_metadata(encode_record(update_of(foreign, SegmentState::copy_finished, {2}, {0})));
  partition = foreign.partition;
  broker->step_until([&] { return totals().segments == 1; });
  broker->run_remote_tasks();
  broker->clock().advance({60'000});
  broker->run_remote_tasks();
  EXPECT_EQ(stored_segments(), 1U);
  EXPECT_EQ(lines_with("unknown topic id"), 1);
}

TEST_F(RemoteLogManagerTest, SkipsRecordsThatAUserWroteToTheMetadataTopic) {
  start();
  write_metadata(as_bytes("hello"));
  write_metadata({});
  close_segments(1);
  broker->run_remote_tasks();
  EXPECT_EQ(totals().segments, 1);
  EXPECT_EQ(lines_with("Skipping the unreadable records"), 1);
}

TEST_F(RemoteLogManagerTest, WritesTheCatalogBackIfItsTopicIsDeleted) {
  start();
  close_segments(2);
  broker->tier("events");
  delete_topic(kRemoteLogMetadataTopic);
  broker->step_until([&] { return lines_with("Wrote the remote segments of events-0 back") == 1; });
  broker->restart();
  EXPECT_EQ(totals().segments, 2);
  EXPECT_EQ(stored_segments(), 2U);
}

TEST_F(RemoteLogManagerTest, ALostCatalogMovesNoLogStartAndDeletesNothing) {
  start();
  close_segments(2);
  broker->tier("events");
  const auto metadata = (*broker)->logs().find({kRemoteLogMetadataTopic, {0}});
  ASSERT_TRUE(metadata->advance_log_start(metadata->high_watermark()));
  broker->restart();
  close_segments(1);
  broker->tier("events");
  EXPECT_EQ(log().log_start_offset(), Offset{0});
  EXPECT_EQ(totals().segments, 1);
  EXPECT_EQ(stored_segments(), 3U);
  EXPECT_EQ(lines_with("lists no remote segment for offsets 0 to 3 of events-0"), 1);
}

TEST_F(RemoteLogManagerTest, ACatalogIsLoadingUntilItsReplayHasCaughtUp) {
  start();
  close_segments(1);
  broker->tier("events");
  broker->restart();
  EXPECT_EQ(manager().catalogs().query(partition, [](const auto&) { FAIL(); }), CatalogState::loading);
  EXPECT_EQ(totals().segments, 1);
}

}  // namespace
}  // namespace cordwood::broker::tiering::remote_log_manager_test
