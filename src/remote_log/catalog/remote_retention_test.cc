#include "remote_log/catalog/remote_retention.h"

#include <gtest/gtest.h>

#include <string>

#include "remote_log/catalog/catalog_testing.h"

namespace cordwood::remote_log::remote_retention_test {
namespace {

// Three segments of 100 bytes with the timestamps 99, 199 and 299, and 50 bytes that are only local.
class RemoteRetention : public testing::Test {
 protected:
  RemoteRetention() {
    for (const std::int64_t base : {0, 100, 200}) segments.push_back(catalog.copy(base, base + 99));
  }

  // The new log start, and the id and rule of each deletion.
  std::string plan(std::size_t max_deletions = 100) const {
    const RetentionPlan result = plan_retention(catalog, log, max_deletions);
    std::string text = fmt::format("start {}", result.log_start);
    for (const RemoteVerdict& each : result.deletions) {
      text += fmt::format(", {} {}", each.segment.id.low, to_string(each.rule));
    }
    return text;
  }

  RemoteVerdict verdict_of(std::uint64_t id) const {
    RemoteVerdict found;
    explain_retention(catalog, log, [&](const RemoteVerdict& verdict) {
      found = verdict;
      return verdict.segment.id.low != id;
    });
    return found;
  }

  TestCatalog catalog;
  std::vector<RemoteSegment> segments;
  RetainedLog log{test_history({{0, 0}}, 350), {{-1}, {-1}}, {0}, {50}, {1000}};
};

TEST_F(RemoteRetention, KeepsEverythingWithoutLimits) {
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(1).hold, RemoteHold::unlimited);
  log.limits = {{INT64_MAX}, {INT64_MAX}};
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(3).expires_at, std::nullopt);
}

TEST_F(RemoteRetention, DeletesWhatIsOlderThanTheLimit) {
  log.limits.retention_ms = {801};
  EXPECT_EQ(plan(), "start 100, 1 time");
  EXPECT_EQ(verdict_of(2).expires_at, TimestampMs{1001});
  EXPECT_NE(describe_reason(verdict_of(1), log).find("retention.ms=801"), std::string::npos);
  log.now = {1001};
  EXPECT_EQ(plan(), "start 200, 1 time, 2 time");
  EXPECT_EQ(plan(1), "start 100, 1 time");
}

TEST_F(RemoteRetention, AForecastAgreesWithThePlanAndJudgesBetweenShortQueries) {
  for (std::int64_t base = 300; base < 3'300; ++base) catalog.copy(base, base);
  log.history = test_history({{0, 0}}, 3'350);
  log.limits.retention_bytes = {150};
  bool is_in_query = false;
  int queries = 0;
  const CatalogAccess access = [&](const CatalogQuery& query) -> Result<void> {
    ++queries;
    is_in_query = true;
    query(catalog);
    is_in_query = false;
    return {};
  };
  std::size_t deletions = 0;
  const Result<Offset> start = forecast_retention(access, log, [&](const RemoteVerdict& verdict) {
    EXPECT_FALSE(is_in_query);
    if (verdict.is_deleted()) ++deletions;
    return !verdict.keeps_later_ones();
  });
  EXPECT_EQ(start.value(), Offset{3'200});
  EXPECT_EQ(deletions, plan_retention(catalog, log, 10'000).deletions.size());
  EXPECT_GT(queries, 10);
}

TEST_F(RemoteRetention, AYoungSegmentKeepsExpiredOnesAfterIt) {
  RemoteSegment old = catalog.segment_of(300, 309);
  old.max_timestamp = {1};
  catalog.copy(old);
  log.limits.retention_ms = {950};
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(4).hold, RemoteHold::after_older);
}

TEST_F(RemoteRetention, DeletesWhatFitsEntirelyIntoTheExcess) {
  log.limits.retention_bytes = {151};
  EXPECT_EQ(plan(), "start 100, 1 size");
  EXPECT_EQ(verdict_of(2).expires_after, ByteCount{1});
  EXPECT_EQ(verdict_of(3).expires_after, ByteCount{101});
  log.limits.retention_bytes = {150};
  EXPECT_EQ(plan(), "start 200, 1 size, 2 size");
}

TEST_F(RemoteRetention, AnEmptyCleanupPolicyStopsBothLimits) {
  log.limits = {{1}, {1}, false};
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(1).hold, RemoteHold::policy);
  log.log_start = {150};
  EXPECT_EQ(plan(), "start 150, 1 log_start");
}

TEST_F(RemoteRetention, FailedUploadsDoNotCountTowardsTheSize) {
  catalog.add(catalog.segment_of(300, 349));
  log.limits.retention_bytes = {251};
  EXPECT_EQ(plan(), "start 0");
}

TEST_F(RemoteRetention, ASegmentWithSeveralEpochsCountsAndIsDeletedOnce) {
  catalog.copy(300, 399, {{0, 300}, {1, 320}, {2, 340}});
  log.history = test_history({{0, 0}, {1, 320}, {2, 340}}, 450);
  log.limits.retention_bytes = {351};
  EXPECT_EQ(plan(), "start 0");
  log.limits.retention_bytes = {0};
  EXPECT_EQ(plan(), "start 400, 1 size, 2 size, 3 size, 4 size");
}

TEST_F(RemoteRetention, SegmentsBelowTheLogStartReduceTheExcess) {
  log.log_start = {100};
  log.limits.retention_bytes = {250};
  EXPECT_EQ(plan(), "start 100, 1 log_start");
}

TEST_F(RemoteRetention, DeletesAnAttemptOnlyWhenOtherCopiesHoldItsRecords) {
  catalog.add(catalog.segment_of(300, 339));
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(4).hold, RemoteHold::copying);
  catalog.copy(300, 339);
  EXPECT_EQ(plan(), "start 0, 4 abandoned_copy");
}

TEST_F(RemoteRetention, FinishesDeletionsThatHaveBegun) {
  catalog.move(segments[2], SegmentState::delete_started);
  EXPECT_EQ(plan(), "start 0, 3 unfinished_deletion");
}

TEST_F(RemoteRetention, AnAbandonedHistoryStaysUntilItsEpochIsTrimmed) {
  log.history = test_history({{0, 0}, {1, 100}}, 180);
  catalog.copy(100, 149, {{1, 100}});
  log.limits.retention_bytes = {150};
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(3).hold, RemoteHold::other_history);
  catalog.remove(segments[0]);
  log.history = test_history({{1, 100}}, 180);
  log.log_start = {100};
  EXPECT_EQ(plan(), "start 100, 2 old_epochs");
  catalog.remove(segments[1]);
  EXPECT_EQ(plan(), "start 100, 3 old_epochs");
}

TEST_F(RemoteRetention, OverlappingCopiesCountOnce) {
  catalog.copy(50, 249);
  log.limits.retention_bytes = {350};
  EXPECT_EQ(plan(), "start 0");
  log.limits.retention_bytes = {101};
  EXPECT_EQ(plan(), "start 100, 1 size");
  log.limits.retention_bytes = {100};
  EXPECT_EQ(plan(), "start 250, 1 size, 4 size");
}

TEST_F(RemoteRetention, RecordsThatTheOnlyReplicaHasLostStayUntilTheyExpire) {
  log.is_only_replica = true;
  RemoteSegment reused = catalog.segment_of(100, 249, {{1, 100}});
  reused.max_timestamp = {999};
  reused = catalog.copy(reused);
  log.history = test_history({{0, 0}, {1, 100}}, 280);
  log.limits.retention_bytes = {0};
  EXPECT_EQ(plan(), "start 250, 1 size, 4 size");
  catalog.remove(segments[0]);
  catalog.remove(reused);
  log.history = test_history({{1, 250}}, 280);
  log.log_start = {250};
  EXPECT_EQ(plan(), "start 250");
  log.limits.retention_ms = {750};
  EXPECT_EQ(plan(), "start 250, 2 log_start");
  log.is_switched_off = true;
  EXPECT_EQ(plan(), "start 250, 2 switched_off, 3 switched_off");
}

TEST_F(RemoteRetention, LostEpochsOrALostLogDeleteNothing) {
  log.history = test_history({{5, 300}}, 350);
  log.log_start = {10};
  EXPECT_EQ(plan(), "start 10");
  log.history = test_history({{5, 0}}, 0);
  log.log_start = {0};
  EXPECT_EQ(plan(), "start 0");
}

TEST_F(RemoteRetention, ALeaderThatHasASuccessorDeletesNothing) {
  catalog.copy(300, 399, {{0, 300}, {1, 350}});
  log.limits = {{1}, {1}};
  log.is_switched_off = true;
  EXPECT_EQ(plan(), "start 0");
  EXPECT_EQ(verdict_of(1).hold, RemoteHold::newer_leader);
}

TEST_F(RemoteRetention, SwitchingOffDeletesTheCopiesOfLocalSegmentsButKeepsTheLogStart) {
  log.is_switched_off = true;
  log.log_start = {100};
  EXPECT_EQ(plan(), "start 100, 1 switched_off, 2 switched_off, 3 switched_off");
}

}  // namespace
}  // namespace cordwood::remote_log::remote_retention_test
