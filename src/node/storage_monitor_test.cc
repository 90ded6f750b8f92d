// The growth estimate, the derived values, and the monitor on a broker in memory.
#include "node/storage_monitor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "broker/broker_testing.h"
#include "node/metrics.h"

namespace cordwood::node::storage_monitor_test {
namespace {

using testing::DoubleNear;
using testing::HasSubstr;
using testing::Not;
using testing::Optional;

constexpr std::int64_t kMinute = 60;
constexpr std::int64_t kHour = 3600;

// Samples `size_at(seconds)` every 10 seconds, and returns the estimate after each sample from `from` on.
std::vector<double> estimates(std::int64_t from, std::int64_t to,
                              const std::function<std::int64_t(std::int64_t)>& size_at) {
  ManualClock clock;
  GrowthHistory history;
  std::vector<double> rates;
  for (std::int64_t second = 0; second <= to; second += 10) {
    history.add(clock.monotonic(), ByteCount{size_at(second)});
    if (second >= from) rates.push_back(history.bytes_per_second().value());
    clock.advance({10'000});
  }
  return rates;
}

TEST(GrowthHistory, NeedsThirtySecondsOfSamples) {
  ManualClock clock;
  GrowthHistory history;
  EXPECT_EQ(history.bytes_per_second(), std::nullopt);
  history.add(clock.monotonic(), ByteCount{0});
  clock.advance({29'999});
  history.add(clock.monotonic(), ByteCount{100});
  EXPECT_EQ(history.bytes_per_second(), std::nullopt);
  clock.advance({1});
  history.add(clock.monotonic(), ByteCount{300});
  EXPECT_THAT(history.bytes_per_second(), Optional(10.0));
}

TEST(GrowthHistory, MeasuresSteadyChangeExactly) {
  for (const std::int64_t rate : {1000, 0, -1000}) {
    EXPECT_THAT(estimates(30, 2 * kHour, [&](auto second) { return GiB + rate * second; }),
                testing::Each(DoubleNear(static_cast<double>(rate), 1e-6)));
  }
}

TEST(GrowthHistory, ASteadySawtoothIsNotGrowth) {
  // Most of these periods are no multiple of the sampling interval, so the sampled peaks differ.
  for (const std::int64_t period : {37, 300, 307, 1013, 2603}) {
    EXPECT_THAT(estimates(kHour, 4 * kHour, [&](auto second) { return GiB + second % period * MiB; }), testing::Each(0))
        << period;
  }
}

TEST(GrowthHistory, FindsTheTrendUnderASawtooth) {
  const auto size_at = [](auto second) { return second % 300 * 1'000'000 + second * 50'000; };
  EXPECT_THAT(estimates(kHour, 2 * kHour, size_at), testing::Each(DoubleNear(50'000, 1)));
}

TEST(GrowthHistory, ABurstShowsAtOnceAndIsForgottenAfterFifteenMinutes) {
  const auto size_at = [](auto second) { return second % 300 * 100 + (second >= kHour ? 900 * MiB : 0); };
  const std::vector<double> rates = estimates(kHour, kHour + 25 * kMinute, size_at);
  EXPECT_NEAR(rates.front(), MiB, 100);
  EXPECT_EQ(rates.back(), 0);
}

TEST(GrowthHistory, GrowthShowsAgainWithinAnHourOfALargeDeletion) {
  const auto size_at = [](auto second) { return second * 1000 + (second < kHour ? 100 * GiB : 0); };
  const std::vector<double> rates = estimates(kHour, 2 * kHour, size_at);
  EXPECT_EQ(rates.at(20 * kMinute / 10), 0);  // the old peak is still in the window
  EXPECT_NEAR(rates.back(), 1000, 1e-6);
}

broker::DirectoryTotals disk(std::int64_t free_bytes, std::int64_t free_inodes = 100) {
  broker::DirectoryTotals totals;
  totals.total_bytes = 1000;
  totals.free_bytes = free_bytes;
  totals.inodes = {.total = 100, .available = free_inodes};
  return totals;
}

TEST(DirectoryUsage, WarnsAboveEightyPercentOfBytesOrInodes) {
  EXPECT_FALSE(directory_usage(disk(200)).has_bytes_warning());
  EXPECT_TRUE(directory_usage(disk(199)).has_bytes_warning());
  EXPECT_FALSE(directory_usage(disk(0, 20)).has_inodes_warning());
  EXPECT_TRUE(directory_usage(disk(1000, 19)).has_inodes_warning());
  EXPECT_FALSE(directory_usage({}).has_bytes_warning());
}

TEST(DirectoryUsage, ReservedBlocksCountNeitherAsUsedNorAsFree) {
  broker::DirectoryTotals totals = disk(150);
  totals.used_bytes = 50;
  EXPECT_THAT(directory_usage(totals).bytes_used_ratio, Optional(0.25));
}

TEST(DirectoryUsage, HasATimeUntilFullOnlyWhileGrowing) {
  EXPECT_EQ(directory_usage(disk(500), 2).time_until_full, DurationMs{250'000});
  EXPECT_EQ(directory_usage(disk(500), 1e-300).time_until_full, DurationMs{876'000 * kHour * 1000});
  EXPECT_EQ(directory_usage(disk(500), 0).time_until_full, std::nullopt);
  EXPECT_EQ(directory_usage(disk(500), -2).time_until_full, std::nullopt);
  EXPECT_EQ(directory_usage(disk(500)).time_until_full, std::nullopt);
}

TEST(DirectoryUsage, AnOfflineDirectoryHasNoDerivedValues) {
  broker::DirectoryTotals totals = disk(1);
  totals.directory.offline = Error{Errc::io, "failed"};
  const DirectoryUsage usage = directory_usage(totals, 2);
  EXPECT_EQ(usage.bytes_used_ratio, std::nullopt);
  EXPECT_EQ(usage.growth_bytes_per_second, std::nullopt);
}

std::vector<broker::TopicTotals> topics_of_sizes(const std::vector<std::int64_t>& sizes) {
  std::vector<broker::TopicTotals> topics(sizes.size());
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    topics[i].name = fmt::format("t{:04}", i);
    topics[i].size_bytes = sizes[i];
  }
  return topics;
}

TEST(LargestTopics, AreSortedBySizeAndThenByName) {
  std::string names;
  for (const auto& topic : largest_topics(topics_of_sizes({5, 1, 9, 5}), 3)) names += topic.name + " ";
  EXPECT_EQ(names, "t0002 t0000 t0003 ");
}

TEST(LargestTopics, HaveSeriesEvenBeyondTheLimit) {
  std::vector<std::int64_t> sizes(kMostSeries + 5, 1);
  sizes.back() = 777;
  io::MemFileSystem files;
  const std::string text = directory_metrics_text({}, topics_of_sizes(sizes), files, "1");
  EXPECT_THAT(text, HasSubstr("cordwood_topic_size_bytes{topic=\"t2004\"} 777\n"));
  EXPECT_THAT(text, Not(HasSubstr("t2003")));
  EXPECT_THAT(text, HasSubstr("cordwood_metrics_left_out{of=\"topics\"} 4\n"));
}

class StorageMonitorTest : public testing::Test {
 protected:
  void sample_at(std::int64_t bytes_percent, std::int64_t inodes_percent) {
    broker_.files().set_space({.total = {100 * GiB},
                               .available = {(100 - bytes_percent) * GiB},
                               .inodes = io::InodeCounts{100, 100 - inodes_percent}});
    monitor_.sample();
  }

  std::string metrics_text() {
    return broker_metrics_text(view_, monitor_.directories(), broker_.files(), clock_, "1", clock_.now());
  }

  broker::TestBroker broker_;
  broker::View view_{*broker_};
  ManualClock clock_;
  MemoryLogger logger_;
  StorageMonitor monitor_{view_, clock_, logger_};
};

TEST_F(StorageMonitorTest, LogsEachCrossingOnce) {
  for (const std::int64_t percent : {80, 81, 90, 79, 81, 75, 60, 85}) sample_at(percent, 0);
  for (const std::int64_t percent : {95, 96}) sample_at(85, percent);
  using testing::StartsWith;
  EXPECT_THAT(logger_.lines(),
              testing::ElementsAre(StartsWith("WARN log directory /data: 81% of the file system's space is in use"),
                                   StartsWith("INFO log directory /data: 75% of the file system's space"),
                                   StartsWith("WARN log directory /data: 85% of the file system's space"),
                                   StartsWith("WARN log directory /data: 95% of the file system's inodes")));
}

TEST_F(StorageMonitorTest, ReportsGrowthAndTheLargestTopics) {
  broker_.create_topic("orders");
  sample_at(90, 10);
  EXPECT_THAT(metrics_text(), Not(HasSubstr("time_until_full_seconds{")));
  broker_.produce("orders", 0, {std::string(400'000, 'x')});
  clock_.advance({40'000});
  monitor_.sample();

  const StorageUsage usage = monitor_.usage();
  EXPECT_THAT(usage.directories.at(0).growth_bytes_per_second, Optional(DoubleNear(10'000, 100)));
  EXPECT_EQ(usage.largest_topics.at(0).name, "orders");
  const std::string text = metrics_text();
  EXPECT_THAT(text, testing::ContainsRegex("time_until_full_seconds.directory=\"/data\". 10[67]....\n"));
  EXPECT_THAT(text, HasSubstr("usage_warning{directory=\"/data\",resource=\"bytes\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("usage_warning{directory=\"/data\",resource=\"inodes\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("free_inodes{directory=\"/data\"} 90\n"));
}

TEST_F(StorageMonitorTest, ALogThatFinishesLoadingIsNotGrowth) {
  monitor_.sample(1);
  clock_.advance({40'000});
  monitor_.sample(1);
  EXPECT_NE(monitor_.directories().at(0).growth_bytes_per_second, std::nullopt);
  monitor_.sample(0);
  EXPECT_EQ(monitor_.directories().at(0).growth_bytes_per_second, std::nullopt);
}

}  // namespace
}  // namespace cordwood::node::storage_monitor_test
