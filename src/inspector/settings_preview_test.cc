#include "inspector/settings_preview.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_testing.h"
#include "broker/maintenance.h"
#include "inspector/sources/live_source.h"

namespace cordwood::inspector::settings_preview_test {
namespace {

using testing::HasSubstr;

class SettingsPreviewTest : public testing::Test {
 protected:
  // Partition 1 gets a segment with two records that are ten days old, and an active one with a new record.
  void fill(const std::string& topic, const std::map<std::string, std::string>& settings) {
    broker_.create_topic(topic, 2, settings);
    broker_.produce(topic, 1, {"a", "b"});
    maintenance_.roll({topic, PartitionId{1}}).value();
    broker_.clock().advance(DurationMs{864'000'000});
    broker_.produce(topic, 1, {"c"});
  }
  Result<api::SettingsPreview> preview(std::vector<api::SettingChange> changes) {
    return preview_topic_settings(view_, source_, broker_.clock(), "t", {std::move(changes)});
  }

  broker::TestBroker broker_;
  broker::View view_{*broker_};
  broker::Maintenance maintenance_{*broker_};
  LiveSource source_{view_, broker_.clock(), TimestampMs{0}};
};

TEST_F(SettingsPreviewTest, AResetToTheDefaultShowsWhatTheDefaultDeletes) {
  fill("t", {{"retention.ms", "-1"}});
  EXPECT_EQ(preview({})->deleted_segments, 0);
  const api::SettingsPreview reset = preview({{"retention.ms", {}}}).value();
  EXPECT_EQ(reset.retention_ms, 604'800'000);
  EXPECT_EQ(reset.deleted_segments, 1);
  EXPECT_EQ(reset.deleted_offsets, 2);
  ASSERT_EQ(reset.partitions.size(), 1U);
  EXPECT_EQ(reset.partitions[0].partition, 1);
  EXPECT_EQ(reset.partitions[0].new_log_start, 2);
  EXPECT_EQ(source_.bounds({"t", PartitionId{1}}).log_start, Offset{0});
}

TEST_F(SettingsPreviewTest, ASizeLimitCanDeleteTheActiveSegment) {
  fill("t", {{"retention.ms", "-1"}});
  const api::SettingsPreview limited = preview({{"retention.bytes", "0"}}).value();
  EXPECT_EQ(limited.deleted_offsets, 3);
  EXPECT_EQ(limited.deleted_bytes, limited.total_bytes);
}

TEST_F(SettingsPreviewTest, TurningCompactionOnCountsTheRecordsThatItRemoves) {
  fill("t", {{"retention.ms", "-1"}});
  EXPECT_FALSE(preview({{"retention.ms", "1"}})->compaction);
  const api::SettingsPreview compacted = preview({{"cleanup.policy", "compact"}, {"retention.ms", "1"}}).value();
  EXPECT_EQ(compacted.deleted_segments, 0);
  ASSERT_TRUE(compacted.compaction);
  EXPECT_EQ(compacted.compaction->records_removed, 3);  // none of them has a key
  EXPECT_TRUE(compacted.compaction->complete);
}

TEST_F(SettingsPreviewTest, RejectsWhatTheBrokerWouldReject) {
  EXPECT_EQ(preview({}).error().code, Errc::not_found);
  broker_.create_topic("t");
  EXPECT_THAT(preview({{"retention.ms", "soon"}}).error().message(), HasSubstr("retention.ms"));
  EXPECT_THAT(preview({{"no.such.key", "1"}}).error().message(), HasSubstr("no.such.key"));
  EXPECT_THAT(preview({{"retention.ms", "1"}, {"retention.ms", "2"}}).error().message(), HasSubstr("twice"));
}

}  // namespace
}  // namespace cordwood::inspector::settings_preview_test
