#include "inspector/rate_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_testing.h"

namespace cordwood::inspector::rate_history_test {
namespace {

using testing::Each;
using testing::ElementsAre;

TEST(RateHistory, KeepsFiveMinutesPerTopicAndInTotal) {
  broker::TestBroker broker;
  broker.create_topic("early", 2);
  broker.create_topic("late");
  broker.produce("early", 0, {"before the history began"});
  RateHistory history(broker::View(*broker), broker.clock());
  const auto sample = [&] {
    broker.clock().advance(RateHistory::kSampleInterval);
    history.sample();
  };
  const std::vector<std::string> five(5, "value");
  broker.produce("early", 0, five);
  broker.produce("early", 1, five);
  sample();
  broker.produce("late", 0, five);
  sample();

  EXPECT_THAT(history.series("early").records_per_second, ElementsAre(2, 0));
  EXPECT_THAT(history.series("late").records_per_second, ElementsAre(0, 1));
  EXPECT_THAT(history.series("unknown").records_per_second, ElementsAre(0, 0));
  EXPECT_THAT(history.series({}).records_per_second, ElementsAre(2, 1));
  EXPECT_GT(history.series("late").bytes_per_second[1], 5);

  for (std::size_t i = 0; i < RateHistory::kMaxSamples; ++i) sample();
  const api::RateSeries series = history.series("early");
  EXPECT_EQ(series.at_ms.size(), RateHistory::kMaxSamples);
  EXPECT_EQ(series.at_ms.back(), broker.clock().now().value);
  EXPECT_THAT(series.records_per_second, Each(0));
}

}  // namespace
}  // namespace cordwood::inspector::rate_history_test
