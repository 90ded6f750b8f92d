#include "base/metrics/registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <latch>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/metrics/text_writer.h"
#include "base/text/utf8.h"

namespace cordwood::metrics::registry_test {
namespace {

std::string text_of(const Registry& registry) {
  TextWriter writer;
  registry.write(writer);
  return writer.take();
}

TEST(MetricsRegistry, PrintsTheCounterSeriesThatWereUsed) {
  Registry registry;
  Counter& errors = registry.add_counter({"errors_total", "Errors.", {{"api", {"a", "b"}}, {"code", {"x", "y", "z"}}}});
  registry.add_counter({"starts_total", "Starts.", {}});
  errors.add(2);
  errors.add(1 * 3 + 1, 5);
  EXPECT_EQ(text_of(registry),
            "# HELP errors_total Errors.\n# TYPE errors_total counter\n"
            "errors_total{api=\"a\",code=\"z\"} 1\n"
            "errors_total{api=\"b\",code=\"y\"} 5\n"
            "# HELP starts_total Starts.\n# TYPE starts_total counter\n"
            "starts_total 0\n");
}

TEST(MetricsRegistry, PrintsAChosenSeriesFromZero) {
  Registry registry;
  registry.add_counter({"errors_total", "Errors.", {{"code", {"x", "y"}}}}).print_from_zero(1);
  EXPECT_THAT(text_of(registry), testing::EndsWith("counter\nerrors_total{code=\"y\"} 0\n"));
}

TEST(MetricsRegistry, QuantilesFollowRecentValuesAndStayWhileThereAreNone) {
  ManualClock clock;
  Registry registry;
  Histogram& times = registry.add_histogram({"ms", "Times.", {{"api", {"a", "b"}}}}, {{1000, 2000}, 1000});
  times.print_quantiles(clock);
  times.record(0, 500, 50);
  times.record(0, 1500, 50);
  const std::string first = text_of(registry);
  EXPECT_THAT(first, testing::HasSubstr("ms{api=\"a\",quantile=\"0.50\"} 1\nms{api=\"a\",quantile=\"0.75\"} 1.5\n"));
  clock.advance({360'000'000});
  EXPECT_EQ(text_of(registry), first);
  times.record(0, 500);
  EXPECT_THAT(text_of(registry), testing::HasSubstr("ms{api=\"a\",quantile=\"0.99\"} 0.99\n"));
  times.record(1, 9000);
  EXPECT_THAT(text_of(registry), testing::HasSubstr("ms{api=\"b\",quantile=\"0.50\"} 2\n"));
}

TEST(MetricsLabels, AreValidShortAndDistinctWhateverTheText) {
  EXPECT_EQ(escape_label("gr\xC3\xBCn"), "gr\xC3\xBCn");
  const std::string altered = escape_label("a\xFF", 100);
  const std::vector<std::string> texts{"a\xFF",
                                       "a\xFE",
                                       "a\r",
                                       "a\x1B",
                                       altered,
                                       std::string(101, 'x'),
                                       std::string(30'000, 'x'),
                                       std::string(99, 'x') + "\xC3\xBC"};
  std::set<std::string> labels;
  for (const std::string& text : texts) {
    const std::string label = escape_label(text, 100);
    EXPECT_TRUE(is_utf8(label) && label.size() < 130 && label.find_first_of("\r\x1B") == std::string::npos) << label;
    labels.insert(label);
  }
  EXPECT_EQ(labels.size(), texts.size());
}

TEST(MetricsRegistry, PrintsEveryGaugeSeriesWithEscapedLabels) {
  Registry registry;
  Gauge& depth = registry.add_gauge({"depth", "Depth.", {{"queue", {"a\"b\\c\nd", "idle"}}}});
  depth.add(0, 100);
  depth.set(0, 2);
  depth.add(0, -5);
  EXPECT_EQ(text_of(registry),
            "# HELP depth Depth.\n# TYPE depth gauge\n"
            "depth{queue=\"a\\\"b\\\\c\\nd\"} -3\n"
            "depth{queue=\"idle\"} 0\n");
}

TEST(MetricsRegistry, HistogramBucketsAreInclusiveAndCumulative) {
  Registry registry;
  Histogram& time = registry.add_histogram({"ms", "Time.", {{"api", {"unused", "a"}}}}, {{500, 2000}, 1000});
  for (const std::uint64_t value : {0, 500, 501, 2000, 2001}) time.record(1, value);
  EXPECT_EQ(text_of(registry),
            "# HELP ms Time.\n# TYPE ms histogram\n"
            "ms_bucket{api=\"a\",le=\"0.5\"} 2\n"
            "ms_bucket{api=\"a\",le=\"2\"} 4\n"
            "ms_bucket{api=\"a\",le=\"+Inf\"} 5\n"
            "ms_sum{api=\"a\"} 5.002\n"
            "ms_count{api=\"a\"} 5\n");
}

TEST(MetricsRegistry, HistogramRecordsAValueSeveralTimes) {
  Registry registry;
  registry.add_histogram({"ms", "Time.", {}}, {{500}, 1000}).record(0, 400, 3);
  EXPECT_EQ(text_of(registry),
            "# HELP ms Time.\n# TYPE ms histogram\n"
            "ms_bucket{le=\"0.5\"} 3\nms_bucket{le=\"+Inf\"} 3\nms_sum 1.2\nms_count 3\n");
}

// The first round exceeds the copies, so some threads share one. The second round takes over the copies of the first.
TEST(MetricsRegistry, LosesNoAdditionOfAnyThread) {
  constexpr std::size_t kThreads = ThreadCells::kMaxOwnCopies + 4;
  constexpr std::uint64_t kAdditions = 2'000;
  Registry registry;
  Counter& counter = registry.add_counter({"total", "Total.", {}});
  for (std::uint64_t round = 1; round <= 2; ++round) {
    std::latch all_have_a_copy(kThreads);
    std::vector<std::thread> threads;
    for (std::size_t i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] {
        counter.add(0);
        all_have_a_copy.arrive_and_wait();
        for (std::uint64_t n = 1; n < kAdditions; ++n) counter.add(0);
      });
    }
    EXPECT_LE(counter.value(0), round * kThreads * kAdditions);
    for (std::thread& thread : threads) thread.join();
    EXPECT_EQ(counter.value(0), round * kThreads * kAdditions);
  }
}

TEST(MetricsRegistryDeathTest, RejectsDuplicateNamesAndUnknownSeries) {
  Registry registry;
  Counter& counter = registry.add_counter({"total", "Total.", {{"api", {"a"}}}});
  EXPECT_DEATH(counter.add(1), "total has no series 1");
  EXPECT_DEATH(registry.add_gauge({"total", "Total.", {}}), "total is registered twice");
}

}  // namespace
}  // namespace cordwood::metrics::registry_test
